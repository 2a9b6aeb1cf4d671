import { type ConnectOptions as CommonOptions, checkConnectOptions } from '../client.ts';
import { MusterError } from '../core/errors.ts';
import type { Logger } from '../core/events.ts';
import { checkOptions } from '../core/options.ts';
import { randomId } from '../core/random-id.ts';
import type { Instance } from '../services/service-view.ts';
import { CONSOLE } from '../transport/slow-call-warnings.ts';
import { SOCKET_CONTEXTS, type SocketContext } from '../watch/socket-context.ts';
import { cacheOwnTls, type InstanceTls, parseInstanceTls } from './calls/instance-tls.ts';
import { listServices } from './calls/service-names.ts';
import { CallsByName } from './calls-by-name.ts';
import type { Client } from './client-types.ts';
import { withWarning } from './codec-warning.ts';
import { ConfigReaders } from './config/readers.ts';
import type { CoreClient } from './core-client.ts';
import { CacheFile } from './discovery/cache-file.ts';
import type { ViewManagerOptions } from './discovery/view-manager.ts';
import { connectCore, programName, withLocation } from './environment-client.ts';
import { agent, createAgent } from './integrations/agent/name-agent.ts';
import { bun } from './integrations/bun/bun.ts';
import { deno } from './integrations/deno/deno.ts';
import { jestContext } from './integrations/jest/main-context.ts';
import { mocks } from './integrations/mocks/mock-relay.ts';
import { next } from './integrations/next/next-fetch.ts';
import { tracing } from './integrations/tracing/call-span.ts';
import { withListRetry } from './list-retry.ts';
import type { Tls } from './process/environment.ts';
import { followTracedServers } from './process/lane-context.ts';
import { closeAtEnd, interruptible } from './process/shutdown-hooks.ts';
import { detached } from './process/trace-context.ts';
import { createProcessLocks } from './process-locks.ts';
import { type RegisterOptions, registerInstance } from './registration/register.ts';
import { intervalMs } from './registration/validation.ts';
import { createClientTransport } from './transport/client-transport.ts';
import { monitorCertificate } from './transport/own-certificate.ts';

/** The earlier ones wrap the later ones. */
const INTEGRATIONS = [jestContext, next, bun, deno, mocks, tracing, agent];

export type ConnectOptions = CommonOptions & {
  /**
   * TLS settings for connections to the registry's members, and to instances that have their service's certificate from the same
   * authority. Default: without `endpoints` the files in MUSTER_CACERT, MUSTER_CERT and MUSTER_KEY, and otherwise Node's settings.
   */
  readonly tls?: Tls;
  /**
   * TLS settings for calls to `https` instances. A function is called before the first connection to each instance, and may return
   * `undefined`. Default: `tls` for an instance that has its service's certificate, and Node's settings for any other.
   */
  readonly instanceTls?: InstanceTls | ((instance: Instance) => InstanceTls | undefined);
  /**
   * The zone that this program runs in. Calls by name prefer instances in this zone while those have capacity. Default:
   * MUSTER_ZONE, or else no zone.
   */
  readonly zone?: string;
  /**
   * The lane that this program is in. Its instances register there, and its calls go to that lane's instances where there are any.
   * Default: MUSTER_LANE, or else that of its registrations, if they are all in the same one.
   */
  readonly lane?: string;
  /**
   * A file in which the client keeps the last known instances of the services that it follows, and its configurations. If the
   * registry does not respond when the program starts, views, calls by name and `config` use them. A damaged file is ignored
   * with a warning. Default: no file.
   */
  readonly cacheFile?: string | URL;
  /**
   * Whether the client tells the registry the numbers, errors and latencies of its calls by name, and of the answers of its
   * registered servers. Reports hold templates of paths, but no queries, headers or bodies. Default: MUSTER_REPORT_TRAFFIC, or
   * else true.
   */
  readonly reportTraffic?: boolean;
};

/**
 * Creates a client for Node. It returns at once and connects on first use. Without `endpoints`, it finds the registry
 * through the environment or the project's `musterd`, and takes credentials from the environment. With `endpoints` it
 * reads only MUSTER_NAMESPACE, MUSTER_ZONE, MUSTER_LANE, MUSTER_REPORT_TRAFFIC and MUSTER_ALLOW_CLEARTEXT_PASSWORD,
 * so that a password never goes to an unintended server.
 *
 * @example
 * await using muster = connect({ endpoints: 'http://127.0.0.1:2379', zone: 'eu-1' });
 */
export function connect(given: ConnectOptions = {}): Client {
  followTracedServers();
  return connectWithCalls(given).muster;
}

export type ClientWithCalls = {
  /** The client that `connect` returns. */
  readonly muster: Client;
  /** The calls by name behind the client's `fetch`. They end when the client closes. */
  readonly calls: CallsByName;
  /** Returns the registry's authority and the client's certificate, as their files have them now. */
  readonly readTls: () => Tls;
};

/** Works like `connect`, for the proxy, which starts calls without the detour of a dispatcher. It is not published. */
export function connectWithCalls(given: ConnectOptions): ClientWithCalls {
  if (typeof given === 'string') {
    throw new MusterError('BAD_REQUEST', `expected connect({ endpoints: '${given}' }), got a string`);
  }
  const options = withLocation(given);
  const { zone, lane, instanceTls, cacheFile, reportTraffic = true, ...common } = options;
  checkConnectOptions(options, { zone: 1, lane: 1, instanceTls: 1, cacheFile: 1, reportTraffic: 1 });
  const { logger = CONSOLE, clientName: self = programName(), namespace } = options;
  const cache = cacheFile === undefined ? undefined : new CacheFile(cacheFile, namespace, logger);
  const calls = { zone, namespace, cache, reportTraffic, getTls: parseInstanceTls(instanceTls) };
  if (options.tls) checkOptions('tls', options.tls, { ca: 1, cert: 1, key: 1 });
  if (options.timeout !== undefined) intervalMs(options.timeout, 'timeout');
  const { core, tls } = connectCore(common, createClientTransport);
  const { restClient, prng } = core;
  const { connection } = SOCKET_CONTEXTS.get(core.client) as SocketContext;
  const getOwnTls = cacheOwnTls(tls);
  return buildClient(core, self, lane, tls, { ...calls, getOwnTls, restClient, connection, prng, logger });
}

/** Puts calls that have no lane in that of the client's registrations, from the moment when one begins and unless it fails. */
function createLaneAdopter(calls: CallsByName) {
  const own = calls.lane;
  const lanes = new Set<string | undefined>();
  // A program that also serves ordinary requests must not take those into a lane.
  const adopt = () => (calls.lane = own ?? (lanes.size === 1 ? [...lanes][0] : undefined));
  return <T>(lane: string | undefined, registering: Promise<T>): Promise<T> => {
    const isNew = !lanes.has(lane);
    lanes.add(lane);
    adopt();
    return registering.catch((error) => {
      if (isNew) lanes.delete(lane);
      adopt();
      throw error;
    });
  };
}

/** Adds the client's lane, and what the integrations know. */
function prepareRegistration(
  given: RegisterOptions,
  lane: string | undefined,
  logger: Logger,
): RegisterOptions {
  return INTEGRATIONS.reduce(
    (what, integration) => integration.prepareRegistration?.(what, logger) ?? what,
    lane === undefined || given?.lane !== undefined ? given : { ...given, lane },
  );
}

/** Builds the client for Node on the one that all platforms share. */
function buildClient(
  core: CoreClient,
  self: string,
  lane: string | undefined,
  readTls: () => Tls,
  options: ViewManagerOptions,
): ClientWithCalls {
  const { client: common, watchOnAnySocket: watch } = core;
  const { restClient, namespace, prng, logger, cache, reportTraffic } = options;
  const kv = withListRetry(common.kv);
  const calls = new CallsByName(common, INTEGRATIONS, options);
  calls.lane = lane;
  const { locks, manager } = createProcessLocks({ kv, restClient, prng, logger, randomId, self, watch });
  const readers = new ConfigReaders({ client: common, endpoints: restClient.endpoints, lane, logger, cache });
  const adoptLane = createLaneAdopter(calls);
  const register = async (given: RegisterOptions) => {
    const what = prepareRegistration(given, lane, logger);
    const context = { client: common, restClient, namespace, logger, readTls, reportTraffic };
    const registration = await adoptLane(what.lane, registerInstance(what, context));
    // Instances of another lane have other layers.
    if ((what.lane || undefined) === lane) readers.addInstance(registration);
    return registration;
  };
  // Whatever a client keeps running refers to its `restClient`.
  const offEnd = closeAtEnd(restClient, () => client.close());
  const monitor = monitorCertificate(readTls, restClient.endpoints.urls, logger);
  let closing: Promise<void> | undefined;
  const close = async () => {
    offEnd();
    clearInterval(monitor);
    await manager.close();
    calls.report();
    await common.close();
    // Calls by name end last, because a draining server may still need them.
    await calls.close();
  };
  const client: Client = {
    ...common,
    ...locks,
    kv,
    watch: (selector, how) => common.watch(selector, { ...how, codec: withWarning(how?.codec, logger) }),
    services: {
      register: (what) =>
        detached(() =>
          what?.shutdown === false ? register(what) : interruptible('register', register(what)),
        ),
      names: () => listServices(restClient),
      discover: (name, how) => interruptible('discover', calls.discover(name, how)),
    },
    fetch: calls.fetch,
    getLane: calls.getLane,
    lowLevel: { getLaneHeaders: calls.getLaneHeaders },
    get dispatcher() {
      return calls.dispatcher as Client['dispatcher'];
    },
    agent: createAgent(calls.start),
    install: () => calls.install(),
    config: (names, schema) =>
      interruptible(
        'config',
        detached(() => readers.follow(names, schema)),
      ),
    close: () => (closing ??= close()),
    [Symbol.asyncDispose]: () => client.close(),
  };
  SOCKET_CONTEXTS.set(client, SOCKET_CONTEXTS.get(common) as SocketContext);
  return { muster: client, calls, readTls };
}
