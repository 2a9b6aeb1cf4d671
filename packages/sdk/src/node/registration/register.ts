import { qualifyName } from '@muster/calls';
import { checkValues, INSTANCE_FIELDS, parseUrlPort } from '@muster/contract';
import type { Duration } from '../../core/duration.ts';
import type { Logger } from '../../core/events.ts';
import { DRAIN_MS, FINISH_MS, WAIT_WARN_MS } from '../../core/limits.ts';
import { checkOptions } from '../../core/options.ts';
import type {
  RegisterOptions as CommonOptions,
  Registration as CommonRegistration,
  InstanceDescription,
  InternalRegistration,
  InternalServices,
} from '../../services/services.ts';
import type { RestClient } from '../../transport/rest-client.ts';
import { onShutdown, SIGNALS } from '../process/shutdown-hooks.ts';
import { AppServer, type BunServer, type DenoServer, type NodeServer } from './app-server.ts';
import { type DrainOptions, type DrainReport, GracefulShutdown, type Work } from './graceful-shutdown.ts';
import { type Check, createHealthCheck } from './health-check.ts';
import { serveName } from './misdirected.ts';
import { resolveOptions, toRestCheck } from './register-options.ts';
import { ServerUrl, type ServerUrlContext } from './server-url.ts';
import { settingMs, validate } from './validation.ts';

/**
 * Controls the shutdown on a signal. The instance is marked as `draining` and keeps serving until its callers have seen
 * that. Then it stops and is deregistered.
 */
export type ShutdownOptions = {
  /** The signals that start the shutdown. Default: SIGTERM and SIGINT. */
  readonly signals?: readonly string[];
  /** The longest wait for callers to see the drain. Default: 5 s. */
  readonly drain?: Duration;
  /**
   * The minimum time to keep serving, for callers that send no acknowledgements. The default is 0, or 1 s if `server`
   * or `stop` is given and some callers may not have seen the drain.
   */
  readonly linger?: Duration;
  /** How long `server` may take to finish its requests in flight. Default: 20 s. */
  readonly finish?: Duration;
  /** Called after `server` has closed and before deregistering. Use it to finish other work. A second signal cuts it short. */
  readonly stop?: () => void | Promise<void>;
};

/** A field that is not given is read from its variable, such as MUSTER_ZONE, MUSTER_VERSION or MUSTER_ADDRESS. */
export type RegisterOptions = Omit<CommonOptions, 'check'> & {
  /**
   * The instance's server, from `node:http`, Express, Fastify, Hono, Nest, `Bun.serve` or `Deno.serve`. The URL is
   * derived from it once it listens. A shutdown signal or `server.close()` drains the instance before the server
   * stops. A server of `node:http` responds with 421 to calls by name that are meant for another service.
   * Under Next.js, its server is the default if `port` or `url` names its port.
   */
  readonly server?: NodeServer | BunServer | DenoServer;
  /** An alternative to `health`. */
  readonly check?: Check;
  readonly shutdown?: false | ShutdownOptions;
};

/** An instance that the client keeps registered until it is drained or closed. */
export interface Registration extends Omit<CommonRegistration, 'drain'> {
  /**
   * Marks the instance as `draining`, waits as the options say, and deregisters it. It never rejects: if the delete
   * fails, the lease expires instead.
   */
  drain(options?: DrainOptions): Promise<DrainReport>;
}

const SHUTDOWN_OPTIONS = { signals: 1, drain: 1, linger: 1, finish: 1, stop: 1 } as const;

export function createRegister(
  services: InternalServices,
  restClient: RestClient,
  parts: Omit<ServerUrlContext, 'endpoints'> & { readonly namespace: string | undefined },
  prepare: (given: RegisterOptions) => RegisterOptions,
) {
  const { logger } = parts;
  return async (given: RegisterOptions): Promise<Registration> => {
    const explicit = prepare(given);
    const own = explicit.server && new AppServer(explicit.server);
    const what = validate(() => resolveOptions(explicit, own, restClient.endpoints.urls));
    // A permanent instance outlasts the process.
    const { server: _, check: __, shutdown = what.permanent ? false : undefined, ...common } = what;
    const times = parseShutdownTimes(shutdown);
    const derived =
      own && what.url === undefined
        ? new ServerUrl(own, what, { ...parts, endpoints: restClient.endpoints })
        : undefined;
    let graceful: GracefulShutdown | undefined;
    let current: InternalRegistration | undefined;
    const warn = (text: string) => {
      // A server that is being stopped is expected to fail its check.
      if (current?.state !== 'draining' && current?.state !== 'gone')
        logger.warn(`Muster: ${what.name} ${text}`);
    };
    const checked = toHealthOptions(what, own, warn);
    const begin = async (served: (begun: InternalRegistration) => void) => {
      const url = what.url ?? (derived && (await derived.first()));
      const all = { ...common, ...(url !== undefined && { url }), ...checked };
      return services.register(all, (begun) => {
        current = begun;
        served(begun);
        graceful = setUpShutdown(begun, { restClient, shutdown, times, own });
      });
    };
    const registration = await serving(what, parts.namespace, begin);
    warnOfLoss(registration, logger);
    const update = registration.update.bind(registration);
    derived?.follow(registration, update);
    return Object.assign(registration, {
      update: async (part: InstanceDescription) => {
        validate(() => checkValues(INSTANCE_FIELDS, part));
        if (part.url !== undefined) derived?.stop();
        await update(part);
      },
      drain: (options?: DrainOptions) => (graceful as GracefulShutdown).drain(options),
    });
  };
}

/** Returns the options by which the client runs the check, or the registry does for a permanent instance. */
function toHealthOptions(
  { check, permanent, url, address = '', port }: RegisterOptions,
  own: AppServer | undefined,
  warn: (text: string) => void,
): Pick<CommonOptions, 'check' | 'health' | 'healthInterval'> {
  if (!check || permanent) return check ? { check: toRestCheck(check) } : {};
  const given = url ?? `http://${address.includes(':') ? `[${address}]` : address}:${port ?? check.port}`;
  const health = createHealthCheck(check, async () => own?.ownUrl() ?? given, {
    warn,
    isHttp2: own?.isHttp2,
  });
  return { health, ...(check.interval !== undefined && { healthInterval: check.interval }) };
}

/** Lets the server accept calls for the name while `register` runs, and for as long as the registration lasts. */
async function serving(
  { name, server, url = '', port }: RegisterOptions,
  namespace: string | undefined,
  register: (served: (begun: InternalRegistration) => void) => Promise<InternalRegistration>,
): Promise<InternalRegistration> {
  const end = serveName(qualifyName(namespace, name), server, port ?? parseUrlPort(url));
  let hasBegun = false;
  return register((begun) => {
    hasBegun = true;
    let isDraining = false;
    begun.on('state', ({ state }) => {
      if (state === 'gone') end(isDraining);
      isDraining = state === 'draining';
    });
  }).finally(() => hasBegun || end(false));
}

/** Warns if the instance is gone without being deregistered, or stays lost. A loss that is repaired at once is no news. */
function warnOfLoss(registration: CommonRegistration, logger: Logger): void {
  const instance = `Muster: ${registration.name}/${registration.id}`;
  let late: NodeJS.Timeout | undefined;
  registration.on('state', ({ state, cause }) => {
    clearTimeout(late);
    if (state === 'gone' && cause.startsWith('not ')) logger.warn(`${instance} was ${cause}`);
    if (state !== 'lost') return;
    const text = `${instance} may be missing from the registry until a member with a leader accepts it again: ${cause}`;
    const warn = () => logger.warn([text, registration.lastError?.message].filter(Boolean).join('; '));
    late = setTimeout(warn, WAIT_WARN_MS).unref();
  });
}

type ShutdownTimes = {
  readonly observersMs: number;
  readonly lingerMs: number | undefined;
  readonly finishMs: number;
};

function parseShutdownTimes(shutdown: RegisterOptions['shutdown']): ShutdownTimes {
  const { drain = DRAIN_MS, linger, finish = FINISH_MS } = shutdown || {};
  if (shutdown) checkOptions('shutdown', shutdown, SHUTDOWN_OPTIONS);
  return {
    observersMs: settingMs(drain, 'drain'),
    lingerMs: linger === undefined ? undefined : settingMs(linger, 'linger'),
    finishMs: settingMs(finish, 'finish'),
  };
}

function setUpShutdown(
  begun: InternalRegistration,
  options: {
    readonly restClient: RestClient;
    readonly shutdown: RegisterOptions['shutdown'];
    readonly times: ShutdownTimes;
    readonly own: AppServer | undefined;
  },
): GracefulShutdown {
  const { restClient, shutdown, times, own } = options;
  const { signals = SIGNALS, stop } = shutdown || {};
  const work: Work | undefined = own
    ? {
        announceEnd: () => own.announceEnd(),
        stop: async () => {
          await own.finish(times.finishMs);
          await stop?.();
        },
      }
    : stop && { stop };
  const graceful = new GracefulShutdown(begun, restClient, work);
  if (shutdown === false) return graceful;
  let running = 0;
  const leave = (cut?: AbortSignal) => {
    running++;
    return graceful.shutDown(times, cut).finally(() => running--);
  };
  const off = onShutdown(signals, leave);
  const hook = { leave, off, steps: [signals, stop], isIdle: () => begun.state === 'gone' && running === 0 };
  own?.beforeClose(hook);
  begun.on('state', ({ state }) => {
    if (state !== 'gone') return;
    if (own) own.retire(hook);
    else off();
  });
  return graceful;
}
