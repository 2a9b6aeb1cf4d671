import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ConfigSubscriptions } from './config-subscriptions.ts';
import type { SubscriptionAdmission } from './subscription-admission.ts';
import type { SessionHooks } from './ws-subscription.ts';

/** A reader replaces its subscription `old` by `new`, which begins only after `act`. Resolves with the departures of `old`. */
async function replace(act: (subscriptions: ConfigSubscriptions) => void): Promise<string[]> {
  const departures: string[] = [];
  const begun = Promise.withResolvers<void>();
  const followers = [
    { isListed: true, start: async () => {}, close: (departure: string) => departures.push(departure) },
    { isListed: false, start: () => begun.promise, close() {} },
  ];
  const context = {
    limits: { configsPerSocket: 2 },
    configs: { following: { follow: () => followers.shift() } },
  };
  const hooks = { context, clientId: { connection: {} }, send() {} } as unknown as SessionHooks;
  const admission = { run: (_, begin) => begin() } as SubscriptionAdmission;
  const subscriptions = new ConfigSubscriptions(hooks, admission, false);

  const selection = { names: ['orders'], reader: { id: 'reader' } };
  subscriptions.subscribe('old', selection);
  await setImmediate();
  subscriptions.subscribe('new', selection);
  subscriptions.unsubscribe('old');
  act(subscriptions);
  await setImmediate();
  assert.deepEqual(departures, []);

  begun.resolve();
  await setImmediate();
  return departures;
}

test('a replaced subscription stays until its successor has begun', async () => {
  assert.deepEqual(await replace(() => {}), ['left']);
});

test('a reader whose socket breaks meanwhile is lost', async () => {
  assert.deepEqual(await replace((subscriptions) => subscriptions.close('lost')), ['lost']);
});

test('a reader that has ended the successor too has left, however its socket ends', async () => {
  const departures = await replace((subscriptions) => {
    subscriptions.unsubscribe('new');
    subscriptions.close('lost');
  });
  assert.deepEqual(departures, ['left']);
});
