import assert from 'node:assert/strict';
import { slowness } from './machine-speed.ts';

const ROUNDS = 4;

/**
 * Runs `once`, which returns milliseconds, `count` times and requires a median below `limitMs`, scaled by the machine's
 * slowness. Other load can only add time, so a slow round is repeated a few times. Returns the times of the last round.
 */
export async function assertMedianBelow(
  limitMs: number,
  count: number,
  once: (number: number) => Promise<number>,
): Promise<readonly number[]> {
  const rounds: string[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const times: number[] = [];
    for (let i = 0; i < count; i++) times.push(await once(round * count + i));
    rounds.push(times.map((ms) => ms.toFixed(0)).join(' '));
    times.sort((a, b) => a - b);
    const median = times[Math.floor(count / 2)] as number;
    if (median < limitMs) return times;
    const factor = slowness();
    if (median < limitMs * factor) return times;
    rounds.push(`(machine: ${factor.toFixed(1)} x)`);
  }
  assert.fail(`the median stayed at ${limitMs} ms or more: ${rounds.join(' | ')}`);
}
