/** A short run with a fixed seed. The stress tier has the long one. */
import { test } from 'node:test';
import { schemathesis, skipSchemathesis as skip } from '../support/schemathesis.ts';

const FLAGS = ['--seed=1', '--phases=fuzzing'];

test('schemathesis gets only documented responses without users', { skip }, async (t) => {
  t.diagnostic(await schemathesis('without users', [...FLAGS, '--max-examples=6']));
});

test('schemathesis gets only documented responses as a restricted user', { skip }, async (t) => {
  t.diagnostic(await schemathesis('with a login', [...FLAGS, '--max-examples=2']));
});
