import { DEADLINES } from '../core/deadlines.ts';
import type { ServedCalls } from '../core/host.ts';
import { addServed, NOTHING_SERVED } from './served-calls.ts';

/** Enough for the scrapes of `pastMs` at the pace of a trial. */
const WINDOWS_MAX = 128;

type Window = {
  /** When the window has ended. */
  readonly atMs: number;
  /** The texts of the values that the program had. */
  readonly values: string;
  readonly served: ServedCalls;
};

/** The latest answers of a replica outside a trial, with which a lone instance is compared. An instance passes it on to its successor. */
export class Past {
  #windows: readonly Window[] = [];
  /** The `since` of the trial that has last got it. */
  #takenFor: number | undefined;

  get isEmpty(): boolean {
    return this.#windows.length === 0;
  }

  /** Only a later window with calls ends an earlier one, so a program that is slow to start, or seldom called, still has a past. */
  add(window: Window): void {
    if (window.served.size === 0) return;
    const isAlike = ({ atMs, values }: Window): boolean =>
      values === window.values && atMs > window.atMs - DEADLINES.evidence.pastMs;
    this.#windows = [...this.#windows.filter(isAlike), window].slice(-WINDOWS_MAX);
  }

  /** Returns the answers once for each trial. */
  take(since: number): ServedCalls {
    if (since === this.#takenFor) return NOTHING_SERVED;
    this.#takenFor = since;
    return this.#windows.map(({ served }) => served).reduce(addServed, NOTHING_SERVED);
  }
}
