import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { Problem } from '@muster/contract';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

const AT = '/v1/services/orders/instances/a';
const OWN = { url: 'http://a:1', leaseId: 'a1' };

/** Registers an instance, raises the alarm, and sends `change`. */
async function changeWhenFull(path: string, change: RequestInit, own: object = OWN) {
  const warnings: string[] = [];
  const log = { debug() {}, info() {}, warn: (_: unknown, text: string) => void warnings.push(text) };
  const { api, ask } = testV1({ clock: new ManualClock(), deps: { log } });
  assert.equal((await ask(AT, putJson(own))).status, 201);
  api.machine.apply({ type: 'alarm', action: 'activate', memberId: 1n, alarm: 'nospace' });
  const problem = await json<Problem>(ask(path, change));
  assert.equal(problem.code, 'NO_SPACE');
  assert.match(problem.detail ?? '', /compact.*musterd ctl alarm disarm/);
  return { removed: problem.removed, status: (await ask(AT)).status, warnings: warnings.length };
}

test('under NOSPACE, an instance that asks for no more calls is removed instead of staying up', async () => {
  const gone = { removed: true, status: 404, warnings: 1 };
  const parts = [{ health: 'critical' }, { status: 'draining' }, { weight: 0 }, { status: 'down', ttl: 99 }];
  for (const part of parts) assert.deepEqual(await changeWhenFull(AT, putJson({ ...OWN, ...part })), gone);
  assert.deepEqual(await changeWhenFull(`${AT}/heartbeat`, putJson({ health: 'critical' }, 'POST')), gone);
});

test('under NOSPACE, other changes and other processes remove nothing', async () => {
  const stays = { removed: undefined, status: 200, warnings: 0 };
  for (const part of [{ health: 'warning' }, { weight: 2 }, { status: 'starting', leaseId: 'b2' }])
    assert.deepEqual(await changeWhenFull(AT, putJson({ ...OWN, ...part })), stays);
  const starting = { ...OWN, status: 'starting' };
  const uncalled = await changeWhenFull(AT, putJson({ ...starting, health: 'critical' }), starting);
  assert.equal(uncalled.status, 200);
});
