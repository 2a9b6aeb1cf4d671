import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERRORS, type StreamFrame } from '@muster/contract';
import type { EtcdApi, WatchSink } from '@muster/kv';
import type { StoreApi } from '../../../../kv/test/store-api.ts';
import { serveV1, testV1, Watcher } from '../../../test/v1-harness.ts';

const EPOCH = 'abcdef0123456789';

async function frames(response: Response, count: number): Promise<StreamFrame[]> {
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  let text = '';
  while (text.split('\n').length <= count) text += new TextDecoder().decode((await reader.read()).value);
  await reader.cancel();
  const lines = text.split('\n').slice(0, count);
  return lines.map((line) => JSON.parse(line) as StreamFrame);
}

/** A member that shows only what it had at revision 2, where a read that asks the others shows all. */
const behind = (api: StoreApi): EtcdApi =>
  new Proxy(api, {
    get(target, name) {
      if (name !== 'watch') return Reflect.get(target, name).bind?.(target) ?? Reflect.get(target, name);
      return (request: Parameters<StoreApi['watch']>[0], sink: WatchSink) =>
        target.watch(request, (response) =>
          sink(response.type === 'created' ? { ...response, header: target.header(2) } : response),
        );
    },
  });

test('a cursor ahead of the store is a gap, one ahead of a member that lags is not', async () => {
  const anew = testV1();
  await anew.ask('/v1/kv/k', { method: 'PUT', body: 'v' });
  const path = `/v1/watch?prefix=k&snapshot=true&since=${EPOCH}.9`;
  const [subd, gap, snap] = await frames(await anew.ask(path), 3);
  assert.deepEqual(subd, { t: 'subd', mode: 'snapshot', rev: 2, epoch: EPOCH });
  assert.deepEqual(gap, { t: 'gap', reason: 'epoch', from: `${EPOCH}.9`, to: 2 });
  assert.ok(snap?.t === 'snap' && snap.replace);
  assert.equal((await anew.ask(`/v1/kv?prefix=k&wait=1s&since=${EPOCH}.9`)).status, 410);

  const lagging = testV1({ wrap: behind });
  for (let i = 0; i < 9; i++) await lagging.ask('/v1/kv/k', { method: 'PUT', body: String(i) });
  const [resumed, event] = await frames(await lagging.ask(path), 2);
  assert.deepEqual(resumed, { t: 'subd', mode: 'resume', rev: 9, epoch: EPOCH });
  assert.ok(event?.t === 'ev' && event.rev === 10);
});

test('a store that begins anew between a snapshot and what follows it is noticed', async () => {
  const fresh = testV1();
  await fresh.ask('/v1/kv/k', { method: 'PUT', body: 'new' });
  let isWiped = false;
  const wiped = testV1({
    wrap: (api) =>
      new Proxy(api, {
        get(target, name) {
          if (name === 'watch') isWiped = true;
          const now = isWiped ? fresh.api : target;
          return Reflect.get(now, name).bind?.(now) ?? Reflect.get(now, name);
        },
      }),
  });
  for (let i = 0; i < 9; i++) await wiped.ask('/v1/kv/k', { method: 'PUT', body: String(i) });
  const [, before, gap, after] = await frames(await wiped.ask('/v1/watch?prefix=k&snapshot=true'), 4);
  assert.ok(before?.t === 'snap' && before.rev === 10);
  assert.deepEqual(gap, { t: 'gap', reason: 'epoch', from: `${EPOCH}.10`, to: 2 });
  assert.ok(after?.t === 'snap' && after.replace && after.rev === 2);
});

test('a socket that was welcomed to the store before is closed, so that its client learns which one this is', async () => {
  const server = await serveV1();
  try {
    const watcher = await Watcher.open(server.port);
    server.api.clusterId = 5n;
    watcher.send({ t: 'sub', id: 'x', sel: { kv: { prefix: 'k' } } });
    assert.deepEqual(await watcher.closed, { code: 1013, reason: 'the store was replaced' });
  } finally {
    await server.stop();
  }
});

test("a gap names the store's revision, although etcd's protocol omits it from a compacted watch", async () => {
  const { api, ask } = testV1({
    wrap: (store) =>
      new Proxy(store, {
        get(target, name) {
          if (name !== 'watch') return Reflect.get(target, name).bind?.(target) ?? Reflect.get(target, name);
          return (request: Parameters<StoreApi['watch']>[0], sink: WatchSink) =>
            target.watch(request, (response) =>
              sink(response.type === 'canceled' ? { ...response, header: target.header(0) } : response),
            );
        },
      }),
  });
  for (let i = 0; i < 9; i++) await ask('/v1/kv/k', { method: 'PUT', body: String(i) });
  await api.compact({ revision: 8 });
  for (const [reason, from] of [
    ['compacted', `${EPOCH}.3`],
    ['epoch', '0000000000000001.3'],
  ]) {
    const [, gap] = await frames(await ask(`/v1/watch?prefix=k&snapshot=true&since=${from}`), 2);
    assert.deepEqual(gap, { t: 'gap', reason, from, to: 10 });
  }
});

test('a watch that a new epoch ends says so, and a long poll gets the new state', async () => {
  const sinks: WatchSink[] = [];
  const started = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { api, ask } = testV1({
    wrap: (store) =>
      new Proxy(store, {
        get(target, name) {
          if (name !== 'watch') return Reflect.get(target, name).bind?.(target) ?? Reflect.get(target, name);
          return (request: Parameters<StoreApi['watch']>[0], sink: WatchSink) => {
            started[sinks.push(sink) - 1]?.resolve();
            return target.watch(request, sink);
          };
        },
      }),
  });
  await ask('/v1/kv/k', { method: 'PUT', body: '1' });
  const etag = (await ask('/v1/kv/k')).headers.get('etag') as string;
  const poll = ask('/v1/kv/k', { headers: { 'if-none-match': etag, prefer: 'wait=30' } });
  const stream = await ask('/v1/watch?prefix=k');
  await Promise.all(started.map(({ promise }) => promise));
  const header = { ...api.header(2), epoch: '0000000000000005' };
  for (const sink of sinks)
    sink({ type: 'canceled', header, compactRevision: 0, reason: ERRORS.NO_LEADER.text });
  assert.equal((await poll).status, 200);
  assert.match(await stream.text(), /the store was replaced/);
});

test('a stream has the writes that follow its 200, even if its watch is slow to begin', async (t) => {
  const { api, ask } = testV1();
  const watch = api.watch.bind(api);
  const written = Promise.withResolvers<void>();
  t.mock.method(api, 'watch', (...args: Parameters<typeof watch>) => {
    const handle = written.promise.then(() => watch(...args));
    return { cancel: () => void handle.then((one) => one.cancel()), resume() {}, requestProgress() {} };
  });
  const stream = await ask('/v1/watch?prefix=k');
  await ask('/v1/kv/k', { method: 'PUT', body: 'early' });
  written.resolve();
  await ask('/v1/kv/k', { method: 'PUT', body: 'late' });
  assert.match(JSON.stringify((await frames(stream, 2))[1]), /early/);
});
