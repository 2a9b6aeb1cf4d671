import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createSecureServer, createServer, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, isIP } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { KvError } from '@muster/contract';
import { encodeFramed, METHODS } from '@muster/etcd';
import { NodeClock } from '@muster/process';
import { CertificateAuthority } from '../../../test/support/certificates.ts';
import { recordFailure } from './call-sender.ts';
import { CertificateProvider } from './certificate-provider.ts';
import { EndpointChannel } from './channel.ts';
import { parseEndpoint } from './grpc/endpoint.ts';
import type { CallLimiter, ClientTls } from './options.ts';
import { connectEtcd } from './remote-etcd.ts';

const authority = new CertificateAuthority();
const own = authority.issue({ name: 'member', addresses: ['127.0.0.1'], hosts: ['localhost'] });
const foreign = authority.issue({ name: 'other', addresses: ['192.0.2.1'], hosts: ['*.muster.invalid'] });

/** Returns the name that the client asked the server for, or `undefined` if the client refused the server. */
async function dial(
  t: TestContext,
  pair: typeof own,
  tls: ClientTls = {},
  isRefused = false,
): Promise<string | undefined> {
  let asked: string | undefined;
  const server = createSecureServer({ cert: readFileSync(pair.cert), key: readFileSync(pair.key) });
  server.on('stream', (stream: ServerHttp2Stream) => {
    asked = String((stream.session?.socket as TLSSocket | undefined)?.servername);
    stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '12' }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const remote = connectEtcd({
    endpoints: [`https://127.0.0.1:${(server.address() as AddressInfo).port}`],
    tls: { ca: readFileSync(authority.cert), ...tls },
    dialTimeoutMs: isRefused ? 300 : 10_000,
  });
  await assert.rejects(remote.api.put({ key: Uint8Array.of(1), value: Uint8Array.of(1) }));
  await remote.close();
  return asked;
}

test('an IP address is checked against the certificate but not sent as a name, which newer Node refuses', async (t) => {
  const [byAddress, byOther, unchecked, byName, refused] = await Promise.all([
    dial(t, own),
    dial(t, foreign, { serverName: '192.0.2.1' }),
    dial(t, foreign, { insecureSkipVerify: true }),
    dial(t, own, { serverName: 'localhost' }),
    dial(t, foreign, {}, true),
  ]);
  for (const name of [byAddress, byOther, unchecked]) assert.ok(name !== undefined && isIP(name) === 0, name);
  assert.equal(byName, 'localhost');
  assert.equal(refused, undefined);
});

test("a member's common name does not count as its host name, as with etcd's clients", async (t) => {
  assert.equal(
    await dial(t, authority.issue({ name: 'a.example', hosts: [] }), { serverName: 'a.example' }, true),
    undefined,
  );
});

test('a long response is charged to the client of the gateway that asked for it', async (t) => {
  const key = Uint8Array.of(1);
  const kv = {
    key,
    value: new Uint8Array(100_000),
    createRevision: 1,
    modRevision: 1,
    version: 1,
    lease: 0n,
  };
  const header = { clusterId: 1n, memberId: 1n, raftTerm: 1, revision: 1 };
  const server = createServer((_, res) => {
    res.writeHead(200, { 'content-type': 'application/grpc' }).addTrailers({ 'grpc-status': '0' });
    res.end(encodeFramed(METHODS.range.response, { header, revision: 1, kvs: [kv], more: false, count: 1 }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const remote = connectEtcd({ endpoints: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] });
  t.after(() => remote.close());
  let held = 0;
  const hold = (bytes: number): void => void (held = bytes);
  await remote.api.range({ key }, { caller: { connection: {}, address: '', aborted: false, hold } });
  assert.ok(held >= 100_000, `${held} bytes`);
});

test('a timeout that is too long for the eight digits of grpc-timeout is shortened', async (t) => {
  const timeouts: unknown[] = [];
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    if (headers[':path']?.endsWith('/Put')) timeouts.push(headers['grpc-timeout']);
    stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '12' }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const remote = connectEtcd({ endpoints: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] });
  t.after(() => remote.close());
  await assert.rejects(remote.api.put({ key: Uint8Array.of(1) }, { timeoutMs: 1e8 * 3_600_000 }));
  assert.match(timeouts.join(), /^\d{1,8}[HMS]$/);
});

test('a write that waits for its turn at a frozen member may go to another, and its deadline clears no suspicion', async (t) => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const [connected, turn] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const turns: CallLimiter = async (_method, _request, sending, send) => {
    if (sending.timeoutMs === 0) throw new KvError('DEADLINE');
    await turn.promise;
    return send(sending);
  };
  const channel = new EndpointChannel(
    parseEndpoint(`127.0.0.1:${(server.address() as AddressInfo).port}`),
    {
      clock: new NodeClock(),
      certificates: new CertificateProvider({}),
      keepaliveTimeMs: 0,
      keepaliveTimeoutMs: 0,
      createLimiter: () => turns,
    },
    () => connected.resolve(),
  );
  t.after(() => channel.close());
  await connected.promise;
  const put = (timeoutMs?: number) =>
    channel.unary(
      METHODS.put,
      { key: Uint8Array.of(1) },
      { token: undefined, requireLeader: false, timeoutMs, caller: { connection: {}, aborted: false } },
    );
  const waiting = put();
  channel.failed();
  channel.abandonReads();
  turn.resolve();
  await assert.rejects(waiting, { unavailable: true, notSent: true });
  const late = await put(0).catch((failure) => failure);
  assert.equal(late.toKvError().code, 'DEADLINE');
  recordFailure(channel, late, undefined);
  assert.deepEqual([channel.ready, channel.healthy], [true, false]);
});
