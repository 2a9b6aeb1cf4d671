import { assert } from '../assert.ts';
import { listenToMarks } from '../coverage-marks.ts';

/**
 * The test must reach each of the marks before it ends. `t` is the context that `node:test` hands to it.
 * `test/tools/coverage/marks.test.ts` looks for these calls: every mark has to be expected by some test.
 */
export function expectMarks(t: { after(run: () => void): void }, ...names: readonly string[]): void {
  const missing = new Set(names);
  const stop = listenToMarks((name) => missing.delete(name));
  t.after(() => {
    stop();
    assert(missing.size === 0, () => `marks that were not reached: ${[...missing].join(', ')}`);
  });
}
