import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ChangeProgress } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import { choosePauseMs } from './pauses.ts';
import { advanceTiming, listWaits, type Timing } from './waits.ts';

const PROMOTED: ChangeProgress = {
  state: 'promoted',
  plan: { steps: [], every: 0 },
  changedAtMs: 0,
  step: 0,
  trial: [],
};

/** Returns the pause after each round, given its time and the number of the 5,000 readers that have not confirmed by then. */
function listPauses(rounds: readonly (readonly [nowMs: number, silent: number])[]): number[] {
  let before: Timing | undefined;
  return rounds.map(([nowMs, silent]) => {
    const readers = Array.from(
      { length: 5000 },
      (_, at) =>
        ({ id: `r${at}`, presence: 'connected', current: at < silent ? 'pending' : 'taken' }) as ReaderFacts,
    );
    const readerList = { readers, unknown: [], isReconnecting: false };
    const waits = listWaits(PROMOTED, readerList);
    const timing = advanceTiming(before, PROMOTED, waits, nowMs);
    const pauseMs = choosePauseMs({ progress: PROMOTED, readerList, waits, timing }, before);
    before = timing;
    return pauseMs;
  });
}

test('a pause ends when the last answers are due, and grows again while a reader stays silent', () => {
  const rounds = [
    [0, 5000],
    [150, 2200],
    [300, 200],
    [315, 1],
    [330, 1],
    [900, 1],
  ] as const;
  assert.deepEqual(listPauses(rounds), [50, 50, 15, 3, 110, 250]);
});
