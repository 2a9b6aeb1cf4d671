import type { Caller } from '../core/caller.ts';
import type { Duration } from '../core/duration.ts';
import { MusterError } from '../core/errors.ts';
import { DRAIN_MS, FINISH_MS, WAIT_WARN_MS } from '../core/limits.ts';
import { checkOptions } from '../core/options.ts';
import { checkName } from '../core/service-view.ts';
import {
  type RegisterOptions as CommonOptions,
  type Registration as CommonRegistration,
  type InstanceDescription,
  type OwnRegistration,
  type OwnServices,
  REGISTER_OPTIONS,
} from '../core/services.ts';
import type { Logger } from '../core/status.ts';
import { Departure, type DrainOptions, type DrainReport, type Work } from './departure.ts';
import { healthAt, type NodeServer, OwnServer } from './own-server.ts';
import { checkDescription, intervalMs, settingMs } from './settings.ts';
import { onShutdown } from './shutdown.ts';

/**
 * What happens when the process is told to stop. The instance is marked `draining` and serves on until all who call it have
 * seen that; then it stops, and is deregistered.
 */
export type ShutdownOptions = {
  /** Default SIGTERM and SIGINT. */
  readonly signals?: readonly string[];
  /** How long to wait for callers at most. Default 5 s. */
  readonly drain?: Duration;
  /**
   * How long to go on serving at least, for callers that look at the registry in another way. Default 0; with `server` or `stop`,
   * where not all callers are known to have seen it, a second.
   */
  readonly linger?: Duration;
  /** How long the `server` may take to finish what is in flight. Default 20 s. */
  readonly finish?: Duration;
  /**
   * Called before deregistering, and after the `server` has ended: stop accepting and finish what is in flight. A second signal
   * cuts it short.
   */
  readonly stop?: () => void | Promise<void>;
};

/** Asks the instance itself how it is: below 400 is `passing`, 429 `warning`, anything else `critical`. */
export type Check = {
  /** A path, such as `/healthz`. */
  readonly http: string;
  /** Default: a third of the ttl. */
  readonly every?: Duration;
};

export type RegisterOptions = CommonOptions & {
  /**
   * The server that answers as this instance: of `http`, Express, Fastify, Hono or Nest. It says the port, and `url` is not needed.
   * One that does not listen yet is waited for. When the process is told to stop, or the server to close, its callers hear of it
   * first.
   */
  readonly server?: NodeServer;
  /** Instead of `health`. */
  readonly check?: Check;
  readonly shutdown?: false | ShutdownOptions;
};

/** A registration that is kept true until it is drained or closed. */
export interface Registration extends Omit<CommonRegistration, 'drain'> {
  /**
   * Marks it `draining`, waits as long as the options say, deregisters. Does not reject: what cannot be deleted ends with its
   * lease.
   */
  drain(options?: DrainOptions): Promise<DrainReport>;
}

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
const SHUTDOWN_OPTIONS = { signals: 1, drain: 1, linger: 1, finish: 1, stop: 1 } as const;

export function registrar(services: OwnServices, caller: Caller, logger: Logger) {
  return async (what: RegisterOptions): Promise<Registration> => {
    const { server, check, shutdown, ...common } = what;
    checkName(what.name);
    checkOptions('services.register', what, { ...REGISTER_OPTIONS, server: 1, check: 1, shutdown: 1 });
    checkDescription(`register ${what.name}`, what);
    if (what.healthEvery !== undefined) intervalMs(what.healthEvery, 'healthEvery');
    const leaving = leavingOf(shutdown);
    const own = server && new OwnServer(server);
    const url = what.url ?? (own && (await listening(own, what, caller, logger)));
    let departure: Departure | undefined;
    const registration = await services.register(
      { ...common, ...(url !== undefined && { url }), ...(check && checked(check, what, own)) },
      (begun) => {
        departure = departing(begun, { caller, shutdown, leaving, own });
      },
    );
    const update = registration.update.bind(registration);
    return Object.assign(registration, {
      update: async (part: InstanceDescription) => {
        checkDescription('update', part);
        return update(part);
      },
      drain: (options?: DrainOptions) => (departure as Departure).drain(options),
    });
  };
}

type Leaving = {
  readonly patienceMs: number;
  readonly lingerMs: number | undefined;
  readonly finishMs: number;
};

function leavingOf(shutdown: RegisterOptions['shutdown']): Leaving {
  const { drain = DRAIN_MS, linger, finish = FINISH_MS } = shutdown || {};
  if (shutdown) checkOptions('shutdown', shutdown, SHUTDOWN_OPTIONS);
  return {
    patienceMs: settingMs(drain, 'drain'),
    lingerMs: linger === undefined ? undefined : settingMs(linger, 'linger'),
    finishMs: settingMs(finish, 'finish'),
  };
}

/** Resolves with its URL. */
async function listening(
  own: OwnServer,
  what: RegisterOptions,
  caller: Caller,
  logger: Logger,
): Promise<string> {
  const text = `Muster: register(${JSON.stringify(what.name)}) waits for its server to listen`;
  const late = setTimeout(() => logger.warn(text), WAIT_WARN_MS);
  try {
    return await own.url(caller.endpoint, what);
  } finally {
    clearTimeout(late);
  }
}

function checked(check: Check, { name, url, health }: RegisterOptions, own: OwnServer | undefined) {
  if (typeof check !== 'object') {
    const expected = "expected such as { http: '/healthz', every: '5s' }";
    throw new MusterError('BAD_REQUEST', `check: ${expected}, got ${JSON.stringify(check)}`);
  }
  checkOptions('check', check, { http: 1, every: 1 });
  if (health || (!own && url === undefined)) {
    const expected = health ? 'health or check, not both' : 'server or url with check';
    throw new MusterError('BAD_REQUEST', `register ${name}: expected ${expected}`);
  }
  return {
    health: healthAt(check.http, () => own?.ownUrl() ?? (url as string)),
    ...(check.every !== undefined && { healthEvery: intervalMs(check.every, 'every') }),
  };
}

function departing(
  begun: OwnRegistration,
  options: {
    readonly caller: Caller;
    readonly shutdown: RegisterOptions['shutdown'];
    readonly leaving: Leaving;
    readonly own: OwnServer | undefined;
  },
): Departure {
  const { caller, shutdown, leaving, own } = options;
  const { signals = SIGNALS, stop } = shutdown || {};
  const work: Work | undefined = own
    ? {
        announceEnd: () => own.announceEnd(),
        stop: async () => {
          await own.finish(leaving.finishMs);
          await stop?.();
        },
      }
    : stop && { stop };
  const departure = new Departure(begun, caller, work);
  if (shutdown === false) return departure;
  const off = onShutdown(signals, (cut) => departure.shutDown(leaving, cut));
  own?.beforeClose(() => departure.shutDown(leaving));
  begun.on('state', ({ state }) => {
    if (state !== 'gone') return;
    if (own) own.whenClosed(off);
    else off();
  });
  return departure;
}
