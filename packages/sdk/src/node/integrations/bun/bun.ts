import type { BoundAddress, BunServer } from '../../registration/app-server.ts';
import { createRuntimeIntegration } from '../runtimes/globals.ts';
import { ServerAdapter } from '../runtimes/runtime-server.ts';

export const bun = createRuntimeIntegration(
  'bun',
  (server) => 'stop' in server && adapt(server as BunServer),
);

function adapt(server: BunServer): ServerAdapter {
  const stop = server.stop.bind(server);
  // Bun's types omit `address`. Its `hostname` is `localhost` even if it listens on all addresses.
  const { address } = server as unknown as { address: BoundAddress | string };
  const adapter = new ServerAdapter(
    address,
    () => stop(),
    () => void stop(true),
  );
  server.stop = (isForced) => {
    if (!isForced) return adapter.drainAndStop();
    void adapter.drainAndStop();
    return stop(true);
  };
  // `AppServer` recognizes a server with TLS by this method.
  const tls = server.protocol === 'https' && { setSecureContext() {} };
  return Object.assign(adapter, tls);
}
