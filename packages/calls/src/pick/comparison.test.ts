import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { KnownInstance } from '@muster/services';
import { Balancer } from './balancer.ts';
import { CONSECUTIVE_FAILURES } from './outlier-detection.ts';
import type { Target } from './target.ts';

/** Returns a balancer with the instances `healthy` and `broken`. */
function createPair() {
  const clock = new ManualClock();
  const balancer = new Balancer({ clock, prng: new Prng(1) });
  for (const id of ['healthy', 'broken'])
    balancer.set({ service: 's', id, url: `http://${id}`, status: 'up', weight: 1 } as KnownInstance);
  const healthy = balancer.get('s/healthy') as Target;
  const broken = balancer.get('s/broken') as Target;

  /** Makes a call that only `healthy` answers, and returns whether it has failed. */
  const call = (): boolean => {
    clock.advance(10);
    const target = balancer.choose() as Target;
    const status = target === healthy ? '200' : '500';
    balancer.record(target, { status, sinceMs: clock.nowMs(), latencyMs: 40 });
    return target === broken;
  };
  return { clock, balancer, healthy, broken, call };
}

test('calls return to an ejected instance that has recovered when the only other one breaks', () => {
  const { clock, balancer, healthy, call } = createPair();
  balancer.record(healthy, { status: 'refused', sinceMs: clock.nowMs() });

  const failures = Array.from({ length: 200 }, call).filter(Boolean).length;
  assert.ok(failures <= 20, `${failures} calls failed`);
});

test('timeouts of earlier requests do not keep calls from the only healthy instance', () => {
  const { clock, balancer, healthy, broken, call } = createPair();
  const sentMs = clock.nowMs();
  // The broken instance has been much quicker, so it gets the calls unless it looks clearly worse.
  for (let i = 0; i < 10; i++) {
    balancer.record(healthy, { status: '200', sinceMs: sentMs, latencyMs: 40 });
    balancer.record(broken, { status: '200', sinceMs: sentMs, latencyMs: 1 });
  }
  clock.advance(2_500);

  let failures = 0;
  for (let i = 0; i < 200; i++) {
    if (i % 3 === 0) balancer.record(healthy, { status: 'timeout', sinceMs: sentMs });
    if (call()) failures++;
  }
  assert.ok(failures <= 20, `${failures} calls failed`);
});

test('load probes have no other instance to which they could move a comparison', () => {
  const { clock, balancer, broken } = createPair();
  balancer.set({ ...broken.instance, id: 'spare', url: 'http://spare' });
  for (let i = 0; i <= CONSECUTIVE_FAILURES; i++) balancer.record(broken, { status: '500', sinceMs: 0 });
  // The errors fade, so that the broken instance is drawn again.
  clock.advance(60_000);

  for (let i = 0; i < 100 && broken.detector.needsComparison; i++) balancer.choose();
  assert.equal(balancer.last?.why(), 'a comparison with broken, which keeps failing');
  assert.equal(balancer.last?.candidates, undefined);
});

test('a failing instance is not compared with a stalled one, although that has had no failure yet', () => {
  const { clock, balancer, healthy, broken } = createPair();
  balancer.set({ ...broken.instance, id: 'hung', url: 'http://hung' });
  const hung = balancer.get('s/hung') as Target;
  balancer.record(healthy, { status: '500', sinceMs: 0 });
  clock.advance(1);
  for (let i = 0; i <= CONSECUTIVE_FAILURES; i++) balancer.record(broken, { status: '500', sinceMs: 1 });
  clock.advance(60_000);

  for (let i = 0; i < 3; i++) {
    clock.advance(200);
    hung.requestStarted(clock.nowMs());
  }

  for (let i = 0; i < 100 && broken.detector.needsComparison; i++) balancer.choose();
  assert.equal(balancer.last?.why(), 'a comparison with broken, which keeps failing');
  assert.equal(balancer.last?.target.instance.id, 'healthy');
});
