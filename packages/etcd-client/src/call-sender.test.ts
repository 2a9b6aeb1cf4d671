import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { NodeClock } from '@muster/process';
import { EndpointChannel } from './channel.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { connectEtcd } from './remote-etcd.ts';

const key = Uint8Array.of(1);
const reading = { compare: [], success: [{ type: 'range', range: { key } } as const], failure: [] };
const writing = { ...reading, failure: [{ type: 'put', put: { key } } as const] };

/** Its time passes only when the test says so. */
class HastyClock extends NodeClock {
  passedMs = 0;

  override nowMs(): number {
    return this.passedMs;
  }

  override schedule(delayMs: number, run: () => void) {
    return super.schedule(delayMs === CLIENT_LIMITS.silenceMs ? 1 : delayMs, run);
  }
}

/** Connects to a member that answers only when the test says so. */
async function connect(t: TestContext) {
  const streams: ServerHttp2Stream[] = [];
  const server = createServer().on('stream', (stream: ServerHttp2Stream) => {
    streams.push(stream.on('error', () => {}).resume());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const clock = new HastyClock();
  const remote = connectEtcd({ endpoints, clock });
  t.after(() => {
    remote.close();
    server.close();
    for (const stream of streams) stream.session?.destroy();
  });
  const received = async (count: number) => {
    while (streams.length < count) await once(server, 'stream');
    return streams;
  };
  return { api: remote.api, concurrency: remote.concurrency, received, clock };
}

function answer(stream: ServerHttp2Stream): void {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.alloc(5));
}

test('a member does not go on with reads whose client has gone, but finishes its writes', async (t) => {
  const { api, concurrency, received } = await connect(t);
  const caller = { connection: {}, aborted: false };
  const kept = [
    api.txn(writing, { caller }),
    api.leaseGrant({ id: 0n, ttlSeconds: 5 }, { caller }),
    api.leaseRevoke({ id: 1n }, { caller }),
    api.range({ key }, { caller, internal: true }),
    api.range({ key }, { caller: { connection: {}, aborted: false } }),
  ];
  await received(kept.length);
  const reads = [
    api.hash({ caller }),
    api.txn(reading, { caller }),
    concurrency.leader({ name: key }, { caller }),
  ];
  const streams = await received(kept.length + reads.length);
  caller.aborted = true;
  await Promise.all([
    ...reads.map((read) => assert.rejects(read, { code: 'CANCELED' })),
    ...streams.slice(kept.length).map((stream) => once(stream, 'close')),
  ]);
  streams.slice(0, kept.length).forEach(answer);
  await Promise.all(kept);
});

test('a write whose client has gone is canceled after a grace period, unless it cleans up', async (t) => {
  const { api, received, clock } = await connect(t);
  const caller = { connection: {}, aborted: false };
  const kept = [
    api.leaseRevoke({ id: 1n }, { caller, internal: true }),
    api.txn(writing, { caller: { connection: {}, aborted: false } }),
  ];
  await received(kept.length);
  const writes = [api.txn(writing, { caller }), api.deleteRange({ key, prevKv: true }, { caller })];
  await received(kept.length + writes.length);
  /** Resolves when the open calls have been looked at, which the cancellation of a read shows. */
  const looked = async (count: number) => {
    const reader = { connection: {}, aborted: false };
    const read = api.hash({ caller: reader });
    const streams = await received(count);
    reader.aborted = true;
    await assert.rejects(read, { code: 'CANCELED' });
    return streams;
  };
  const codes: string[] = [];
  for (const write of writes) write.catch(({ code }) => codes.push(code));
  // The time before the client left does not count.
  clock.passedMs += 60_000;
  caller.aborted = true;
  await looked(5);
  clock.passedMs += 2999;
  await looked(6);
  assert.equal(codes.length, 0);
  clock.passedMs += 1;
  const streams = await looked(7);
  streams.slice(0, kept.length).forEach(answer);
  await Promise.all(kept);
  assert.deepEqual(codes, ['CANCELED', 'CANCELED']);
  await Promise.all(streams.slice(2, 4).map((stream) => stream.closed || once(stream, 'close')));
});

test("a gateway's client cannot make a member count as failed by giving it no time", async (t) => {
  const { api, received } = await connect(t);
  const first = api.hash({});
  (await received(1)).forEach(answer);
  await first;
  const { mock } = t.mock.method(EndpointChannel.prototype, 'failed');
  const caller = { connection: {}, aborted: false };
  await assert.rejects(api.hash({ caller, timeoutMs: 50 }), { code: 'DEADLINE' });
  assert.equal(mock.callCount(), 0);
});

test('a read whose client has already gone is not sent, but a write is', async (t) => {
  const { api, received } = await connect(t);
  const caller = { connection: {}, aborted: true };
  await assert.rejects(api.hash({ caller }), { code: 'CANCELED' });
  const revoked = api.leaseRevoke({ id: 1n }, { caller });
  const streams = await received(1);
  streams.forEach(answer);
  await revoked;
  assert.equal(streams.length, 1);
});

test('abandoned reads are not canceled all at once, for which a member would close the connection', async (t) => {
  const { api, received } = await connect(t);
  const caller = { connection: {}, aborted: false };
  let ended = 0;
  const count = CLIENT_LIMITS.cancelsMax + 1;
  const reads = Array.from({ length: count }, () => api.hash({ caller }).catch(() => ended++));
  await received(count);
  caller.aborted = true;
  await reads[0];
  await new Promise((resolve) => process.nextTick(resolve));
  assert.equal(ended, count - 1);
  await Promise.all(reads);
});
