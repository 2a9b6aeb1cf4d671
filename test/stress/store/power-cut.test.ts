import assert from 'node:assert/strict';
import { test } from 'node:test';
import { debianProgram } from '../../support/debian.ts';
import { SEED } from '../../support/stress.ts';
import { cutPower, type PowerCutOptions } from '../../tools/power-cut/run.ts';

const skip = debianProgram('strace') === undefined;
/** What clients do and which states are chosen; the order of system calls is the machine's. */
const seed = String(SEED);
const SHORT = { states: 160, steps: 24, extent: 'restart' } as const;

async function founder(options: Partial<PowerCutOptions>) {
  const [report] = await cutPower({ ...SHORT, seed, ...options });
  assert.ok(report);
  return report;
}

/** The machine decides the order of the system calls, so one short life may lack the moment at which a bug shows. */
async function faultSeen(planted: string) {
  for (let life = 0; life < 6; life++) {
    const { found } = await founder({
      steps: 8,
      states: 80,
      extent: 'start',
      seed: `${seed} ${life}`,
      planted,
    });
    if (found[0]) return found[0].fault;
  }
  return undefined;
}

test(`whatever a power cut leaves of a member has all that was acknowledged, and nothing torn (SEED=${seed})`, {
  skip,
}, async () => {
  const { found, opened, claims, moments } = await founder({});
  const text = found.map(
    (each) => `${each.text} (${each.choice}): npm run power-cut -- --replay ${each.path}`,
  );
  assert.deepEqual(found, [], text.join('\n'));
  assert.ok(opened >= SHORT.states / 2 && claims.revision > SHORT.steps, `${opened} states`);
  for (const moment of [
    'log',
    'LMDB',
    'log and LMDB',
    'first start',
    'restart after a kill',
    'segment change',
  ] as const)
    assert.ok(moments.has(moment), `none at: ${moment}`);
});

test(`a log that acknowledges before it has written, and a store that flushes in no order, are seen (SEED=${seed})`, {
  skip,
}, async () => {
  const [early, unordered] = await Promise.all([
    faultSeen('log-acknowledges-long-before-the-write'),
    faultSeen('store-without-order-of-flushes'),
  ]);
  assert.equal(early, 'lost');
  assert.notEqual(unordered, undefined);
});
