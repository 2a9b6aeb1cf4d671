import type { DenoServer } from '../../registration/app-server.ts';
import { createRuntimeIntegration } from '../runtimes/globals.ts';
import { ServerAdapter } from '../runtimes/runtime-server.ts';

export const deno = createRuntimeIntegration(
  'deno',
  (server) => 'shutdown' in server && adapt(server as DenoServer),
);

function adapt(server: DenoServer): ServerAdapter {
  const { hostname, port, path } = server.addr as { hostname?: string; port: number; path?: string };
  const family = hostname?.includes(':') ? 'IPv6' : 'IPv4';
  const address = hostname === undefined ? String(path) : { address: hostname, family, port };
  const adapter = new ServerAdapter(address, server.shutdown.bind(server));
  server.shutdown = adapter.drainAndStop;
  // The `signal` of `Deno.serve` stops the server too.
  server.finished.then(adapter.drainAndStop).catch(() => {});
  return adapter;
}
