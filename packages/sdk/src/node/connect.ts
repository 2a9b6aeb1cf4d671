import { hostname } from 'node:os';
import { basename } from 'node:path';
import { Prng, TextMap } from '@muster/base';
import { type ConnectOptions as CommonOptions, checkConnectOptions, createClient } from '../client.ts';
import { MusterError } from '../core/errors.ts';
import { checkOptions } from '../core/options.ts';
import { randomId } from '../core/random-id.ts';
import type { Instance } from '../services/service-view.ts';
import { CONSOLE } from '../transport/slow-call-warnings.ts';
import { type InstanceTls, tlsOfInstances } from './calls/instance-tls.ts';
import { CacheFile } from './discovery/cache-file.ts';
import { withListRetry } from './list-retry.ts';
import { type Client, withLocks } from './lock-client.ts';
import { createTlsReader, readAuth, type Tls } from './process/environment.ts';
import { nodeClock } from './process/node-clock.ts';
import { findRegistry } from './process/project.ts';
import { intervalMs } from './registration/validation.ts';
import { withServiceCalls } from './service-client.ts';
import { explainFailure } from './transport/network-errors.ts';
import { createUndiciTransport } from './transport/undici-transport.ts';

/** The longest client name that a member accepts, in characters. */
const CLIENT_NAME_MAX = 200;

export type ConnectOptions = CommonOptions & {
  /** TLS settings for connections to the registry's members. They are not used for instances. */
  readonly tls?: Tls;
  /**
   * TLS settings for calls to `https` instances. A function is called before the first connection to each instance, and may return
   * `undefined` for Node's defaults.
   */
  readonly instanceTls?: InstanceTls | ((instance: Instance) => InstanceTls | undefined);
  /** The zone that this program runs in. Calls by name prefer instances in this zone while those have capacity. */
  readonly zone?: string;
  /**
   * A file in which the client keeps the last known instances of the services that it follows. If the registry does not
   * respond when the program starts, views and calls by name use them. A damaged file is ignored with a warning.
   */
  readonly cacheFile?: string | URL;
};

/**
 * Creates a client for Node. It returns at once and connects on first use. Without `endpoints`, it finds the registry
 * through the environment or the project's `musterd`, and takes credentials from the environment. With `endpoints` it
 * ignores the environment, so that a password never goes to an unintended server.
 */
export function connect(options: ConnectOptions = {}): Client {
  if (typeof options === 'string') {
    throw new MusterError('BAD_REQUEST', `expected connect({ endpoints: '${options}' }), got a string`);
  }
  const { zone, instanceTls, cacheFile, ...common } = options;
  checkConnectOptions(options, { zone: 1, instanceTls: 1, cacheFile: 1 });
  const { logger = CONSOLE, clientName: self = programName(), namespace } = options;
  const cache = cacheFile === undefined ? undefined : new CacheFile(cacheFile, namespace, logger);
  const calls = { zone, namespace, cache, getTls: tlsOfInstances(instanceTls) };
  if (options.tls) checkOptions('tls', options.tls, { ca: 1, cert: 1, key: 1 });
  if (options.timeout !== undefined) intervalMs(options.timeout, 'timeout');
  const isNamed = options.endpoints !== undefined;
  const env = isNamed ? {} : process.env;
  const registry = isNamed ? undefined : findRegistry(env);
  if (registry?.notice) logger.warn(`Muster: ${registry.notice}`);
  const auth = options.auth ?? readAuth(env);
  const tls = options.tls ?? createTlsReader(env);
  const prng = new Prng(String(randomId()));
  const { client, restClient, watchOnAnySocket } = createClient(
    { clientName: programName(), ...common, ...(auth && { auth }) },
    {
      clock: nodeClock,
      prng,
      randomId,
      transport: createUndiciTransport(tls, registry?.refusal),
      shuffle: (urls) => prng.shuffle(urls),
      explain: explainFailure,
      keyMap: TextMap,
      defaultEndpoints: registry?.members ?? (() => ''),
    },
  );
  Object.assign(client, { kv: withListRetry(client.kv) });
  const parts = { restClient, prng, logger };
  return withLocks(withServiceCalls(client, { ...parts, ...calls }), {
    ...parts,
    randomId,
    self,
    watch: watchOnAnySocket,
  });
}

/** Returns a name by which a person can find this process from a drain report. */
function programName(): string {
  const program = basename(process.argv[1] ?? process.execPath);
  return `${program} on ${hostname()}, process ${process.pid}`.slice(-CLIENT_NAME_MAX);
}
