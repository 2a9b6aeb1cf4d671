/**
 * The client that all platforms share, on Node's network and clock. `connect()` adds the environment, calls by name and the hooks
 * of the process to it. `ctl` takes its settings from flags, and so uses the core alone. This entry is not published.
 */
import { Prng, TextMap } from '@muster/base';
import { type ConnectOptions, createClient } from '../client.ts';
import { randomId } from '../core/random-id.ts';
import { diagnose } from '../transport/diagnosis.ts';
import { DynamicEndpoints } from '../transport/endpoints.ts';
import type { Tls } from './process/environment.ts';
import { nodeClock } from './process/node-clock.ts';
import type { DefaultRegistry } from './process/project.ts';
import { explainFailure } from './transport/network-errors.ts';
import type { CreateTransport } from './transport/undici-transport.ts';

export type { InternalRegistration, RegisterOptions } from '../services/services.ts';
export { computeLingerMs, type DrainReport, pollObservers } from './registration/observers.ts';
export { createCommandTransport } from './transport/command-transport.ts';

/** The settings of each connection to a member, as Node's `tls.connect` and undici name them. */
type SocketOptions = Tls & { readonly rejectUnauthorized?: boolean; readonly socketPath?: string };

export type CoreClient = ReturnType<typeof createCoreClient>;

/** `registry` supplies the endpoints if `options` has none, and keeps the client from the registries of other projects. */
export function createCoreClient(
  options: ConnectOptions,
  createTransport: CreateTransport,
  socketOptions: SocketOptions | (() => SocketOptions),
  registry?: Partial<Pick<DefaultRegistry, 'members' | 'refusal'>>,
) {
  // `randomId` would load Node's cryptography, which neither delays nor picks need.
  const prng = new Prng(`${Math.random()} ${process.pid}`);
  const transport = createTransport(socketOptions, registry?.refusal);
  const core = createClient(options, {
    clock: nodeClock,
    prng,
    randomId,
    transport,
    shuffle: (urls) => prng.shuffle(urls),
    explain: explainFailure,
    keyMap: TextMap,
    defaultEndpoints: registry?.members ?? (() => ''),
    dynamicEndpoints: DynamicEndpoints,
  });
  /** Probes an endpoint to find out why it does not answer. It never rejects. */
  const diagnoseEndpoint = (endpoint: string) =>
    diagnose({ endpoint, lastFailure: undefined, error: undefined }, transport, nodeClock, explainFailure);
  return { ...core, prng, diagnoseEndpoint };
}
