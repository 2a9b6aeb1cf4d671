import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type handleUnaryCall,
  Server,
  ServerCredentials,
  type ServiceError,
  type sendUnaryData,
} from '@grpc/grpc-js';
import { utf8 } from '@muster/base';
import { ERRORS, KvError } from '@muster/contract';
import { encode, METHODS, NO_HEADER } from '@muster/etcd';
import { stressTimeLimit } from '../../../test/support/stress.ts';
import { fromGrpcStatus } from './grpc/call-failure.ts';
import { parseEndpoint } from './grpc/endpoint.ts';
import type { EtcdConnectOptions } from './options.ts';
import { connectEtcd, type RemoteEtcd } from './remote-etcd.ts';
import { reportsProgressReliably } from './watch-client.ts';

test('endpoints as they are written', () => {
  const target = (url: string) => {
    const { authority, socketPath, secure } = parseEndpoint(url);
    return `${socketPath ?? authority}${secure ? ' tls' : ''}`;
  };
  assert.equal(target('127.0.0.1:2379'), '127.0.0.1:2379');
  assert.equal(target('http://etcd.internal:1'), 'etcd.internal:1');
  assert.equal(target('https://[::1]:2379'), '[::1]:2379 tls');
  assert.equal(target('https://host'), 'host:2379 tls');
  assert.equal(target('unix:///run/etcd.sock'), '/run/etcd.sock');
  assert.equal(target(':1'), '127.0.0.1:1');
  assert.equal(target('https://:1'), '127.0.0.1:1 tls');
  for (const bad of [
    '',
    ':',
    '::1',
    'http://',
    'ftp://a:1',
    'a:0',
    'a:70000',
    'http://a:1/path',
    'a b:1:2',
    'user@host:1:1',
  ]) {
    assert.throws(() => parseEndpoint(bad), TypeError, bad);
  }
});

test('which servers tell progress truly', () => {
  const truly = ['3.4.25', '3.4.40', '3.5.8', '3.6.0', '3.6.0-rc.1', '4.0.0'].map(reportsProgressReliably);
  assert.deepEqual(new Set(truly), new Set([true]));
  const not = ['3.4.23', '3.5.7', '3.3.27', '2.3.8', '', 'unknown'].map(reportsProgressReliably);
  assert.deepEqual(new Set(not), new Set([false]));
});

test('statuses become rows of the table, or keep their code and text', () => {
  assert.equal(fromGrpcStatus(5, 'etcdserver: requested lease not found').code, 'LEASE_NOT_FOUND');
  const unknown = fromGrpcStatus(13, 'something new');
  assert.deepEqual(
    [unknown.message, unknown.row.grpc, unknown.row.text],
    ['something new', 13, 'something new'],
  );
  // Servers before 3.6 send a known text with a different code.
  const older = fromGrpcStatus(14, 'etcdserver: rpc not supported for learner');
  assert.deepEqual([older.code, older.row.grpc], ['LEARNER_UNSUPPORTED', 14]);
  assert.equal(fromGrpcStatus(4, 'Deadline exceeded after 0.1s').code, 'DEADLINE');
});

test('a request that the server will not decode is a bad request, and no fault of the gateway', () => {
  const text = 'grpc: error unmarshalling request: a request has more than 256 fields and list items';
  const { row, isFault, message } = fromGrpcStatus(13, text);
  assert.deepEqual([row.http, row.grpc, isFault, message], [400, 3, false, text]);
});

/** A server that answers `answers` to each call of one method, in turn; empty bytes are an empty message. */
async function serve(
  path: string,
  answers: (ServiceError | Buffer | undefined)[],
  options: Partial<EtcdConnectOptions> = {},
) {
  const calls: string[] = [];
  const server = new Server();
  const handle: handleUnaryCall<Buffer, Buffer> = (call, done: sendUnaryData<Buffer>) => {
    calls.push(String(call.metadata.get('token')[0] ?? ''));
    const error = answers.shift();
    if (error instanceof Uint8Array) done(null, error);
    else if (error) done(error);
    else done(null, Buffer.alloc(0));
  };
  const same = (bytes: Buffer) => bytes;
  const codec = {
    path,
    requestStream: false,
    responseStream: false,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  server.addService({ method: codec }, { method: handle });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    );
  });
  const remote: RemoteEtcd = connectEtcd({ endpoints: [`127.0.0.1:${port}`], ...options });
  const close = () => {
    remote.close();
    server.forceShutdown();
  };
  return { calls, remote, close };
}

const unavailable = (details: string) => ({ code: 14, details }) as ServiceError;

test('a read is sent again while no member can serve it, a write is not', async () => {
  const read = await serve('/etcdserverpb.KV/Range', [
    unavailable('etcdserver: leader changed'),
    unavailable('etcdserver: request timed out'),
  ]);
  try {
    assert.equal((await read.remote.api.range({ key: utf8('a') })).count, 0);
    assert.equal(read.calls.length, 3);
  } finally {
    read.close();
  }
  const write = await serve('/etcdserverpb.KV/Put', [unavailable('etcdserver: request timed out')]);
  try {
    await assert.rejects(
      write.remote.api.put({ key: utf8('a') }),
      (error) => error instanceof KvError && error.code === 'TIMEOUT',
    );
    assert.equal(write.calls.length, 1);
  } finally {
    write.close();
  }
});

test('a write that requires a leader is sent again while etcd elects one', async (t) => {
  const refusals = Array.from({ length: 3 }, () => unavailable('etcdserver: no leader'));
  const { calls, remote, close } = await serve('/etcdserverpb.KV/Put', refusals);
  t.after(close);
  await remote.api.put({ key: utf8('a') }, { requireLeader: true });
  assert.equal(calls.length, 4);
});

test('a call is not sent again for a client that has left', async (t) => {
  const refusals = Array.from({ length: 9 }, () => unavailable('etcdserver: no leader'));
  const { calls, remote, close } = await serve('/etcdserverpb.KV/Range', refusals);
  t.after(close);
  const caller = {
    connection: {},
    get aborted() {
      return calls.length >= 2;
    },
  };
  await assert.rejects(remote.api.range({ key: utf8('a') }, { caller }), { code: 'CANCELED' });
  assert.equal(calls.length, 2);
});

test('a call is sent once for a client that has left, because it may clean up after that client', async (t) => {
  const { calls, remote, close } = await serve('/etcdserverpb.Lease/LeaseRevoke', []);
  t.after(close);
  await remote.api.leaseRevoke({ id: 1n }, { caller: { connection: {}, aborted: true } });
  assert.equal(calls.length, 1);
});

test("a login that found no slot is repeated, unless it is a client's, which decides that itself", async (t) => {
  const refusals = Array.from({ length: 3 }, () => unavailable(ERRORS.TOO_MANY_LOGINS.text));
  const { calls, remote, close } = await serve('/etcdserverpb.Auth/Authenticate', refusals);
  t.after(close);
  const login = { name: 'ann', password: 'secret' };
  const caller = { connection: {}, aborted: false };
  await assert.rejects(remote.api.authenticate(login, { caller }), { code: 'TOO_MANY_LOGINS' });
  assert.equal(calls.length, 1);
  await remote.api.authenticate(login);
  assert.equal(calls.length, 4);
});

test('what a learner refuses goes to another member, writes too; alone it is not asked again', async () => {
  const refusal = () =>
    Array.from(
      { length: 9 },
      () => ({ code: 9, details: 'etcdserver: rpc not supported for learner' }) as ServiceError,
    );
  const learner = await serve('/etcdserverpb.KV/Put', refusal());
  const voter = await serve('/etcdserverpb.KV/Put', []);
  const both = connectEtcd({ endpoints: [...learner.remote.endpoints, ...voter.remote.endpoints] });
  try {
    await assert.rejects(learner.remote.api.put({ key: utf8('a') }), { code: 'LEARNER_UNSUPPORTED' });
    assert.equal(learner.calls.length, 1);
    for (let i = 0; i < 4; i++) await both.api.put({ key: utf8('a') });
    assert.equal(voter.calls.length, 4);
    assert.ok(learner.calls.length > 1);
  } finally {
    both.close();
    learner.close();
    voter.close();
  }
});

test('a write whose proposal etcd has dropped is sent again, and is no internal error', async () => {
  const dropped = { code: 2, details: 'raft proposal dropped' } as ServiceError;
  const { remote, calls, close } = await serve('/etcdserverpb.KV/Put', [dropped]);
  try {
    await remote.api.put({ key: utf8('a') });
    assert.equal(calls.length, 2);
  } finally {
    close();
  }
});

test('a transaction is sent again only when it reads and nothing else', async () => {
  const fails = () => [unavailable('etcdserver: leader changed')];
  const range = { type: 'range', range: { key: utf8('a') } } as const;
  const reads = await serve('/etcdserverpb.KV/Txn', fails());
  const writes = await serve('/etcdserverpb.KV/Txn', fails());
  try {
    await reads.remote.api.txn({ compare: [], success: [range], failure: [] });
    assert.equal(reads.calls.length, 2);
    const put = { type: 'put', put: { key: utf8('a') } } as const;
    await assert.rejects(writes.remote.api.txn({ compare: [], success: [range], failure: [put] }));
    assert.equal(writes.calls.length, 1);
  } finally {
    reads.close();
    writes.close();
  }
});

test('trying again ends with the deadline and with the signal', async () => {
  const forever = Array.from({ length: 1000 }, () => unavailable('etcdserver: leader changed'));
  const { remote, close } = await serve('/etcdserverpb.KV/Range', forever);
  try {
    const startedAt = performance.now();
    await assert.rejects(remote.api.range({ key: utf8('a') }, { timeoutMs: 150 }), KvError);
    stressTimeLimit(performance.now() - startedAt, 1000);
    const abort = new AbortController();
    const call = remote.api.range({ key: utf8('a') }, { signal: abort.signal });
    setImmediate(() => abort.abort());
    await assert.rejects(call, (error) => error instanceof KvError && error.code === 'CANCELED');
  } finally {
    close();
  }
});

test("a caller's token is sent as it is, and its refusal told", async () => {
  const { calls, remote, close } = await serve('/etcdserverpb.KV/Range', [
    { code: 16, details: 'etcdserver: invalid auth token' } as ServiceError,
  ]);
  try {
    await assert.rejects(
      remote.api.range({ key: utf8('a') }, { token: 'mine' }),
      (error) => error instanceof KvError && error.code === 'INVALID_AUTH_TOKEN',
    );
    assert.deepEqual(calls, ['mine']);
  } finally {
    close();
  }
});

test('credentials that were refused are not tried again with every call', async () => {
  const refused = { code: 3, details: 'etcdserver: authentication failed, invalid user ID or password' };
  const { calls, remote, close } = await serve(
    '/etcdserverpb.Auth/Authenticate',
    Array.from({ length: 100 }, () => refused as ServiceError),
    { credentials: { name: 'u', password: 'wrong' } },
  );
  const isRefused = (error: unknown) => error instanceof KvError && error.code === 'AUTH_FAILED';
  try {
    await Promise.all(
      Array.from({ length: 20 }, () => assert.rejects(remote.api.range({ key: utf8('a') }), isRefused)),
    );
    for (let i = 0; i < 20; i++) await assert.rejects(remote.api.put({ key: utf8('a') }), isRefused);
    assert.ok(calls.length <= 2, `${calls.length} logins`);
  } finally {
    close();
  }
});

test('a long response is charged while it is decoded, and dropped when its client is evicted', async (t) => {
  const leases = Array.from({ length: 5000 }, (_, i) => BigInt(i + 1));
  const bytes = encode(METHODS.leaseLeases.response, { header: NO_HEADER, leases });
  const { remote, close } = await serve(METHODS.leaseLeases.path, [bytes, bytes, bytes.subarray(0, -1)]);
  t.after(close);
  assert.deepEqual((await remote.api.leaseLeases()).leases, leases);
  const caller = {
    connection: {},
    aborted: false,
    hold(held: number) {
      this.aborted = held > 50_000;
    },
  };
  await assert.rejects(remote.api.leaseLeases({ caller }), { code: 'CANCELED' });
  await assert.rejects(remote.api.leaseLeases(), /cannot be decoded/);
});
