/** Ten minutes of schemathesis in all of its phases, with a new seed. */
import { test } from 'node:test';
import { schemathesis, skipSchemathesis as skip } from '../../support/schemathesis.ts';
import { SEED } from '../../support/stress.ts';

for (const [caller, seconds] of [
  ['without users', 390],
  ['with a login', 180],
  ['without a login', 30],
] as const) {
  test(`schemathesis gets only documented responses for ${seconds} s ${caller}`, { skip }, async (t) => {
    t.diagnostic(await schemathesis(caller, [`--seed=${SEED}`, `--max-time=${seconds}`]));
  });
}
