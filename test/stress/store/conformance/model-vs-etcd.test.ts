import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { inspect } from 'node:util';
import { ManualClock } from '@muster/base/testing';
import type { TxnRequest } from '@muster/kv';
import { JsonApi } from '../../../suites/conformance/targets/json-api.ts';
import { EtcdModel } from '../../../suites/model/etcd-model.ts';
import { type Step, step } from '../../../suites/model/random-ops.ts';
import { callOf, outcome } from '../../../suites/model/steps.ts';
import { debianProgram } from '../../../support/debian.ts';
import { startEtcd } from '../../../support/etcd.ts';
import { fc } from '../../../support/fast-check.ts';

/**
 * The model itself against the real etcd: random calls (no watches, whose timing differs), equal answers and errors.
 * A failure prints its seed and path; MODEL_SEED and MODEL_PATH replay it, MODEL_RUNS asks for more.
 */
const RUNS = Number(process.env.MODEL_RUNS ?? 10);

const program = debianProgram('etcd');

/**
 * Without space etcd 3.4 lets a txn pass whose puts are all in nested txns, because it sums up only the direct ones;
 * the model refuses it, as the rule is written. So that alarm is left to the conformance suite.
 */
type Call = Exclude<Step, { type: 'watch' | 'restart' | 'space' }>;
const LEFT_OUT: readonly Step['type'][] = ['watch', 'restart', 'space'];
const call = step.filter((each): each is Call => !LEFT_OUT.includes(each.type));

/**
 * etcd 3.4 checks less of a txn beforehand than it can fail in, and then ends itself with this. What it would have
 * answered is not known: the run ends there.
 */
const OWN_PANIC = 'panic: unexpected error during txn';
let compared = 0;
let panics = 0;

const deletesToTheEnd = ({ success, failure }: TxnRequest): boolean =>
  [...success, ...failure].some((op) =>
    op.type === 'txn'
      ? deletesToTheEnd(op.txn)
      : op.type === 'deleteRange' && op.deleteRange.rangeEnd?.[0] === 0,
  );

/** etcd's check overlooks that a put keeps part of a key that the txn has deleted, so it can report a later put's lease instead. */
function isOtherFault(call: Call, expected: unknown, answer: unknown): boolean {
  const errorOf = (result: unknown) => (result as { error?: string }).error;
  if (call.type !== 'txn' || !deletesToTheEnd(call.op)) return false;
  return (
    errorOf(expected) === 'etcdserver: key not found' &&
    errorOf(answer) === 'etcdserver: requested lease not found'
  );
}

async function compareRun(calls: readonly Call[]): Promise<void> {
  const etcd = await startEtcd(program as string);
  const real = new JsonApi({ url: etcd.url, watchOver: 'http' });
  const model = new EtcdModel(new ManualClock());
  try {
    for (const next of calls) {
      const made = callOf(next, model.revision);
      const expected = await outcome(made(model));
      let answer: Awaited<ReturnType<typeof outcome>>;
      try {
        answer = await outcome(made(real));
      } catch (error) {
        await Promise.race([etcd.child.exited, setTimeout(2_000)]);
        if (next.type !== 'txn' || !etcd.child.output.includes(OWN_PANIC)) throw error;
        panics++;
        return;
      }
      if (isOtherFault(next, expected, answer)) continue;
      assert.deepEqual(
        answer,
        expected,
        `the answers to ${inspect(next, { depth: null })} differ:\n${inspect({ answer, expected }, { depth: null })}`,
      );
      compared++;
    }
  } finally {
    await real.close();
    await etcd.stop();
  }
}

const skip = program === undefined ? 'the etcd-server package of Debian is missing' : false;

test('the model answers and fails as the real etcd does', { skip }, async (t) => {
  const replay = {
    ...(process.env.MODEL_SEED && { seed: Number(process.env.MODEL_SEED) }),
    ...(process.env.MODEL_PATH && { path: process.env.MODEL_PATH }),
  };
  await fc.assert(fc.property(fc.array(call, { minLength: 150, maxLength: 200, size: 'max' }), compareRun), {
    numRuns: RUNS,
    ...replay,
    plugins: [fc.interruptAfterTimeLimit(60_000)],
  });
  t.diagnostic(`${compared} calls compared, ${panics} runs ended by a panic of etcd`);
  assert.ok(compared > RUNS * 50 || replay.seed !== undefined, `only ${compared} calls were compared`);
});
