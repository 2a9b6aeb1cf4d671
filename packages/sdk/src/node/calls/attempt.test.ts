import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { Balancer } from '../../balancer/balancer.ts';
import { Target } from '../../balancer/outlier-detection.ts';
import type { Instance } from '../../services/service-view.ts';
import { nodeClock } from '../process/node-clock.ts';
import { Attempt } from './attempt.ts';

function isLeftOutAfter(code: string, name = 'Error'): boolean {
  const target = new Target({ service: 'orders', id: 'a' } as Instance);
  const balancer = new Balancer({ clock: nodeClock, prng: new Prng(1) });
  const owner = {
    hasBodyFailed: false,
    isBodyWhole: true,
    connected: () => true,
    tryNext: () => false,
    settled() {},
  };
  new Attempt({ clock: nodeClock, record: balancer.record.bind(balancer) }, target, owner, 0).failed(
    { code, name },
    false,
    false,
  );
  return target.isEjected(nodeClock.nowMs());
}

test('an IPv6 instance is left out by a caller that has no IPv6 address', () => {
  assert.equal(isLeftOutAfter('EADDRNOTAVAIL'), true);
});

test('an instance is not blamed for a caller that has no descriptors', () => {
  assert.equal(isLeftOutAfter('EMFILE'), false);
});

test('an instance whose TLS settings have a wrong type is left out', () => {
  assert.equal(isLeftOutAfter('ERR_INVALID_ARG_TYPE', 'TypeError'), true);
});
