import { spawnSync } from 'node:child_process';

/** The best time of `PIECE` on the reference machine, where it varied from 200 to 320 ms when idle. */
const REFERENCE_MS = 200;
/** A calibration task that starts Node, compiles and computes, like the things that tests measure. */
const PIECE = `
  let sum = 0;
  for (let i = 0; i < 3e5; i++) sum += JSON.stringify({ i, text: String(i) }).length;
  process.exitCode = sum > 0 ? 0 : 1;`;
const TIMES = 5;

/**
 * Returns how many times slower this machine is right now than the reference machine, and at least 1. Tests scale their
 * time limits by it.
 */
export function slowness(): number {
  const times = Array.from({ length: TIMES }, () => {
    const from = performance.now();
    const { status } = spawnSync(process.execPath, ['-e', PIECE]);
    if (status !== 0) throw new Error(`a process of Node that computes a little ended with ${status}`);
    return performance.now() - from;
  });
  times.sort((a, b) => a - b);
  return Math.max(1, (times[Math.floor(TIMES / 2)] as number) / REFERENCE_MS);
}
