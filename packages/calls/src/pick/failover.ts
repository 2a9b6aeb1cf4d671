/** When calls leave their cluster, and when they return. None of this runs for a service without remote instances. */
import { isServing } from '@muster/contract';
import type { Target } from './outlier-detection.ts';
import { PRIORITIES, type Priority } from './priority-set.ts';

/** After a request has tried this many remote instances, the link is in doubt, and the local last resorts come first. */
export const REMOTE_TRIES = 2;
/** The pause between two trials. Unless the instance's port was closed, a trial may cost a call, and so also waits for `calls` others. */
const TRIAL = { pauseMs: 2_000, calls: 20 } as const;

const REMOTE = PRIORITIES.filter((priority) => priority.startsWith('remote'));
const LOCAL_FIRST = [...PRIORITIES.filter((priority) => !REMOTE.includes(priority)), ...REMOTE];

/** Returns the levels that may take the calls of an instance that is down. */
export const listStandIns = (isRemote: boolean): readonly Priority[] =>
  isRemote ? PRIORITIES : ['serving', 'remote', 'suspect'];

/** Returns the levels in the order in which a retry takes them. */
export function orderForRetry(
  tried: readonly Target[],
  onlyRemote: boolean | undefined,
): readonly Priority[] {
  if (onlyRemote) return REMOTE;
  return tried.filter(({ isRemote }) => isRemote).length < REMOTE_TRIES ? PRIORITIES : LOCAL_FIRST;
}

/** An ejection lasts for up to minutes. As in a half-open circuit breaker, single calls find out sooner that the rest can return. */
export class Trials {
  #calls = 0;
  #nextMs = 0;

  /** Counts a call that has failed over, and returns whether it is to try the ejected instance instead. */
  admit({ instance, lastFailure }: Target, nowMs: number): boolean {
    const isAffordable = ++this.#calls > TRIAL.calls || lastFailure === 'connectionRefused';
    if (!isAffordable || nowMs < this.#nextMs || !isServing(instance)) return false;
    this.#calls = 0;
    this.#nextMs = nowMs + TRIAL.pauseMs;
    return true;
  }
}
