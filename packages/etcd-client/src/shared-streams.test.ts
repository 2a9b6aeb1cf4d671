/** Callers share the remote client's streams, so a request that ends a stream must fail alone. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdApi, WatchRequest } from '@muster/kv';
import { startGrpc } from '../../etcd/test/grpc-harness.ts';
import { connectEtcd } from './remote-etcd.ts';

async function start(t: TestContext) {
  const rig = await startGrpc();
  const remote = connectEtcd({ endpoints: [`127.0.0.1:${rig.port}`] });
  t.after(async () => {
    remote.close();
    await rig.close();
  });
  return { store: rig.api, remote: remote.api };
}

/** `outcome` is the type of the first response after `created`, or the reason for a cancellation. */
function watch(api: EtcdApi, request: WatchRequest) {
  const created = Promise.withResolvers<void>();
  const outcome = Promise.withResolvers<string>();
  api.watch(request, (response) => {
    if (response.type === 'created') created.resolve();
    else outcome.resolve(response.type === 'canceled' ? response.reason : response.type);
    return true;
  });
  return { created: created.promise, outcome: outcome.promise };
}

test('a watch request that is too large for the server does not end other watches', async (t) => {
  const { store, remote } = await start(t);
  const key = utf8('k');
  const other = watch(remote, { key });
  await other.created;
  const long = new Uint8Array(2_200_000).fill(0x7a);
  assert.match(await watch(remote, { key: long }).outcome, /larger than max/);
  assert.match(await watch(remote, { key, rangeEnd: long }).outcome, /larger than max/);
  await store.put({ key, value: key });
  assert.equal(await other.outcome, 'events');
});

test('a renewal that is denied does not fail the renewals of other leases', async (t) => {
  const { store, remote } = await start(t);
  const ids = [1n, 2n, 3n, 4n, 5n];
  for (const id of ids) await store.leaseGrant({ id, ttlSeconds: 60 });
  const renew = store.leaseKeepAlive.bind(store);
  store.leaseKeepAlive = (request) =>
    request.id % 2n === 0n ? Promise.reject(new KvError('PERMISSION_DENIED')) : renew(request);
  const results = await Promise.allSettled(ids.map((id) => remote.leaseKeepAlive({ id })));
  assert.deepEqual(
    results.map((result) => (result.status === 'fulfilled' ? result.value.ttlSeconds : result.reason.code)),
    [60, 'PERMISSION_DENIED', 60, 'PERMISSION_DENIED', 60],
  );
});
