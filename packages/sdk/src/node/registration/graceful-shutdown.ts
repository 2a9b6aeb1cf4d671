import { sleep, waitAtMost } from '@muster/base';
import { DEFAULT_FINISH_MS } from '@muster/calls/finish';
import { abortable } from '../../core/abort.ts';
import { type Duration, durationMs } from '../../core/duration.ts';
import {
  DRAIN_MS,
  FINISH_MS,
  HANG_UP_MS,
  LAST_CALLS_MS,
  LAST_DELETE_MS,
  STOP_LINGER_MS,
  STOP_MS,
} from '../../core/limits.ts';
import { checkOptions } from '../../core/options.ts';
import type { InternalRegistration } from '../../services/services.ts';
import type { RestClient } from '../../transport/rest-client.ts';
import { withAnySignal } from '../process/any-signal.ts';
import { foregroundClock } from '../process/node-clock.ts';
import { onShutdown, SIGNALS } from '../process/shutdown-hooks.ts';
import type { AppServer } from './app-server.ts';
import { computeLingerMs, createEmptyReport, type DrainReport, pollObservers } from './observers.ts';
import type { RegisterContext } from './register-context.ts';

/**
 * Requests in flight may outlast the other steps of a shutdown by this much. Not so in the first process of a container,
 * which Docker would kill before `stop` has run.
 */
const OVERTIME_MS = process.pid === 1 ? 0 : DEFAULT_FINISH_MS - DRAIN_MS - FINISH_MS;

export type DrainOptions = {
  /** Waits until all callers of the service have seen the drain, or until `timeout`. Default: false. */
  readonly waitForObservers?: boolean;
  /** The longest wait for observers. Default: 5 s. */
  readonly timeout?: Duration;
  /** The minimum time to stay registered as `draining`. The default is 0, or with `waitForObservers` as for a shutdown. */
  readonly linger?: Duration;
  /** Called after the wait and before deregistering. Use it to finish requests in flight. Default: none. */
  readonly stop?: () => void | Promise<void>;
  /** Skips the remaining waits and deregisters at once. Default: none. */
  readonly signal?: AbortSignal;
};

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
   * The minimum time to keep serving, for callers that send no acknowledgements. The default is 3 s if the registry knows
   * of any. Otherwise it is 1 s if `server` or `stop` is given and some callers may not have seen the drain, or else 0.
   */
  readonly linger?: Duration;
  /**
   * How long `server` may take to finish its requests in flight. By default they get until 30 s after the signal, or
   * 7.5 s in the first process of a container. `stop` gets until 9 s, and at least 1.25 s. A `linger` or a longer `drain`
   * adds to these times. With `finish`, `stop` has no limit.
   */
  readonly finish?: Duration;
  /**
   * Called after `server` has closed and before deregistering. Use it to finish other work. A second signal cuts it short.
   * Default: none.
   */
  readonly stop?: () => void | Promise<void>;
};

type Wait = {
  /** The longest wait for observers. */
  readonly observersMs: number;
  /** With `undefined`, the report decides. */
  readonly lingerMs: number | undefined;
  /** Whether the wait is followed by something that stops the work. */
  readonly hasWork: boolean;
};

type ShutdownSettings = ReturnType<typeof parseShutdownOptions>;

/** Fills in the defaults. Throws `BAD_REQUEST` for an unknown option or a bad time. */
export function parseShutdownOptions(options: ShutdownOptions) {
  checkOptions('shutdown', options, { signals: 1, drain: 1, linger: 1, finish: 1, stop: 1 });
  const { signals = SIGNALS, drain = `${DRAIN_MS}ms`, linger, finish, stop } = options;
  const observersMs = durationMs(drain, 'drain');
  const lingerMs = linger === undefined ? undefined : durationMs(linger, 'linger');
  const finishMs = finish === undefined ? undefined : durationMs(finish, 'finish');
  return { signals, stop, observersMs, lingerMs, finishMs };
}

/** Shuts an instance down in order: it waits for callers to see the drain, stops the work, and deregisters. */
export class GracefulShutdown {
  readonly #leave: InternalRegistration['drain'];
  readonly #registration: InternalRegistration;
  readonly #restClient: RestClient;
  readonly #isConnected: () => boolean;
  readonly #settings: ShutdownSettings;
  readonly #server: AppServer | undefined;
  readonly #warn: (text: string) => void;
  readonly #drained = Promise.withResolvers<void>();
  readonly #deregistering = Promise.withResolvers<void>();
  /** When the requests in flight begin their overtime, unless `finish` is given. It is set when the shutdown begins. */
  #endMs: number | undefined;
  #stopped: Promise<void> | undefined;
  #left: Promise<DrainReport> | undefined;

  constructor(
    registration: InternalRegistration,
    { restClient, client }: Pick<RegisterContext, 'restClient' | 'client'>,
    settings: ShutdownSettings,
    warn: (text: string) => void,
    server?: AppServer,
  ) {
    this.#leave = registration.drain.bind(registration);
    this.#registration = registration;
    this.#restClient = restClient;
    this.#isConnected = () => ['open', 'draining'].includes(client.status().state);
    this.#settings = settings;
    this.#warn = warn;
    this.#server = server;
  }

  /** Makes a signal, and closing the server, start the shutdown. */
  addHooks(): void {
    const { signals, stop, finishMs } = this.#settings;
    let running = 0;
    const leave = (cut?: AbortSignal) => {
      running++;
      return this.#shutDown(cut).finally(() => running--);
    };
    const off = onShutdown(signals, leave);
    const isIdle = () => this.#registration.state === 'gone' && running === 0;
    const getFinishMs = () => finishMs ?? this.#getLeftMs() + OVERTIME_MS;
    const hook = { leave, drained: this.#drained.promise, getFinishMs, off, isIdle, steps: [signals, stop] };
    this.#server?.beforeClose(hook);
    this.#registration.on('state', ({ state }) => {
      if (state !== 'gone') return;
      if (this.#server) this.#server.retire(hook);
      else off();
    });
  }

  drain(options: DrainOptions = {}): Promise<DrainReport> {
    checkOptions('drain', options, { waitForObservers: 1, timeout: 1, linger: 1, stop: 1, signal: 1 });
    const {
      waitForObservers = false,
      timeout = `${DRAIN_MS}ms`,
      linger = waitForObservers ? undefined : 0,
      stop,
      signal,
    } = options;
    const timeoutMs = durationMs(timeout, 'timeout');
    const lingerMs = linger === undefined ? undefined : durationMs(linger, 'linger');
    const wait = { observersMs: waitForObservers ? timeoutMs : 0, lingerMs, hasWork: stop !== undefined };
    this.#left ??= this.#drainAndDeregister((closed) =>
      withAnySignal(closed, signal, async (cut) => {
        const report = await this.#waitFor(wait, cut);
        if (stop) await runUnlessCut(stop, cut);
        return report;
      }),
    );
    return this.#left;
  }

  /**
   * Runs when the process gets a signal or the server is closed. `forced` cuts it short. Closing the client does so
   * only if no `forced` is given, because many programs close their client on SIGTERM while they still have requests
   * to finish.
   */
  async #shutDown(forced?: AbortSignal): Promise<void> {
    forced?.addEventListener('abort', () => void this.#registration.close(), { once: true });
    const { observersMs, lingerMs = 0 } = this.#settings;
    this.#endMs ??= foregroundClock.nowMs() + Math.max(observersMs, DRAIN_MS) + lingerMs + FINISH_MS;
    this.#left ??= this.#drainAndDeregister(async (closed) => {
      const cut = forced ?? closed;
      this.#server?.announceEnd();
      const hasWork = (this.#server ?? this.#settings.stop) !== undefined;
      const report = await this.#waitFor({ ...this.#settings, hasWork }, cut);
      await this.#stopWork(cut);
      this.#deregistering.resolve();
      return report;
    });
    const left = this.#left;
    await Promise.race([left, this.#deregistering.promise]);
    if (!(await this.#limit(left, STOP_MS + LAST_DELETE_MS, LAST_DELETE_MS)))
      this.#warn('is not deregistered yet, and may stay until its lease ends');
    // An earlier `drain` deregistered the instance without stopping its work.
    await this.#stopWork(forced);
  }

  async #drainAndDeregister(meanwhile: (cut: AbortSignal) => Promise<DrainReport>): Promise<DrainReport> {
    let report = createEmptyReport('the observers were not queried');
    await this.#leave(async (cut) => {
      report = await meanwhile(cut);
    });
    return report;
  }

  async #waitFor({ observersMs, lingerMs, hasWork }: Wait, cut: AbortSignal): Promise<DrainReport> {
    const lateMs = await this.#awaitConfirmation(observersMs / 2, cut);
    const sinceMs = foregroundClock.nowMs();
    // Callers cannot see a drain that the registry has not recorded, so waiting for them would be pointless.
    const isConfirmed = this.#registration.state === 'draining';
    const report = isConfirmed
      ? await pollObservers(this.#restClient, this.#registration.name, observersMs - lateMs, cut)
      : createEmptyReport(UNCONFIRMED);
    const mayBeUnseen = report.waiting > 0 || report.unknown.length > 0;
    const doubtMs = hasWork && isConfirmed && mayBeUnseen ? STOP_LINGER_MS : 0;
    const leastMs = lingerMs ?? Math.max(doubtMs, computeLingerMs(report, observersMs));
    const leftMs = leastMs - (foregroundClock.nowMs() - sinceMs);
    await sleep(foregroundClock, Math.max(leftMs, report.seen > 0 ? LAST_CALLS_MS : 0), cut);
    return report;
  }

  /** A registry that is electing or slow records the drain late, and callers go on calling until then. Returns the time taken. */
  async #awaitConfirmation(timeoutMs: number, cut: AbortSignal): Promise<number> {
    const isDue = () => this.#registration.state === 'registered' && this.#isConnected() && !cut.aborted;
    let waitedMs = 0;
    for (; waitedMs < timeoutMs && isDue(); waitedMs += LAST_CALLS_MS)
      await sleep(foregroundClock, LAST_CALLS_MS, cut);
    return waitedMs;
  }

  /** Finishes the requests in flight, and then the other work. Later calls wait for the first. */
  #stopWork(cut?: AbortSignal): Promise<void> {
    const { stop } = this.#settings;
    const run = async () => {
      const hasCut = await this.#server?.finish();
      if (hasCut)
        this.#warn('has cut connections that were still in use. To give them more time, set shutdown.finish');
      if (!stop || (await this.#limit(Promise.resolve(stop()), STOP_MS, STOP_MS - HANG_UP_MS))) return;
      this.#warn('no longer waits for shutdown.stop. To give it more time, set shutdown.finish');
    };
    this.#drained.resolve();
    return runUnlessCut(() => (this.#stopped ??= run()), cut);
  }

  #getLeftMs(): number {
    return (this.#endMs as number) - foregroundClock.nowMs();
  }

  /**
   * Waits until `extraMs` after the time for requests, but at least for `leastMs`. With `finish` there is no limit.
   * Returns whether `work` has finished.
   */
  async #limit(work: Promise<unknown>, extraMs: number, leastMs: number): Promise<boolean> {
    const done = work.then(() => true);
    if (this.#settings.finishMs !== undefined) return done;
    return (await waitAtMost(foregroundClock, Math.max(leastMs, this.#getLeftMs() + extraMs), done)) === true;
  }
}

/** Runs `stop` unless `cut` has fired, and resolves when it settles or `cut` fires. */
async function runUnlessCut(stop: () => void | Promise<void>, cut?: AbortSignal): Promise<void> {
  if (!cut?.aborted) await abortable(Promise.resolve().then(stop), cut).catch(() => {});
}

const UNCONFIRMED = 'the registry has not confirmed that this instance is draining';
