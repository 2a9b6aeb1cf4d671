/** However long an instance has failed, it gets a call within 30 s of its recovery. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { CallStatus } from '@muster/contract';
import type { KnownInstance } from '@muster/services';
import { Balancer } from './balancer.ts';
import type { Target } from './target.ts';

const CALL_EVERY_MS = 100;
const TIMEOUT_MS = 2_000;

const createInstance = (id: string, status: KnownInstance['status'] = 'up'): KnownInstance => ({
  ...{ service: 'orders', id, url: `http://${id}/`, status, health: 'unknown', weight: 1 },
  ...{ tags: [], metadata: {}, createRevision: 1, modRevision: 1 },
});

/** A steady caller of three instances, of which `a` fails in the given way until it is mended. A call that meets `silence` never ends. */
function setup(failure: CallStatus | 'silence', seed: number) {
  const clock = new ManualClock();
  const balancer = new Balancer({ clock, prng: new Prng(seed) });
  for (const id of ['a', 'b', 'c']) balancer.set(createInstance(id));
  let isMended = true;

  const call = (): string => {
    const target = balancer.choose() as Target;
    const sinceMs = clock.nowMs();
    const status = target.instance.id === 'a' && !isMended ? failure : '200';
    target.requestStarted(sinceMs);
    const isAnswered = status !== 'timeout' && status !== 'cancelled';
    if (status !== 'silence')
      clock.schedule(isAnswered ? 5 : TIMEOUT_MS, () => {
        target.requestEnded(sinceMs, isAnswered);
        balancer.record(target, { status, sinceMs });
      });
    clock.advance(CALL_EVERY_MS);
    return target.instance.id;
  };
  for (let i = 0; i < 50; i++) call();
  isMended = false;

  return {
    balancer,
    callFor(ms: number): void {
      for (let i = 0; i < ms / CALL_EVERY_MS; i++) call();
    },
    /** Returns the time until the next call to `a`. */
    mend(): number {
      isMended = true;
      const sinceMs = clock.nowMs();
      while (call() !== 'a' && clock.nowMs() - sinceMs < 600_000);
      return clock.nowMs() - sinceMs;
    },
  };
}

for (const failure of ['timeout', 'cancelled', 'silence', 'refused', '500'] as const) {
  test(`an instance is called within 30 s of the end of minutes of ${failure}`, () => {
    for (let seconds = 120; seconds < 400; seconds += 13) {
      const { callFor, mend } = setup(failure, seconds);
      callFor(seconds * 1000);
      const tookMs = mend();
      assert.ok(tookMs <= 30_000, `${tookMs} ms after ${seconds} s`);
    }
  });
}

for (const status of ['draining', 'maintenance'] as const) {
  test(`an instance that is resumed from ${status} is called at once, although it was ejected`, () => {
    const { balancer, callFor, mend } = setup('refused', 1);
    callFor(240_000);
    balancer.set(createInstance('a', status));
    callFor(1_000);
    balancer.set(createInstance('a'));
    assert.ok(mend() <= 2_000);
  });
}
