import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { ERRORS } from '@muster/contract';
import { encode, METHODS, NO_HEADER } from '@muster/etcd';
import { NodeClock } from '@muster/process';
import { EndpointChannel } from './channel.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { connectEtcd } from './remote-etcd.ts';

const key = Uint8Array.of(1);

/** Stands in for a member. While it is cut off it answers only what it can answer alone. */
async function member(t: TestContext, memberId: bigint) {
  const self = { url: '', isCutOff: false, isLate: false, reads: 0 };
  const sessions: Http2Session[] = [];
  const server = createServer().on('session', (session) => sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path, token }) => {
    stream
      .on('error', () => {})
      .once('data', (frame: Buffer) => {
        const read = path === METHODS.range.path ? METHODS.range.request.read(frame.subarray(5)) : undefined;
        if (read) self.reads++;
        // The calls' token has expired at the members that they did not go to.
        const login = !token ? ERRORS.USER_EMPTY : read?.countOnly && ERRORS.INVALID_AUTH_TOKEN;
        const refusal = read && (login || (self.isLate && ERRORS.TIMEOUT));
        const isAlone = path === METHODS.watch.path || read?.serializable || refusal;
        // A lock is never granted.
        if (stream.destroyed || (self.isCutOff && !isAlone) || path === METHODS.lock.path) return;
        const head = { 'content-type': 'application/grpc' };
        if (refusal) {
          const status = { 'grpc-status': refusal.grpc, 'grpc-message': encodeURI(refusal.text) };
          return stream.respond({ ...head, ...status }, { endStream: true });
        }
        stream.respond(head, { waitForTrailers: true });
        stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
        const body = encode(METHODS.leaseRevoke.response, {
          header: { ...NO_HEADER, clusterId: 1n, memberId },
        });
        stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, body.length), body]));
      });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  self.url = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  t.after(() => {
    server.close();
    for (const session of sessions) session.destroy();
  });
  return self;
}

/** Time stands still, stalls are looked for often, and the grace ends when the test says so. */
class StallClock extends NodeClock {
  readonly events = new EventEmitter();

  override nowMs(): number {
    return 0;
  }

  override schedule(delayMs: number, run: () => void) {
    if (delayMs === CLIENT_LIMITS.stallMs) {
      return super.schedule(5, () => {
        run();
        this.events.emit('look');
      });
    }
    if (delayMs === CLIENT_LIMITS.stallGraceMs) this.events.emit('grace', run);
    // The slower check for silence must not be what moves a call.
    const isHeld = delayMs === CLIENT_LIMITS.stallGraceMs || delayMs === CLIENT_LIMITS.silenceMs;
    return isHeld ? super.schedule(0, () => {}) : super.schedule(delayMs, run);
  }
}

async function cluster(t: TestContext) {
  const members = await Promise.all([0n, 1n, 2n].map((id) => member(t, id)));
  const clock = new StallClock();
  const remote = connectEtcd({ endpoints: members.map(({ url }) => url), clock, balance: 'sticky' });
  t.after(() => remote.close());
  for (const { url } of members) await remote.direct(url).range({ key, serializable: true }, { token: 't' });
  const at = async (answer: Promise<{ header: { memberId: bigint } }>) =>
    Number((await answer).header.memberId);
  const read = (serializable = false, options = {}) =>
    at(remote.api.range({ key, serializable }, { token: 't', ...options }));
  const renew = () => at(remote.api.leaseKeepAlive({ id: 0n }, { token: 't' }));
  const first = await read(true);
  const [own, next, last] = [0, 1, 2].map((i) => members[(first + i) % 3]);
  assert.ok(own && next && last);
  const grace = async () => (await once(clock.events, 'grace'))[0] as () => void;
  const looks = async () => {
    for (let i = 0; i < 10; i++) await once(clock.events, 'look');
  };
  const caller = { connection: {}, aborted: false };
  const lock = () =>
    remote.concurrency.lock({ name: key, lease: 1n }, { caller, timeoutMs: CLIENT_LIMITS.silenceMs + 100 });
  return { read, renew, lock, first, own, next, last, grace, looks };
}

for (const kind of ['read', 'renew'] as const) {
  test(`a call to ${kind} leaves a member that is cut off, for one that answers but does not know its token`, async (t) => {
    const { first, own, next, grace, ...calls } = await cluster(t);
    own.isCutOff = next.isCutOff = true;
    const waiting = calls[kind]();
    const endGrace = await grace();
    assert.equal(await calls.read(true), first);
    endGrace();
    assert.equal(await waiting, (first + 2) % 3);
    own.isCutOff = false;
    assert.equal(await calls.read(true), (first + 2) % 3);
  });
}

test('a slow member that completes other calls is kept, and no call is sent twice', async (t) => {
  const { read, first, own, next, last, grace } = await cluster(t);
  own.isCutOff = true;
  const before = next.reads + last.reads;
  const graced = grace();
  for (let i = 0; i < 20; i++) read().catch(() => {});
  const endGrace = await graced;
  // This follows the others on their connection.
  await read(true);
  assert.ok(next.reads + last.reads - before <= 2);
  own.isCutOff = false;
  await read();
  endGrace();
  assert.equal(await read(true), first);
});

test('a stall that follows to the next member does not move the calls again at once', async (t) => {
  const { read, own, next, last, grace, looks } = await cluster(t);
  own.isCutOff = next.isCutOff = true;
  const waiting = read();
  (await grace())();
  await waiting;
  last.isCutOff = true;
  const before = last.reads;
  read().catch(() => {});
  await looks();
  await read(true);
  assert.equal(last.reads - before, 2);
});

test("a client's wait for a lock that times out does not move the others from a healthy member", async (t) => {
  const { read, lock, first } = await cluster(t);
  await assert.rejects(lock(), { code: 'DEADLINE' });
  // The later reads follow the two calls of the probe on their connection.
  for (let i = 0; i < 10; i++) assert.equal(await read(true), first);
});

test("a client's timeout leads away from a member that then fails the gateway's own check", async (t) => {
  const { read, lock, first, own } = await cluster(t);
  own.isCutOff = true;
  const { failed } = EndpointChannel.prototype;
  const hasFailed = new Promise((resolve) =>
    t.mock.method(EndpointChannel.prototype, 'failed', function (this: EndpointChannel) {
      resolve(failed.call(this));
    }),
  );
  await assert.rejects(lock(), { code: 'DEADLINE' });
  await hasFailed;
  assert.notEqual(await read(true), first);
});

test("a client's read that a member gives up is retried at another", async (t) => {
  const { read, first, own } = await cluster(t);
  own.isLate = true;
  assert.notEqual(
    await read(false, { caller: { connection: {}, aborted: false }, timeoutMs: 10_000 }),
    first,
  );
});
