/** Muster beside etcd 3.7.5, the release whose version it tells: what no other test here asks both. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Client, credentials, type ServiceError, status } from '@grpc/grpc-js';
import { utf8 } from '@muster/base';
import { request } from 'undici';
import {
  type RangeRequest,
  RangeRequestSchema,
  type RangeStreamResponse,
  RangeStreamResponseSchema,
} from '../../../../packages/etcd/src/gen/rpc_pb.js';
import { type EtcdProcess, startEtcd } from '../../../support/etcd.ts';
import { base64, post } from '../../../support/etcd-json.ts';
import { goProgram } from '../../../support/go.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';

const program = goProgram('etcd-3.7.5');

/** The keys that a range in parts brings, or what it is refused with. */
async function streamed(url: string, request: Readonly<Record<string, unknown>>): Promise<string> {
  const client = new Client(new URL(url).host, credentials.createInsecure());
  const call = client.makeServerStreamRequest(
    '/etcdserverpb.KV/RangeStream',
    (message: RangeRequest) => Buffer.from(toBinary(RangeRequestSchema, message)),
    (bytes) => fromBinary(RangeStreamResponseSchema, bytes),
    create(RangeRequestSchema, request),
  );
  try {
    const keys: string[] = [];
    for await (const part of call as AsyncIterable<RangeStreamResponse>)
      for (const { key } of part.rangeResponse?.kvs ?? []) keys.push(Buffer.from(key).toString());
    return keys.join(' ');
  } catch (error) {
    return status[(error as ServiceError).code] as string;
  } finally {
    client.close();
  }
}

describe('Muster and etcd 3.7.5', { skip: program === undefined }, () => {
  let etcd: EtcdProcess;
  let muster: MusterCluster;
  let urls: readonly [string, string];
  before(async () => {
    [etcd, muster] = await Promise.all([startEtcd(program as string), startMuster(1)]);
    urls = [etcd.url, muster.endpoints[0] as string];
  });
  after(async () => {
    await Promise.all([etcd?.stop(), muster?.close()]);
  });

  /** The same of both, in that order. */
  const ofBoth = <T>(ask: (url: string) => Promise<T>): Promise<[T, T]> =>
    Promise.all([ask(urls[0]), ask(urls[1])]);

  test('differ where docs/reference/compatibility.md says so', async () => {
    const [theirs, ours] = await ofBoth(async (url) => {
      const hash = async () => ((await post(url, '/v3/maintenance/hashkv', {})) as { hash: number }).hash;
      const range = (more: object) =>
        request(`${url}/v3/kv/range`, { method: 'POST', body: JSON.stringify({ key: 'YQ==', ...more }) });
      await post(url, '/v3/kv/compaction', { revision: 0 });
      const before = await hash();
      await post(url, '/v3/lease/grant', { ID: 9, TTL: 600 });
      // Their order by value is not that of their keys.
      for (const [key, value] of ['YQ==', 'Yg==', 'Yw=='].map((key, i) => [key, base64(`${9 - i}`)]))
        await post(url, '/v3/kv/put', { key, value, lease: 9 });
      const keysOnly = (await (await range({ keys_only: true })).body.json()) as {
        kvs: { lease?: string }[];
      };
      const byValue = { key: utf8('a'), rangeEnd: utf8('d'), sortTarget: 4 };
      const sorted = (order: number) => streamed(url, { ...byValue, sortOrder: order });
      return {
        hashChanges: (await hash()) !== before,
        leaseWithKeysOnly: keysOnly.kvs[0]?.lease,
        unknownNameOfAnEnum: (await range({ sort_target: 'BOGUS' })).statusCode,
        descendingStream: await sorted(2),
      };
    });
    assert.deepEqual(theirs, {
      hashChanges: false,
      leaseWithKeysOnly: undefined,
      unknownNameOfAnEnum: 200,
      descendingStream: 'UNIMPLEMENTED',
    });
    assert.deepEqual(ours, {
      hashChanges: true,
      leaseWithKeysOnly: '9',
      unknownNameOfAnEnum: 400,
      descendingStream: 'a b c',
    });
    for (const url of urls) await post(url, '/v3/lease/revoke', { ID: 9 });
  });

  test('say the same version, and the same of their storage', async () => {
    const [theirs, ours] = await ofBoth(async (url) => {
      const { version, storageVersion, dbSizeQuota, downgradeInfo } = (await post(
        url,
        '/v3/maintenance/status',
        {},
      )) as Record<string, unknown>;
      const response = await request(`${url}/version`);
      // Muster adds its own version and commit.
      const {
        muster: _muster,
        commit: _commit,
        ...said
      } = (await response.body.json()) as Record<string, string>;
      return { said, version, storageVersion, dbSizeQuota, downgradeInfo };
    });
    assert.deepEqual(ours, theirs);
    assert.deepEqual(ours.said, { etcdserver: '3.7.5', etcdcluster: '3.7.0', storage: '3.7.0' });
  });

  test('refuse paths and methods that there are not in the same way', async () => {
    for (const [method, path] of [
      ['POST', '/v3/nope'],
      ['POST', '/v3/'],
      ['GET', '/v3/'],
      ['POST', '/v3/kv/range/'],
      ['GET', '/v3/kv/range'],
      ['PUT', '/v3/kv/range'],
      ['GET', '/v3'],
      ['GET', '/nope'],
      ['POST', '/livez'],
      ['GET', '/readyz/nope'],
    ] as const) {
      const [theirs, ours] = await ofBoth(async (url) => {
        const { statusCode, headers, body } = await request(url + path, { method });
        const text = await body.text();
        const type = String(headers['content-type']);
        if (!type.startsWith('application/json')) return { statusCode, location: headers.location };
        // Clients of 3.5 and before read `error`.
        const { error, ...said } = JSON.parse(text) as { error?: string; message: string };
        assert.ok(error === undefined || error === said.message);
        return { statusCode, ...said };
      });
      assert.deepEqual(ours, theirs, `${method} ${path}`);
    }
  });

  test('tell their health in the same lines', async () => {
    for (const path of [
      '/livez',
      '/readyz',
      '/livez?verbose',
      '/readyz?verbose',
      '/livez?verbose&exclude=serializable_read',
      '/readyz?verbose&exclude=non_learner&exclude=no_such_check',
      '/readyz/linearizable_read?verbose',
      '/health',
    ]) {
      const [theirs, ours] = await ofBoth(async (url) => {
        const { statusCode, body } = await request(url + path);
        const lines = (await body.text()).split('\n');
        // The order of etcd's checks changes from one answer to the next; that of the disk is Muster's own.
        return [statusCode, ...lines.filter((line) => line !== '[+]disk ok').sort()];
      });
      assert.deepEqual(ours, theirs, path);
    }
  });

  test('list leases by what is left of them', async () => {
    const [theirs, ours] = await ofBoth(async (url) => {
      for (const [ID, TTL] of [
        [1, 100],
        [2, 500],
        [3, 50],
      ])
        await post(url, '/v3/lease/grant', { ID, TTL });
      return ((await post(url, '/v3/lease/leases', {})) as { leases: unknown }).leases;
    });
    assert.deepEqual(ours, theirs);
    assert.deepEqual(ours, [{ ID: '3' }, { ID: '1' }, { ID: '2' }]);
  });

  test('count keys, and say which features are on', async () => {
    const [theirs, ours] = await ofBoth(async (url) => {
      for (const key of ['YQ==', 'Yg==', 'Yg==', 'Yw==']) await post(url, '/v3/kv/put', { key });
      await post(url, '/v3/kv/deleterange', { key: 'YQ==' });
      const text = await (await request(`${url}/metrics`)).body.text();
      const lines = text.split('\n');
      return {
        keys: lines.filter((line) => line.startsWith('etcd_debugging_mvcc_keys_total ')),
        // Their values are each server's own.
        features: lines.flatMap((line) => /^(etcd_server_feature_enabled{.*}) [01]$/.exec(line)?.[1] ?? []),
      };
    });
    assert.deepEqual(ours, theirs);
    assert.deepEqual(ours.keys, ['etcd_debugging_mvcc_keys_total 2']);
  });
});
