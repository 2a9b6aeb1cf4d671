/** The news of a revoked login travels with the rules, so it can arrive before the deletion of the login's instances. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { instanceIdentity, type KnownInstance } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { ServicePool } from './index.ts';

function setup() {
  const source = createFixedSource('orders', [
    { id: 'a', url: 'http://a:1', loginId: 'leaked' },
    { id: 'b', url: 'http://b:1', loginId: 'safe' },
  ]);
  const pool = new ServicePool('orders', source);
  const revoke = (logins: string[], instances: string[] = []) =>
    pool.setRouting({ routes: [], lanes: [], revoked: { logins, instances } });
  const listPicked = () => [...new Set(Array.from({ length: 200 }, () => pool.pick().id))].sort();
  return { source, pool, revoke, listPicked, leaked: source.all[0] as KnownInstance };
}

test('a listed instance gets no calls once its login is revoked, also if it is written again', () => {
  const { source, revoke, listPicked, leaked } = setup();
  revoke(['leaked']);
  assert.deepEqual(listPicked(), ['b']);

  source.apply({ changed: [{ after: { ...leaked, modRevision: 9 } }] });
  assert.deepEqual(listPicked(), ['b']);
});

test('it is no last resort', () => {
  const { pool, revoke } = setup();
  revoke(['leaked', 'safe']);
  assert.throws(() => pool.pick(), { code: 'NO_INSTANCE' });
});

test('it gets calls again when its login counts again', () => {
  const { pool, revoke, listPicked } = setup();
  revoke(['leaked']);
  pool.setRouting(undefined);
  assert.deepEqual(listPicked(), ['a', 'b']);
});

test('its connections are drained, until it turns out to have a new key', () => {
  const { source, pool, revoke, listPicked, leaked } = setup();
  let isDraining = false;
  pool.drains.follow(instanceIdentity(leaked), () => {
    isDraining = true;
    return () => (isDraining = false);
  });

  revoke(['leaked']);
  assert.equal(isDraining, true);

  source.apply({ changed: [{ after: { ...leaked, loginId: 'new' } }] });
  assert.deepEqual([isDraining, listPicked()], [false, ['a', 'b']]);
});

test('an id that an operator has deregistered gets calls when it is listed again', () => {
  const { revoke, listPicked } = setup();
  revoke([], ['a']);
  assert.deepEqual(listPicked(), ['a', 'b']);
});
