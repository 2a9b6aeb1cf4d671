import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Prng } from '@muster/base';
import { unless } from '@muster/contract';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { Registry } from '../registry.ts';
import { writeLoginIds } from './login-ids.ts';
import { type Registrants, toLoginId } from './revocations.ts';

const INSTANCE = { ns: 'default', service: 'orders', id: 'a' };
const STEP_MS = 50;

/** A registry on virtual time, in which a call's token is the id of its key. */
function setup(t: TestContext) {
  const clock = new StoppedClock();
  const revokedKeys = new Set<string>();
  const registrants: Registrants = {
    covers: ({ token }) => token !== undefined,
    identify: async ({ token = '' }) => ({ user: 'orders', ids: [token] }),
    mayWrite: () => true,
    hasEnded: ({ ids }) => ids.some((id) => revokedKeys.has(id)),
    refresh: async () => {},
  };
  // A layer inherits from the store, whose methods use private fields.
  const store = new Proxy(new StoreApi(clock), { get: (of, name) => Reflect.get(of, name)?.bind(of) });
  const writes = writeLoginIds(store, {
    registrants,
    noteLogin: (...args) => registry.revocations.noteLogin(...args),
  });
  const api: StoreApi = Object.setPrototypeOf(writes, store);

  let hasDroppedLogin = false;
  const warn = (_: unknown, message: string): void => {
    if (message.startsWith('a login has ended')) hasDroppedLogin = true;
  };
  const log = { debug() {}, info() {}, warn };
  const registry: Registry = new Registry({ api, clock, prng: new Prng(1), log, registrants });
  registry.routing.follow(t.signal);
  registry.revocations.run(registrants, () => true, t.signal);
  t.after(() => registry.close());

  return {
    clock,
    registry,
    revokedKeys,
    hasDroppedLogin: () => hasDroppedLogin,
    register: (key: string) => registry.register(INSTANCE, { url: 'http://a', ttl: '1h' }, { token: key }),
    isListed: async () => (await unless('NOT_FOUND', registry.getInstance(INSTANCE, {}))) !== undefined,
    async step() {
      clock.advance(STEP_MS);
      for (let turn = 0; turn < 5; turn++) await nextTurn();
    },
  };
}

// A member's port learns of a revocation within 250 ms, and a gateway within a second.
for (const lagMs of [0, 1000, 3000]) {
  test(`an owner keeps its instance if its server accepts the revoked key for ${lagMs} ms`, async (t) => {
    const { clock, revokedKeys, hasDroppedLogin, register, isListed, step } = setup(t);
    await register('old');
    await step();

    revokedKeys.add('old');
    const revokedAtMs = clock.nowMs();
    while (!hasDroppedLogin()) {
      const elapsedMs = clock.nowMs() - revokedAtMs;
      assert.ok(elapsedMs < 7000, 'callers are told to drop the login');
      if (!(await isListed())) await register(elapsedMs < lagMs ? 'old' : 'new');
      await step();
    }

    assert.equal(await isListed(), true);
  });
}

for (const [count, apartMs] of [
  [2, 1000],
  [5, 2900],
  [40, 100],
  [40, 0],
] as const) {
  test(`callers are told of each of ${count} logins that end ${apartMs} ms apart within 7 s`, async (t) => {
    const { clock, registry, revokedKeys, step } = setup(t);
    const logins = Array.from({ length: count }, (_, i) => ({
      ns: 'default',
      service: `s${i % 7}`,
      id: `${i}`,
    }));
    for (const name of logins)
      await registry.register(name, { url: 'http://a', ttl: '1h' }, { token: name.id });
    await step();

    const startMs = clock.nowMs();
    const isTold = ({ ns, service, id }: (typeof logins)[number]) =>
      registry.routing
        .get({ ns, service })
        ?.revoked?.logins.includes(toLoginId({ user: 'orders', ids: [id] }));
    while (!logins.every(isTold)) {
      for (const [i, login] of logins.entries()) {
        const endedForMs = clock.nowMs() - startMs - i * apartMs;
        if (endedForMs >= 0) revokedKeys.add(login.id);
        if (endedForMs < 6000)
          assert.ok(!isTold(login), `the owner of login ${i} has its time for a new key`);
        if (endedForMs > 7000) assert.ok(isTold(login), `login ${i} has ended ${endedForMs} ms ago`);
      }
      await step();
    }
  });
}
