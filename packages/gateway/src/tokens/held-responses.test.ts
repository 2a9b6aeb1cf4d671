import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Prng } from '@muster/base';
import type { WatchResponse } from '@muster/kv';
import { HeldResponses } from './held-responses.ts';

const eventAt = (modRevision: number) =>
  ({ type: 'events', batch: { events: [{ kv: { modRevision } }] } }) as unknown as WatchResponse;

test('each event arrives once and in order, after a look that began later, however the sink pushes back', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const prng = new Prng(seed);
    const looks: (() => void)[] = [];
    const got: number[] = [];
    let [sent, checked, isPaused, isFull] = [0, 0, false, false];
    const held = new HeldResponses(
      (response) => {
        assert.ok(response.type === 'events' && !isFull);
        const revision = response.batch.events[0]?.kv.modRevision as number;
        assert.ok(revision <= checked);
        const answer = ([true, true, true, false, 'later'] as const)[prng.int(0, 4)] ?? true;
        if (answer !== 'later') got.push(revision);
        isFull = answer !== true;
        return answer;
      },
      () => {
        const began = sent;
        return new Promise((resolve) => looks.push(() => resolve(void (checked = began))));
      },
      () => (isPaused = false),
    );
    for (let step = 0; got.length < 300; step++) {
      assert.ok(step < 20_000, `seed ${seed} is stuck`);
      for (let i = prng.int(0, 40); i > 0 && !isPaused && sent < 300; i--)
        isPaused = !held.take(eventAt(++sent));
      assert.ok(sent - got.length <= 64);
      assert.equal(held.firstRevision, sent > got.length ? got.length + 1 : undefined);
      if (prng.int(0, 2) === 0) looks.shift()?.();
      if (isFull && prng.int(0, 1) === 0) {
        isFull = false;
        held.resume();
      }
      await turn();
    }
    assert.deepEqual(
      got,
      Array.from({ length: 300 }, (_, i) => i + 1),
    );
  }
});
