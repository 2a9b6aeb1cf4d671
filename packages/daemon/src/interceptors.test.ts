import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EtcdApi } from '../../kv/src/index.ts';
import { chainInterceptors } from './interceptors.ts';

const REQUEST = { key: new Uint8Array(1) };

function stack() {
  const passed: string[] = [];
  const store = { authEnabled: false, put() {}, range: () => passed.push('store') };
  const noting = (name: string) => ({
    name,
    wrap: (inner: EtcdApi): Partial<EtcdApi> => ({
      range(request) {
        passed.push(name);
        return inner.range(request);
      },
    }),
  });
  const interceptors = [noting('outer'), { name: 'absent', wrap: () => undefined }, noting('inner')];
  return { passed, store, enterAt: chainInterceptors(store as unknown as EtcdApi, interceptors) };
}

test('a call passes the interceptors in the order of the list, from the one at which it enters', () => {
  const { passed, enterAt } = stack();

  enterAt.outer?.range(REQUEST);
  assert.deepEqual(passed.splice(0), ['outer', 'inner', 'store']);

  enterAt.absent?.range(REQUEST);
  assert.deepEqual(passed, ['inner', 'store']);
});

test("what no interceptor replaces is the store's own, and stays current", () => {
  const { store, enterAt } = stack();
  assert.equal(enterAt.outer?.put, store.put);

  store.authEnabled = true;
  assert.equal(Reflect.get(enterAt.outer ?? {}, 'authEnabled'), true);
});
