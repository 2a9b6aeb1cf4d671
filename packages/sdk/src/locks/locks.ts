import { backoffDelayMs, onAbort, sleep } from '@muster/base';
import type { Duration } from '../core/duration.ts';
import { MusterError, toMusterError } from '../core/errors.ts';
import { QUEUE_BACKOFF } from '../core/limits.ts';
import { checkOptions } from '../core/options.ts';
import type { RawValue } from '../kv/codec.ts';
import type { Entry } from '../kv/entry.ts';
import type { Lock, LockAttempt } from './lock-attempt.ts';
import type { LockManager } from './lock-manager.ts';
import { toText } from './lock-store.ts';

type CommonOptions = {
  /** How long others must wait if this process dies, in whole seconds and at least 1 s. Default: 15 s. */
  readonly ttl?: Duration;
  /** Describes this holder to `getHolder`. Default: the host, process and time. */
  readonly value?: string;
};

export type LockOptions = CommonOptions & {
  /** How long to wait for other holders before rejecting with `LOCKED`. Default: no limit. */
  readonly wait?: Duration;
  /** Cancels the wait, which rejects with `ABORTED`. Default: none. */
  readonly signal?: AbortSignal;
};

export type SemaphoreOptions = LockOptions & {
  /** The number of concurrent holders, from 1 to 1000. All users of the semaphore must give the same number. */
  readonly places: number;
};

export type LeaderOptions = CommonOptions & {
  /** Withdraws from the election, and resigns if this process leads. Default: none. */
  readonly signal?: AbortSignal;
};

export type Holder = {
  readonly value: string;
  /** The holder's fencing token. */
  readonly fence: number;
  /** Revoking this lease takes the lock from its holder. */
  readonly leaseId: string | undefined;
};

export type Run<T> = (lock: Lock) => T | Promise<T>;

export interface Locks {
  /**
   * Runs a function while holding the named lock, and resolves with its result. It rejects with `LOCK_LOST` if the lock was
   * lost before the function returned. Without a function it resolves with the lock, which you release with `release()` or
   * `await using`.
   *
   * @example
   * await muster.lock('migration', { wait: '30s' }, ({ signal }) => migrate(signal));
   */
  lock<T>(name: string, run: Run<T>): Promise<T>;
  lock<T>(name: string, options: LockOptions, run: Run<T>): Promise<T>;
  lock(name: string, options?: LockOptions): Promise<Lock>;
  /** Works like `lock`, but admits up to `places` holders at a time. */
  semaphore<T>(name: string, options: SemaphoreOptions, run: Run<T>): Promise<T>;
  semaphore(name: string, options: SemaphoreOptions): Promise<Lock>;
  /**
   * Runs a function in one of the processes that call this. If the leader dies or loses its leadership, another process
   * takes over, and the former leader campaigns again once its function has returned. Resolves with the result if the
   * function returns while leading, and with `undefined` if the client is closed or the signal fires.
   *
   * @example
   * await muster.leader('scheduler', ({ signal }) => runJobsUntil(signal));
   */
  leader<T>(name: string, run: Run<T>): Promise<T | undefined>;
  leader<T>(name: string, options: LeaderOptions, run: Run<T>): Promise<T | undefined>;
  /**
   * Await it to get the current leader or lock holder, or iterate over it to follow changes. `null` means that there is
   * none.
   */
  getHolder(name: string): PromiseLike<Holder | null> & AsyncIterable<Holder | null>;
}

const LOCK_OPTIONS = { ttl: 1, value: 1, wait: 1, signal: 1 } as const;
const PLACES_MAX = 1000;

/** Splits the arguments after the name. It throws on a wrong order, which plain JavaScript would otherwise ignore silently. */
export function optionsAndRun<O extends object, T>(
  call: string,
  given: O | Run<T> | undefined,
  last: Run<T> | undefined,
): readonly [O, Run<T> | undefined] {
  const [what, run] =
    typeof given === 'function' && last === undefined ? [{} as O, given] : [given ?? {}, last];
  const isRun = run === undefined || typeof run === 'function';
  if (typeof what === 'object' && isRun) return [what as O, run];
  const expected = `expected ${call}(name, { … }, function): options in braces, and the function last`;
  throw new MusterError('BAD_REQUEST', expected);
}

export function createLocks(manager: LockManager): Locks {
  return {
    lock: async <T>(name: string, given?: LockOptions | Run<T>, last?: Run<T>) => {
      const [what, run] = optionsAndRun('lock', given, last);
      checkOptions('lock', what, LOCK_OPTIONS);
      return manager.hold({ ...what, name }, run);
    },
    semaphore: async <T>(name: string, given: SemaphoreOptions, last?: Run<T>) => {
      const [what, run] = optionsAndRun('semaphore', given, last);
      checkOptions('semaphore', what, { ...LOCK_OPTIONS, places: 1 });
      checkPlaces(name, what.places);
      return manager.hold({ ...what, name }, run);
    },
    leader: async <T>(name: string, given: LeaderOptions | Run<T>, last?: Run<T>) => {
      const [what, run] = optionsAndRun('leader', given, last);
      checkOptions('leader', what, { ttl: 1, value: 1, signal: 1 });
      if (run) return lead(manager, { ...what, name }, run);
      throw new MusterError('BAD_REQUEST', `leader ${name}: expected a function to run while it leads`);
    },
    getHolder: (name) => {
      const now = async () => toHolder(await manager.options.store.holder({ name }, {}));
      return {
        then: (onHolder, onError) => now().then(onHolder, onError),
        [Symbol.asyncIterator]: () => followHolders(manager, name),
      };
    },
  } as Locks;
}

type Candidate = LeaderOptions & { readonly name: string };

async function lead<T>(manager: LockManager, who: Candidate, run: Run<T>): Promise<T | undefined> {
  const { name, signal } = who;
  const history = { wasAccepted: false };
  for (;;) {
    const lock = await campaign(manager, who, history);
    if (!lock) return undefined;
    const off = onAbort(signal, () =>
      lock.stop(typeof signal?.reason === 'string' ? signal.reason : 'its `signal` has fired'),
    );
    let isLost = false;
    const watched = async () => {
      try {
        // The leadership may have been lost since the campaign ended.
        return lock.signal.aborted ? undefined : await run(lock);
      } finally {
        isLost = lock.signal.aborted;
      }
    };
    try {
      const result = await manager.during(lock, watched);
      if (!isLost) return result;
    } catch (error) {
      if (!isLost) throw error;
      if (manager.isClosed || signal?.aborted) return undefined;
      manager.options.logger.warn(`Muster: leader ${name}: this process is a candidate again after ${error}`);
    } finally {
      off();
    }
  }
}

/**
 * Waits for the leadership, retrying through outages. Resolves with `undefined` if the client is closed or the signal
 * fires.
 */
async function campaign(
  manager: LockManager,
  who: Candidate,
  history: { wasAccepted: boolean },
): Promise<LockAttempt | undefined> {
  const { clock, prng, logger } = manager.options;
  const onQueued = () => {
    history.wasAccepted = true;
  };
  for (let failures = 0; ; failures++) {
    try {
      return await manager.acquire({ ...who, onQueued });
    } catch (thrown) {
      const error = toMusterError(thrown);
      if (manager.isClosed || who.signal?.aborted) return undefined;
      if (!isTemporary(error, history.wasAccepted)) throw error;
      if (failures === 0)
        logger.warn(`Muster: leader ${who.name}: cannot join the election yet; retrying: ${error}`);
      await sleep(clock, backoffDelayMs(QUEUE_BACKOFF, failures, prng), who.signal);
    }
  }
}

/**
 * An operator makes room sooner or later, and mends credentials or permissions that have worked before. Somebody must
 * still be there to lead then. A refusal of the first attempt is more likely a mistake.
 */
function isTemporary({ retryable, code, status }: MusterError, wasAccepted: boolean): boolean {
  return retryable || code === 'NO_SPACE' || (wasAccepted && (status === 401 || status === 403));
}

/** Yields each new holder, retrying through outages, until the client is closed. */
async function* followHolders(manager: LockManager, name: string): AsyncGenerator<Holder | null> {
  const { store, clock, prng, logger } = manager.options;
  let told: Entry<RawValue> | undefined | null = null;
  let hasWarned = false;
  for (let failures = 0; !manager.isClosed; failures++) {
    try {
      const found = await store.holder({ name }, {});
      failures = 0;
      hasWarned = false;
      if (told === null || told?.modRevision !== found?.modRevision) yield toHolder(found);
      told = found;
      await store.untilOther(name, found);
    } catch (thrown) {
      const error = toMusterError(thrown);
      if (manager.isClosed) return;
      if (!isTemporary(error, told !== null)) throw error;
      if (!error.retryable && !hasWarned) logger.warn(`Muster: getHolder ${name}: retrying: ${error}`);
      hasWarned ||= !error.retryable;
      await sleep(clock, backoffDelayMs(QUEUE_BACKOFF, failures, prng));
    }
  }
}

function toHolder(found: Entry<RawValue> | undefined): Holder | null {
  if (!found) return null;
  const { value, createRevision: fence, leaseId } = found;
  return { value: toText(value), fence, leaseId };
}

function checkPlaces(name: string, places: number): void {
  if (Number.isInteger(places) && places >= 1 && places <= PLACES_MAX) return;
  const text = `semaphore ${name}: expected places from 1 to ${PLACES_MAX}, got ${places}`;
  throw new MusterError('BAD_REQUEST', text);
}
