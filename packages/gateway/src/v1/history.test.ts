import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { LIMITS } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import {
  type History,
  type HistoryDiff,
  type Instance,
  type InstanceChange,
  isServing,
  type Problem,
  servicesPrefix,
} from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { decodeInstance, serviceSpan } from '@muster/registry';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

function store() {
  const { api, ask } = testV1();
  const keyOf = (name: string) => utf8(`${servicesPrefix('default')}${name}`);
  return {
    api,
    ask,
    put: async (name: string, fields: object = {}) => {
      const value = utf8(JSON.stringify({ url: 'http://10.0.0.1', ...fields }));
      return (await api.put({ key: keyOf(name), value })).header.revision as number;
    },
    remove: (name: string) => api.deleteRange({ key: keyOf(name) }),
    others: async (count: number) => {
      for (let i = 0; i < count; i++) await api.put({ key: utf8('other'), value: utf8('') });
    },
    history: (query = '') => json<History>(ask(`/v1/history${query}`)),
    diff: (query = '') => json<HistoryDiff>(ask(`/v1/history/diff${query}`)),
  };
}

const revisions = ({ steps }: History) => steps.map(({ revision }) => revision);

function changesBetween(from: readonly Instance[], to: readonly Instance[]): InstanceChange[] {
  const nameOf = ({ service, id }: Instance) => `${service} ${id}`;
  return [...new Set([...from, ...to].map(nameOf))].sort().flatMap((name) => {
    const [before, after] = [from, to].map((all) => all.find((one) => nameOf(one) === name));
    const { service, id } = (before ?? after) as Instance;
    return isDeepStrictEqual(before, after)
      ? []
      : [{ service, id, ...(before && { before }), ...(after && { after }) }];
  });
}

test('steps and differences agree with the store at each revision of a random history', async () => {
  const { api, put, remove, others, history, diff } = store();
  const prng = new Prng('history');
  const states = new Map<number, Instance[]>([[1, []]]);
  for (let i = 0; i < 80; i++) {
    // The keys of `a-b` come before those of `a`, but its name comes later.
    const name = `${['a', 'a-b', 'c'][prng.int(0, 2)]}/${prng.int(1, 3)}`;
    const draw = prng.float();
    if (draw < 0.5) await put(name, { weight: prng.int(0, 1) });
    else if (draw < 0.8) await remove(name);
    else if (draw < 0.9) await put(`${name}/override`);
    else await others(prng.int(1, 600));
    const { header, kvs } = await api.range(serviceSpan('default', '*'));
    states.set(
      header.revision as number,
      kvs.flatMap((kv) => decodeInstance(kv, 'default') ?? []),
    );
  }
  const all = [...states];
  const now = all.at(-1)?.[1] ?? [];
  const steps = all
    .map(([revision, state], i) => ({ revision, changes: changesBetween(all[i - 1]?.[1] ?? [], state) }))
    .filter(({ changes }) => changes.length > 0);
  for (const [at, state] of all) {
    const found = (await history(`?at=${at}`)).steps.map(({ revision, changes }) => ({ revision, changes }));
    const first = steps.findIndex(({ revision }) => revision === found[0]?.revision);
    assert.deepEqual(found, steps.slice(first, first + found.length));
    const upTo = steps.filter(({ revision }) => revision <= at).length;
    assert.ok(
      first <= Math.max(0, upTo - 2) && first + found.length >= Math.min(steps.length, upTo + 1),
      `at ${at}`,
    );
    assert.ok(first >= upTo - 10 && first + found.length <= upTo + 10);

    const { changes, services } = await diff(`?at=${at}`);
    const fields = (one?: Instance) => ({ ...one, modRevision: 0 });
    const expected = changesBetween(state, now).filter(
      ({ before, after }) => !isDeepStrictEqual(fields(before), fields(after)),
    );
    assert.deepEqual(changes, expected);
    for (const { name, before } of services) {
      const then = state.filter(({ service }) => service === name);
      assert.deepEqual(before, { instances: then.length, serving: then.filter(isServing).length });
    }
    assert.equal(services.length, new Set([...state, ...now].map(({ service }) => service)).size);
  }
});

test('a search crosses long stretches of other keys and services, and finds a short-lived instance', async () => {
  const { put, remove, others, history } = store();
  assert.deepEqual(revisions(await history()), []);
  const first = await put('a/1');
  await others(3000);
  const came = await put('a/2');
  await remove('a/2');
  await others(3000);
  const other = await put('b/1');
  assert.deepEqual(revisions(await history('?service=a')), [came, came + 1]);
  assert.deepEqual(revisions(await history(`?service=a&at=${came}`)), [first, came, came + 1]);
  assert.deepEqual(revisions(await history(`?at=${first}&service=b`)), [other]);
});

test('an override and a check apply as in a listing', async () => {
  const { ask, history, diff } = store();
  const path = '/v1/services/a/instances/1';
  await ask(path, putJson({ url: 'http://10.0.0.1', permanent: true, check: { tcp: true } }));
  const { newest } = await history();
  const before = await json<Instance>(ask(path));
  const after = await json<Instance>(ask(path, putJson({ status: 'maintenance' }, 'PATCH')));
  assert.deepEqual([before.status, after.status], ['starting', 'maintenance']);
  const changes = [{ service: 'a', id: '1', before, after }];
  assert.deepEqual((await history()).steps.at(-1)?.changes, changes);
  assert.deepEqual((await diff(`?at=${newest}`)).changes, changes);
});

test('a revision that is compacted or yet to come is refused with the one to ask for', async () => {
  const { api, ask, put, history, diff } = store();
  await put('a/1');
  const oldest = await put('a/2');
  const newest = await put('a/3');
  await api.compact({ revision: oldest });
  const kept = await history(`?at=${oldest}`);
  assert.deepEqual([kept.oldest, kept.newest, revisions(kept)], [oldest, newest, [newest]]);
  assert.equal((await diff(`?at=${oldest}`)).added, 1);
  for (const path of ['/v1/history', '/v1/history/diff']) {
    const gone = await json<Problem>(ask(`${path}?at=${oldest - 1}`));
    assert.deepEqual([gone.status, gone.code, gone.compactRevision], [410, 'COMPACTED', oldest]);
    const early = await json<Problem>(ask(`${path}?at=${newest + 1}`));
    assert.deepEqual([early.code, early.revision], ['FUTURE_REVISION', newest]);
  }
});

test('lists are bounded, and the counts are whole', async () => {
  const { api, put, history, diff } = store();
  let full = 0;
  for (let i = 0; i < 1100; i++) full = await put(`s${i}/1`);
  await api.deleteRange(serviceSpan('default', '*'));
  const step = (await history()).steps.at(-1);
  assert.deepEqual([step?.removed, step?.changes.length], [1100, 100]);
  const { removed, changes, services, more } = await diff(`?at=${full}`);
  assert.deepEqual([removed, changes.length, services.length, more], [1100, 100, 1000, true]);

  for (let i = 0; i < 5; i++) await put(`large/${i}`, { metadata: { text: 'x'.repeat(600_000) } });
  assert.equal((await diff('?at=1')).changes.length, 2);
  assert.deepEqual(
    (await history()).steps.slice(-2).map((one) => one.changes.length),
    [0, 1],
  );
});

test('a flood of requests runs a few at a time, and the rest waits or is refused', async () => {
  let [running, most] = [0, 0];
  const { api, ask } = testV1({
    wrap: (inner: EtcdApi) => {
      const range = inner.range.bind(inner);
      const counting: EtcdApi['range'] = async (request, options) => {
        if (!request.revision) return range(request, options);
        most = Math.max(most, ++running);
        await setImmediate();
        return range(request, options).finally(() => running--);
      };
      return Object.assign(inner, { range: counting });
    },
  });
  for (const id of 'ab')
    await api.put({ key: utf8(`${servicesPrefix('default', 'a')}${id}`), value: utf8('{}') });
  const answers = await Promise.all(Array.from({ length: 600 }, () => ask('/v1/history/diff?at=2')));
  assert.deepEqual([...new Set(answers.map(({ status }) => status))].sort(), [200, 429]);
  assert.ok(most >= 1 && most <= LIMITS.historyReads.concurrency, `${most} at a time`);
});
