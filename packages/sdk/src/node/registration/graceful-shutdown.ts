import { sleep } from '@muster/base';
import type { ObserverList } from '@muster/contract';
import { abortable } from '../../core/abort.ts';
import { type Duration, durationMs } from '../../core/duration.ts';
import { toMusterError } from '../../core/errors.ts';
import {
  DRAIN_MS,
  FINISH_MS,
  LAST_CALLS_MS,
  OBSERVERS_GRACE_MS,
  OBSERVERS_POLL_MS,
  STOP_LINGER_MS,
} from '../../core/limits.ts';
import { checkOptions } from '../../core/options.ts';
import type { InternalRegistration } from '../../services/services.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { withAnySignal } from '../process/any-signal.ts';
import { nodeClock } from '../process/node-clock.ts';
import { onShutdown, SIGNALS } from '../process/shutdown-hooks.ts';
import type { AppServer } from './app-server.ts';
import { settingMs } from './validation.ts';

export type DrainOptions = {
  /** Waits until all callers of the service have seen the drain, or until `timeout`. Default: false. */
  readonly waitForObservers?: boolean;
  /** The longest wait for observers. Default: 5 s. */
  readonly timeout?: Duration;
  /** The minimum time to stay registered as `draining`. Default: 0. */
  readonly linger?: Duration;
  /** Called after the wait and before deregistering. Use it to finish requests in flight. */
  readonly stop?: () => void | Promise<void>;
  /** Skips the remaining waits and deregisters at once. */
  readonly signal?: AbortSignal;
};

/** Lists the callers of the service and whether each had seen the drain. */
export type DrainReport = Omit<ObserverList, 'service' | 'revision'>;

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

type Wait = {
  /** The longest wait for observers. */
  readonly observersMs: number;
  /** With `undefined`, the instance lingers briefly unless all callers are known to have seen the drain. */
  readonly lingerMs: number | undefined;
};

type ShutdownSettings = ReturnType<typeof parseShutdownOptions>;

/** Fills in the defaults. Throws `BAD_REQUEST` for an unknown option or a bad time. */
export function parseShutdownOptions(options: ShutdownOptions) {
  checkOptions('shutdown', options, { signals: 1, drain: 1, linger: 1, finish: 1, stop: 1 });
  const { signals = SIGNALS, drain = DRAIN_MS, linger, finish = FINISH_MS, stop } = options;
  const observersMs = settingMs(drain, 'drain');
  const lingerMs = linger === undefined ? undefined : settingMs(linger, 'linger');
  return { signals, stop, observersMs, lingerMs, finishMs: settingMs(finish, 'finish') };
}

/** Shuts an instance down in order: it waits for callers to see the drain, stops the work, and deregisters. */
export class GracefulShutdown {
  readonly #leave: InternalRegistration['drain'];
  readonly #registration: InternalRegistration;
  readonly #restClient: RestClient;
  readonly #settings: ShutdownSettings;
  readonly #server: AppServer | undefined;
  #stopped: Promise<void> | undefined;
  #left: Promise<DrainReport> | undefined;

  constructor(
    registration: InternalRegistration,
    restClient: RestClient,
    settings: ShutdownSettings,
    server?: AppServer,
  ) {
    this.#leave = registration.drain.bind(registration);
    this.#registration = registration;
    this.#restClient = restClient;
    this.#settings = settings;
    this.#server = server;
  }

  /** Makes a signal, and closing the server, start the shutdown. */
  addHooks(): void {
    const { signals, stop } = this.#settings;
    let running = 0;
    const leave = (cut?: AbortSignal) => {
      running++;
      return this.#shutDown(cut).finally(() => running--);
    };
    const off = onShutdown(signals, leave);
    const isIdle = () => this.#registration.state === 'gone' && running === 0;
    const hook = { leave, off, isIdle, steps: [signals, stop] };
    this.#server?.beforeClose(hook);
    this.#registration.on('state', ({ state }) => {
      if (state !== 'gone') return;
      if (this.#server) this.#server.retire(hook);
      else off();
    });
  }

  drain(options: DrainOptions = {}): Promise<DrainReport> {
    checkOptions('drain', options, { waitForObservers: 1, timeout: 1, linger: 1, stop: 1, signal: 1 });
    const { waitForObservers = false, timeout = DRAIN_MS, linger = 0, stop, signal } = options;
    const timeoutMs = durationMs(timeout, 'timeout');
    const wait = { observersMs: waitForObservers ? timeoutMs : 0, lingerMs: settingMs(linger, 'linger') };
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
    this.#left ??= this.#drainAndDeregister(async (closed) => {
      const cut = forced ?? closed;
      this.#server?.announceEnd();
      const report = await this.#waitFor(this.#settings, cut);
      await this.#stopWork(cut);
      return report;
    });
    await this.#left;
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

  async #waitFor({ observersMs, lingerMs }: Wait, cut: AbortSignal): Promise<DrainReport> {
    const sinceMs = nodeClock.nowMs();
    // Callers cannot see a drain that the registry has not recorded, so waiting for them would be pointless.
    const isConfirmed = this.#registration.state === 'draining';
    const report = isConfirmed ? await this.#pollObservers(observersMs, cut) : createEmptyReport(UNCONFIRMED);
    const hasWork = this.#server ?? this.#settings.stop;
    const leastMs = lingerMs ?? (hasWork && isConfirmed && !report.allSeen ? STOP_LINGER_MS : 0);
    const leftMs = leastMs - (nodeClock.nowMs() - sinceMs);
    await sleep(nodeClock, Math.max(leftMs, report.seen > 0 ? LAST_CALLS_MS : 0), cut);
    return report;
  }

  /** Waits for the observers in short polls, so that one frozen member cannot block the drain. */
  async #pollObservers(observersMs: number, cut: AbortSignal): Promise<DrainReport> {
    const endMs = nodeClock.nowMs() + observersMs;
    const path = `/v1/services/${encodeURIComponent(this.#registration.name)}/observers`;
    let report = createEmptyReport('the observers were not queried');
    let revision = '';
    for (let leftMs = observersMs; leftMs > 0 && !cut.aborted; leftMs = endMs - nodeClock.nowMs()) {
      const heldMs = Math.ceil(Math.min(leftMs, OBSERVERS_POLL_MS));
      try {
        const options = { timeout: heldMs + OBSERVERS_GRACE_MS, signal: cut };
        const list = await getJson<ObserverList>(
          this.#restClient,
          `${path}?wait=${heldMs}ms${revision}`,
          options,
        );
        const { service: _, revision: asked, ...found } = list;
        report = found;
        // Later polls keep this revision, so that changes to other instances do not extend the wait.
        revision = `&revision=${asked}`;
      } catch (error) {
        return { ...report, allSeen: false, unknown: [...report.unknown, toMusterError(error).message] };
      }
      if (report.waiting > 0 || report.reconnecting) continue;
      if (!report.memberSilent) break;
      // The callers of that member go on calling until they have moved, and the registry does not hold a poll for them.
      await sleep(nodeClock, Math.min(OBSERVERS_POLL_MS, endMs - nodeClock.nowMs()), cut);
    }
    return report;
  }

  /** Finishes the requests in flight, and then the other work. Later calls wait for the first. */
  #stopWork(cut?: AbortSignal): Promise<void> {
    const { finishMs, stop } = this.#settings;
    const run = async () => {
      await this.#server?.finish(finishMs);
      await stop?.();
    };
    return runUnlessCut(() => (this.#stopped ??= run()), cut);
  }
}

/** Runs `stop` unless `cut` has fired, and resolves when it settles or `cut` fires. */
async function runUnlessCut(stop: () => void | Promise<void>, cut?: AbortSignal): Promise<void> {
  if (!cut?.aborted) await abortable(Promise.resolve().then(stop), cut).catch(() => {});
}

const UNCONFIRMED = 'the registry has not confirmed that this instance is draining';

const createEmptyReport = (why: string): DrainReport => ({
  allSeen: false,
  seen: 0,
  waiting: 0,
  unknown: [why],
  observers: [],
});
