import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Shares } from './shares.ts';

test('whoever takes all that he can get leaves a tenth to others', () => {
  const shares = new Shares(100);
  const takeAll = (address?: string): number => {
    let taken = 0;
    for (; shares.hasRoom(address); taken++) shares.take(address);
    return taken;
  };
  assert.equal(takeAll('2001:db8::1'), 90);
  assert.equal(shares.hasRoom('2001:db8::2'), false, 'the same network');
  assert.equal(takeAll('10.0.0.1'), 10);
  assert.equal(takeAll(), 0);
  for (let i = 0; i < 90; i++) shares.leave('2001:db8::1');
  assert.equal(takeAll(), 80);
});

test('a few addresses cannot take all slots together', () => {
  const shares = new Shares(10_000);
  const taken = Array.from({ length: 20 }, (_, i) => {
    let count = 0;
    for (; shares.hasRoom(`10.0.0.${i}`); count++) shares.take(`10.0.0.${i}`);
    return count;
  });
  assert.deepEqual(taken.slice(0, 3), [9000, 250, 188]);
  assert.equal(shares.hasRoom('10.0.1.1'), true);
});
