import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { EPOCH_METADATA } from '@muster/contract';
import { encode, METHODS, NO_HEADER } from '@muster/etcd';
import { connectEtcd } from './remote-etcd.ts';

const caller = { connection: {}, aborted: false };
const pair = { key: Uint8Array.of(1), value: Uint8Array.of(1) };

/** Stands in for a server that answers every call, except those with the token `slow`. */
async function serve(t: TestContext, metadata = {}) {
  const calls: string[] = [];
  const sessions: Http2Session[] = [];
  const server = createServer().on('session', (session) => sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path = '', token }) => {
    calls.push(`${path.split('/').at(-1)} ${token}`);
    stream.on('error', () => {}).resume();
    if (token === 'slow') return;
    stream.respond({ 'content-type': 'application/grpc', ...metadata }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    const body = encode(METHODS.leaseRevoke.response, { header: NO_HEADER });
    stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, body.length), body]));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const remote = connectEtcd({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] });
  t.after(() => {
    remote.close();
    server.close();
    for (const session of sessions) session.destroy();
  });
  return { api: remote.api, calls };
}

test('a write or renewal whose token etcd does not verify is not sent, and does not wait for ever', async (t) => {
  const { api, calls } = await serve(t);
  const options = { caller, token: 'slow' };
  const late = { code: 'DEADLINE', detail: /did not verify the token/ };
  await Promise.all([
    assert.rejects(api.put(pair, options), late),
    assert.rejects(api.leaseKeepAlive({ id: 1n }, options), late),
  ]);
  assert.deepEqual(new Set(calls), new Set(['Range slow']));
});

test('each token is tried once at etcd, and none at a member that has shown an epoch', async (t) => {
  for (const [metadata, expected] of [
    [{}, ['Range a', 'Put a', 'Put a', 'Range b', 'Put b']],
    [{ [EPOCH_METADATA]: 'e' }, ['Range a', 'Put a', 'Put a', 'Put b']],
  ] as const) {
    const { api, calls } = await serve(t, metadata);
    for (const token of ['a', 'a', 'b']) await api.put(pair, { caller, token });
    assert.deepEqual(calls, expected);
  }
});
