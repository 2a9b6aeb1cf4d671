import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { KnownInstance } from '@muster/services';
import { Balancer } from '../pick/balancer.ts';
import { Target } from '../pick/target.ts';
import { Operation } from '../route/operation.ts';
import { Attempt } from './attempt.ts';
import { Connections } from './connections.ts';
import { ConnectionDrains } from './drains.ts';

function isLeftOutAfter(code: string, name = 'Error'): boolean {
  const clock = new ManualClock();
  const target = new Target({ service: 'orders', id: 'a', url: 'http://a' } as KnownInstance);
  const balancer = new Balancer({ clock: clock, prng: new Prng(1) });
  const owner = {
    scheme: 'http' as const,
    kind: { operation: new Operation('GET /'), path: '/' },
    isRandom: false,
    getHeader: () => undefined,
    span: undefined,
    decoding: undefined,
    hasBodyFailed: false,
    isBodyWhole: true,
    connected: () => true,
    declines: () => false,
    tryNext: () => false,
    settled() {},
    answered() {},
  };
  new Attempt(
    { clock, drains: new ConnectionDrains(clock), record: balancer.record.bind(balancer), recordHead() {} },
    target,
    new Connections(target.instance, {}),
    owner,
    0,
  ).failed({ code, name }, false, false);
  return target.isEjected(clock.nowMs());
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
