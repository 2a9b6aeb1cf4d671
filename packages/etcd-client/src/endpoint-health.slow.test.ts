import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { ERRORS, type ErrorRow } from '@muster/contract';
import { encode, METHODS, NO_HEADER } from '@muster/etcd';
import { NodeClock } from '@muster/process';
import { until } from '../../../test/support/until.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { connectEtcd } from './remote-etcd.ts';

const framed = (message: Uint8Array) => Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]);

/** Stands in for a member. Without a cluster id it answers 502, like a proxy whose member is gone. */
async function member(t: TestContext, clusterId: bigint | undefined, epoch = 'e') {
  const sessions = new Set<Http2Session>();
  const self = {
    clusterId,
    epoch,
    puts: 0,
    isFrozen: false,
    refusal: undefined as ErrorRow | undefined,
    url: '',
    calls: new EventEmitter(),
    stop() {
      server.close();
      for (const session of sessions) session.destroy();
    },
  };
  const server = createServer().on('session', (session) => sessions.add(session));
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    stream.on('error', () => {}).resume();
    if (path === METHODS.put.path) self.puts++;
    self.calls.emit(String(path));
    if (self.isFrozen) return;
    if (self.clusterId === undefined) return stream.respond({ ':status': 502 }, { endStream: true });
    if (self.refusal && path !== METHODS.watch.path) {
      const status = { 'grpc-status': self.refusal.grpc, 'grpc-message': encodeURI(self.refusal.text) };
      return stream.respond({ 'content-type': 'application/grpc', ...status }, { endStream: true });
    }
    const header = { ...NO_HEADER, clusterId: self.clusterId };
    stream.respond(
      { 'content-type': 'application/grpc', ...(self.epoch !== '' && { 'muster-epoch': self.epoch }) },
      { waitForTrailers: true },
    );
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    // Every response begins with its header, so this one serves for all methods.
    stream.end(framed(encode(METHODS.leaseRevoke.response, { header })));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  self.url = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  t.after(self.stop);
  return Object.assign(self, {
    become(id: bigint) {
      self.clusterId = id;
      for (const session of sessions) session.destroy();
    },
  });
}

/** The first choice waits for every endpoint, so that it does not depend on the speed of the machine. */
class PatientClock extends NodeClock {
  override schedule(delayMs: number, run: () => void) {
    return super.schedule(delayMs === CLIENT_LIMITS.firstChoiceMs ? 60_000 : delayMs, run);
  }
}

function clientOf(t: TestContext, members: readonly { readonly url: string }[]) {
  const reports = new EventEmitter();
  const reported = once(reports, 'text').then(String);
  const remote = connectEtcd({
    endpoints: members.map(({ url }) => url),
    clock: new PatientClock(),
    onForeignEndpoint: (text) => reports.emit('text', text),
  });
  t.after(() => remote.close());
  const key = Uint8Array.of(1);
  const put = (timeoutMs = 10_000) => remote.api.put({ key }, { timeoutMs });
  const read = async () => (await remote.api.range({ key })).header.clusterId;
  const renew = () => remote.api.leaseKeepAlive({ id: 0n });
  return { put, read, renew, reported };
}

test('an endpoint of another cluster gets no call, even while it is the only one', async (t) => {
  const [foreign, a, b] = await Promise.all([member(t, 2n), member(t, 1n), member(t, 1n)]);
  const { put, reported } = clientOf(t, [foreign, a, b]);
  for (let i = 0; i < 6; i++) await put();
  assert.equal(foreign.puts, 0);
  assert.match(await reported, new RegExp(`${foreign.url} is not used, because it serves cluster 2 `));
  a.stop();
  b.stop();
  for (let i = 0; i < 3; i++) await assert.rejects(put(100));
  assert.equal(foreign.puts, 0);
});

test('of two stores with one cluster id, the first listed is used', async (t) => {
  const [first, second] = await Promise.all([member(t, 1n, 'x'), member(t, 1n, 'y')]);
  const { put, reported } = clientOf(t, [first, second]);
  for (let i = 0; i < 4; i++) await put();
  assert.deepEqual([first.puts, second.puts], [4, 0]);
  assert.match(await reported, /epoch y.* and not .*epoch x/);
});

test('a cluster that is founded anew is followed, also behind fewer endpoints', async (t) => {
  const [a, b, c] = await Promise.all([member(t, 1n), member(t, 1n), member(t, 1n)]);
  const { put, read } = clientOf(t, [a, b, c]);
  while (a.puts === 0 || b.puts === 0 || c.puts === 0) await put();
  for (const each of [a, b, c]) each.become(3n);
  assert.equal(await read(), 3n);
  const { puts } = c;
  while (c.puts === puts) await put().catch(() => {});
  a.stop();
  b.stop();
  c.become(4n);
  assert.equal(await read(), 4n);
});

test('a half-dead endpoint gets no write until it answers again', async (t) => {
  const [good, failing, dead] = await Promise.all([member(t, 1n), member(t, 1n), member(t, undefined)]);
  const { put } = clientOf(t, [good, failing, dead]);
  const putUntil = async (isDone: () => boolean) => {
    const failures: unknown[] = [];
    await until(async () => {
      await put().catch((error) => failures.push(error));
      return isDone();
    });
    assert.deepEqual(failures, []);
  };
  await putUntil(() => failing.puts > 0);
  failing.clusterId = undefined;
  await assert.rejects(async () => {
    for (;;) await put();
  });
  const { puts } = failing;
  let isChecked = false;
  failing.calls.once(METHODS.range.path, () => {
    isChecked = true;
  });
  await putUntil(() => isChecked);
  assert.deepEqual([failing.puts, dead.puts], [puts, 0]);
  failing.clusterId = 1n;
  await putUntil(() => failing.puts > puts);
});

test('a joining member that has no epoch yet does not shut out the member beside it', async (t) => {
  const [joining, voter] = await Promise.all([member(t, 1n, ''), member(t, 1n)]);
  await clientOf(t, [joining, voter]).put();
  assert.deepEqual([joining.puts, voter.puts], [0, 1]);
});

test('a proxy that names no cluster takes over from a member that is connected but fails', async (t) => {
  // etcd's grpc-proxy refuses a watch with an empty header.
  const [direct, dead, proxy] = await Promise.all([member(t, 1n), member(t, undefined), member(t, 0n)]);
  const { put } = clientOf(t, [direct, dead, proxy]);
  await put();
  direct.clusterId = undefined;
  await assert.rejects(put());
  for (let i = 0; i < 3; i++) await put();
  assert.deepEqual([direct.puts, dead.puts, proxy.puts], [2, 0, 3]);
});

test('reads leave a frozen member before their deadline, and a write stays with it', async (t) => {
  const [a, b] = await Promise.all([member(t, 1n), member(t, 1n)]);
  const { put, read } = clientOf(t, [a, b]);
  while (a.puts === 0 || b.puts === 0) await put();
  a.isFrozen = true;
  const before = a.puts + b.puts;
  let ended = 0;
  for (let i = 0; i < 2; i++)
    put(20_000).then(
      () => ended++,
      () => {},
    );
  // These have no deadline, and the stand-in answers pings.
  await Promise.all([read(), read()]);
  assert.deepEqual([a.puts + b.puts - before, ended], [2, 1]);
  for (let i = 0; i < 4; i++) await put();
});

for (const code of ['DISK_FULL', 'DISK_FAILED', 'TOO_MANY_OPEN_FILES', 'NO_LEADER'] as const) {
  test(`a write refused with ${code} goes to another member, and fails if all refuse`, async (t) => {
    const members = await Promise.all([member(t, 1n), member(t, 1n)]);
    const [unfit, other] = members;
    const { put } = clientOf(t, members);
    // A member gets no calls until it is connected and checked.
    while (unfit.puts === 0 || other.puts === 0) await put();
    for (const one of members) one.puts = 0;
    unfit.refusal = ERRORS[code];
    for (let i = 0; i < 6; i++) await put();
    assert.deepEqual([unfit.puts, other.puts], [1, 6]);
    other.refusal = ERRORS[code];
    await assert.rejects(put(), { code });
    assert.deepEqual([unfit.puts, other.puts], [2, 7]);
  });
}

test('a write that may have been applied, or that the whole cluster refuses, is sent once', async (t) => {
  const members = await Promise.all([member(t, 1n), member(t, 1n)]);
  const { put } = clientOf(t, members);
  const codes = ['STOPPED', 'TIMEOUT', 'NO_SPACE', 'CORRUPT', 'TOO_MANY_REQUESTS'] as const;
  for (const code of codes) {
    for (const one of members) one.refusal = ERRORS[code];
    await assert.rejects(put(), { code });
  }
  assert.equal(members[0].puts + members[1].puts, codes.length);
});

test('renewals leave a frozen member although no other call waits there', async (t) => {
  const [a, b] = await Promise.all([member(t, 1n), member(t, 1n)]);
  const { put, renew } = clientOf(t, [a, b]);
  while (a.puts === 0 || b.puts === 0) await put();
  a.isFrozen = true;
  // One goes to each member. They have no deadline.
  await Promise.all([renew(), renew()]);
});
