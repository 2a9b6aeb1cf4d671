import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { KnownInstance } from '@muster/services';
import { Balancer } from './balancer.ts';
import type { Target } from './target.ts';

function setup() {
  const clock = new ManualClock();
  const balancer = new Balancer({ clock, prng: new Prng(1) });
  for (const id of 'abc')
    balancer.set({
      service: 's',
      id,
      url: `http://${id}`,
      status: 'up',
      health: 'passing',
      weight: 1,
    } as KnownInstance);
  const odd = balancer.choose() as Target;
  /** Calls for some seconds, in which one instance answers as given. Returns what is reported of that instance. */
  const run = (seconds: number, tookMs: number, status = '200') => {
    for (const endMs = clock.nowMs() + 1000 * seconds; clock.nowMs() < endMs; clock.advance(50)) {
      const target = balancer.choose() as Target;
      const sinceMs = clock.nowMs();
      target.requestStarted(sinceMs);
      clock.advance(target === odd ? tookMs : 5);
      target.requestEnded(sinceMs, true);
      balancer.record(target, {
        status: target === odd ? status : '200',
        sinceMs,
        latencyMs: clock.nowMs() - sinceMs,
      });
    }
    return balancer.explainAvoidance(odd);
  };
  return { clock, run };
}

test('an instance that turns slow is reported with its real latency, until it recovers', () => {
  const { run } = setup();
  const slow = 'called less because it takes 900 ms';
  assert.deepEqual([run(10, 5), run(10, 900), run(600, 900), run(60, 5)], [undefined, slow, slow, undefined]);
});

test('a client that has stopped calling an instance does not report its ejection for ever', () => {
  const { clock, run } = setup();
  assert.match(String(run(5, 1, 'refused')), /^ejected/);
  clock.advance(200_000);
  assert.equal(run(0, 0), undefined);
});
