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

/** Stands in for a server that answers every call, except those with a token that contains `slow`. Without a quorum, it answers none. */
async function serve(t: TestContext, metadata = {}, hasQuorum = true) {
  const calls: string[] = [];
  const sessions: Http2Session[] = [];
  const server = createServer().on('session', (session) => sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path = '', token }) => {
    calls.push(`${path.split('/').at(-1)} ${token}`);
    stream.on('error', () => {}).resume();
    if (!hasQuorum || token?.includes('slow')) return;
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

test('a simple token is invalid if a member that has caught up still waits for it, but not at one that is cut off', async (t) => {
  const [restored, cutOff] = [await serve(t), await serve(t, {}, false)];
  await Promise.all([
    assert.rejects(restored.api.put(pair, { caller, token: 'slow.3000' }), { code: 'INVALID_AUTH_TOKEN' }),
    assert.rejects(cutOff.api.put(pair, { caller, token: 'slow.3000' }), { code: 'DEADLINE' }),
  ]);
  assert.deepEqual(restored.calls, ['Range slow.3000', 'Range undefined']);
});

test('calls that have no permits share the trial of a simple token', async (t) => {
  const { api, calls } = await serve(t);
  await Promise.all([1, 2, 3].map(() => api.put(pair, { token: 'a.7' })));
  assert.deepEqual(
    calls.filter((call) => call.endsWith('a.7')),
    ['Range a.7', 'Put a.7', 'Put a.7', 'Put a.7'],
  );
});
