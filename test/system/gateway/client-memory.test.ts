/** What clients are told when the memory for clients is full, and that it is given back. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { utf8 } from '@muster/base';
import { ERRORS } from '@muster/contract';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import type { RequestOp } from '@muster/kv';
import { connect } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { base64, post } from '../../support/etcd-json.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { GATEWAY } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

/** A transaction that reads the large key this often exceeds the budget. */
const READS = 30;
let cluster: MusterCluster;
let url: string;
let remote: RemoteEtcd;

before(async () => {
  cluster = await startMuster(1, { flags: ['--max-client-bytes=20000000'] });
  url = cluster.members[0]?.clientUrl as string;
  remote = connectEtcd({ endpoints: [url] });
  for (const key of ['large', 'large2'])
    await remote.api.put({ key: utf8(key), value: utf8('v'.repeat(1e6)) });
});
after(() => {
  remote?.close();
  return cluster?.close();
});

const versionOf = async (key: string) => (await remote.api.range({ key: utf8(key) })).kvs[0]?.version;

test('a write whose response is dropped is not called refused, over gRPC and JSON', async () => {
  const reads = (op: unknown) => Array(READS).fill(op);
  const range: RequestOp = { type: 'range', range: { key: utf8('large') } };
  const success: RequestOp[] = [{ type: 'put', put: { key: utf8('grpc') } }, ...reads(range)];
  await assert.rejects(remote.api.txn({ compare: [], success, failure: [] }), { code: 'RESPONSE_DROPPED' });
  assert.equal(await versionOf('grpc'), 1);

  const prefix = { request_range: { key: base64('large'), range_end: base64('largf') } };
  const body = { success: [{ request_put: { key: base64('json') } }, ...reads(prefix)] };
  await assert.rejects(post(url, '/v3/kv/txn', body), (error: Error) =>
    error.message.includes(ERRORS.RESPONSE_DROPPED.text),
  );
  assert.equal(await versionOf('json'), 1);
});

test('the SDK does not repeat such a write behind a stand-alone gateway', async (t) => {
  const gatewayUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const gateway = new Child(process.execPath, [GATEWAY, `--endpoints=${url}`, `--listen-urls=${gatewayUrl}`]);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.ready(() => post(gatewayUrl, '/v3/kv/range', { key: 'AA==' }), 120_000);
  const muster = connect({ endpoints: [gatewayUrl] });
  t.after(() => muster.close());
  const ops = [{ put: { key: 'sdk', value: '' } }, ...Array(READS).fill({ get: { key: 'large' } })];
  await assert.rejects(muster.kv.txn({ then: ops }), { ambiguous: true });
  assert.equal(await versionOf('sdk'), 1);
});

test('an HTTP watch is not charged for a snapshot that it has read', async () => {
  const response = await fetch(`${url}/v1/watch?prefix=large&snapshot=true`);
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  for (let text = ''; !/"more":false.*\n/.test(text);) {
    const { value } = await reader.read();
    assert.ok(value, 'the stream stays open');
    text += Buffer.from(value).toString('latin1');
  }
  await until(async () =>
    assert.match(await (await fetch(`${url}/metrics`)).text(), /^muster_client_bytes 0$/m),
  );
  await reader.cancel();
});
