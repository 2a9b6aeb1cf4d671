/** Decides when calls leave their cluster, and when they return. */
import { isServing, PRIORITIES, type Priority } from '@muster/services';
import type { Target } from './target.ts';

/** After a request has tried this many remote instances, the link to them may be cut, so even local instances that are not serving come first. */
export const REMOTE_TRIES = 2;
/** Recovery calls are `pauseMs` apart. One can fail unless the instance's port was closed, so such calls are also `calls` calls apart. */
const RECOVERY = { pauseMs: 2_000, calls: 20 } as const;

const CALLABLE = PRIORITIES.filter((priority) => priority !== 'unconfirmed');
const REMOTE = CALLABLE.filter((priority) => priority.startsWith('remote'));
const LOCAL_FIRST = [...CALLABLE.filter((priority) => !REMOTE.includes(priority)), ...REMOTE];

/** Returns the levels that may take the calls of an instance that is down. */
export const listStandIns = (isRemote: boolean): readonly Priority[] =>
  isRemote ? CALLABLE : ['serving', 'remote', 'suspect'];

/** Returns the levels in the order in which a retry takes them. */
export function orderForRetry(
  tried: readonly Target[],
  onlyRemote: boolean | undefined,
): readonly Priority[] {
  if (onlyRemote) return REMOTE;
  return tried.filter(({ isRemote }) => isRemote).length < REMOTE_TRIES ? CALLABLE : LOCAL_FIRST;
}

/** As in a half-open circuit breaker, single recovery calls find out sooner that all calls can return to a cluster or a version. */
export class RecoveryCalls {
  #calls = 0;
  #nextMs = 0;

  /** Counts a call that has failed over, and returns whether it is to try the ejected instance instead. */
  admit({ instance, detector }: Target, nowMs: number): boolean {
    this.#calls++;
    const isAffordable = this.#calls > RECOVERY.calls || detector.lastFailure === 'refused';
    if (!isAffordable || nowMs < this.#nextMs || !isServing(instance)) return false;

    this.#calls = 0;
    this.#nextMs = nowMs + RECOVERY.pauseMs;
    return true;
  }
}
