import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Prng, toSpan, utf8, utf8Text } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { ServerSession } from '../election/session.ts';
import { listKeys, Reflector } from './reflector.ts';

/** Starts a reflector of `p/` on a store that holds `p/a` at revision 2. `steps` records each call of a hook. */
async function start(t: TestContext) {
  const clock = new ManualClock();
  const api = new StoreApi(clock);
  const steps: string[] = [];
  const warn = (_: object, message: string) => void steps.push(`warn ${message}`);
  const log = { debug() {}, info() {}, warn };
  const session = new ServerSession({ api, clock, prng: new Prng(1), log }, undefined, 'log in');
  /** A list or a batch does not finish before the promise that is set here. */
  const held: { list?: Promise<void>; apply?: Promise<void> } = {};
  const span = toSpan('p/');
  const reflector = new Reflector(session, {
    request: span,
    async list(previous) {
      const listed = await listKeys(session, { span });
      const keys = listed.kvs.map(({ key }) => utf8Text(key));
      steps.push(`list ${keys}${previous ? ` after ${previous.revision}` : ''}`);
      await held.list;
      return listed;
    },
    apply({ events }) {
      steps.push(`apply ${events.map(({ kv }) => utf8Text(kv.key))}`);
      return held.apply;
    },
    onEnd: (error) => steps.push(`end ${error?.code ?? 'without error'}`),
  });
  const put = (key: string) => api.put({ key: utf8(key), value: utf8('') });
  /** Advances the clock, lets all work finish that needs no further time, and returns the new steps. */
  const advance = async (ms = 0) => {
    clock.advance(ms);
    do await setImmediate();
    while (clock.runDeferred() > 0);
    return steps.splice(0);
  };
  await put('p/a');
  const closed = new AbortController();
  t.after(() => closed.abort());
  void reflector.run('cannot follow', closed.signal).then(() => steps.push('stopped'));
  assert.deepEqual(await advance(), ['list p/a']);
  return { api, reflector, held, closed, put, advance };
}

test('a change during a list is applied, and the revision advances with other keys too', async (t) => {
  const { reflector, held, put, advance } = await start(t);
  const listed = Promise.withResolvers<void>();
  held.list = listed.promise;
  reflector.restart();
  assert.deepEqual(await advance(), ['end without error', 'list p/a after 2']);
  await put('p/b');
  listed.resolve();
  assert.deepEqual(await advance(), ['apply p/b']);
  await put('other');
  assert.deepEqual([await advance(), reflector.revision], [[], 4]);
});

test('a batch that is being applied holds back the revision and later batches', async (t) => {
  const { reflector, held, put, advance } = await start(t);
  const applied = Promise.withResolvers<void>();
  held.apply = applied.promise;
  await put('p/b');
  assert.deepEqual(await advance(), ['apply p/b']);
  await put('p/c');
  assert.deepEqual([await advance(), reflector.revision], [[], 2]);
  applied.resolve();
  assert.deepEqual([await advance(), reflector.revision], [['apply p/c'], 4]);
});

test('after a compaction the reflector lists again at once, with no position to resume from', async (t) => {
  const { api, reflector, held, put, advance } = await start(t);
  const applied = Promise.withResolvers<void>();
  held.apply = applied.promise;
  await put('p/b');
  assert.deepEqual(await advance(), ['apply p/b']);
  for (const key of ['p/c', 'p/d']) await put(key);
  await api.compact({ revision: 5 });
  applied.resolve();
  assert.deepEqual([await advance(), reflector.revision], [['end COMPACTED', 'list p/a,p/b,p/c,p/d'], 5]);
});

test("in a new epoch the reflector applies none of the watch's changes, and lists again at once", async (t) => {
  const { api, put, advance } = await start(t);
  api.clusterId++;
  await put('p/b');
  assert.deepEqual(await advance(), ['end FOREIGN_EPOCH', 'list p/a,p/b']);
  await put('p/c');
  assert.deepEqual(await advance(), ['apply p/c']);
});

test('a batch that fails does not count as applied', async (t) => {
  const { held, put, advance } = await start(t);
  const applied = Promise.withResolvers<void>();
  held.apply = applied.promise;
  await put('p/b');
  assert.deepEqual(await advance(), ['apply p/b']);
  applied.reject(new KvError('DEADLINE'));
  assert.deepEqual(await advance(), ['end DEADLINE']);
  assert.deepEqual(await advance(1000), ['list p/a,p/b after 2']);
});

test('a failure is retried after 1 s, and a lasting refusal is logged and retried after 5 s', async (t) => {
  const { api, reflector, advance } = await start(t);
  api.failure = new KvError('PERMISSION_DENIED');
  reflector.restart();
  assert.deepEqual(await advance(), ['end without error', 'end PERMISSION_DENIED']);
  assert.deepEqual(await advance(999), []);
  assert.deepEqual(await advance(1), ['end PERMISSION_DENIED']);
  assert.deepEqual(await advance(1000), ['end PERMISSION_DENIED', 'warn cannot follow: log in']);
  api.failure = undefined;
  assert.deepEqual(await advance(4999), []);
  assert.deepEqual(await advance(1), ['list p/a after 2']);
});

test('a reflector that is closed during a list opens no watch', async (t) => {
  const { api, reflector, held, closed, advance } = await start(t);
  const watch = t.mock.method(api, 'watch');
  const listed = Promise.withResolvers<void>();
  held.list = listed.promise;
  reflector.restart();
  assert.deepEqual(await advance(), ['end without error', 'list p/a after 2']);
  closed.abort();
  listed.resolve();
  assert.deepEqual([await advance(), watch.mock.callCount()], [['end without error', 'stopped'], 0]);
});
