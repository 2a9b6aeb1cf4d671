import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { EtcdCallOptions } from '@muster/kv';
import { startGrpc } from '../../etcd/test/grpc-harness.ts';
import { KeepAlives } from './lease-keep-alives.ts';
import { CLIENT_LIMITS, type ClientCounts } from './limits.ts';
import { connectEtcd } from './remote-etcd.ts';

/** The member behind these keepalives answers single calls, but nothing on a stream. `streams` lists what each stream was sent. */
function connectSilentMember(counts?: ClientCounts) {
  const streams: unknown[][] = [];
  const channel = {
    endpoint: { url: 'http://member' },
    duplex() {
      const sent: unknown[] = [];
      streams.push(sent);
      return Object.assign(new EventEmitter(), { write: (request: unknown) => sent.push(request) });
    },
    unary: async () => ({ ttlSeconds: 7 }),
    awaitRenewal: (answer: unknown) => answer,
  };
  const attempt = (_: boolean, options: EtcdCallOptions, call: (...args: unknown[]) => unknown) =>
    call(channel, options);
  return { keepAlives: new KeepAlives({ clock: new ManualClock(), attempt } as never, counts), streams };
}

test("one token's unanswered renewals spread evenly over a bounded number of streams", () => {
  const { keepAlives, streams } = connectSilentMember();
  const { keepAliveStreams } = CLIENT_LIMITS;
  for (let i = 0; i < 100 * keepAliveStreams; i++) void keepAlives.renew(1n, { token: 'busy' });

  assert.deepEqual(
    streams.map((sent) => sent.length),
    Array(keepAliveStreams).fill(100),
  );
});

test("streams that are open for many tokens do not fail another token's renewal", async () => {
  for (const counts of [undefined, { watches: 1, streamGroups: 3 }]) {
    const { keepAlives } = connectSilentMember(counts);
    for (let i = 0; i < (counts ?? CLIENT_LIMITS).streamGroups; i++)
      void keepAlives.renew(1n, { token: `${i}` });
    assert.equal((await keepAlives.renew(1n, { token: 'another' })).ttlSeconds, 7);
  }
});

/** Runs `work` while each iteration of the event loop takes 5 ms, as in a busy gateway. Returns the number of iterations. */
async function countBusyIterations(work: () => Promise<unknown>): Promise<number> {
  const neverChanges = new Int32Array(new SharedArrayBuffer(4));
  let iterations = 0;
  const block = (): void => {
    iterations++;
    Atomics.wait(neverChanges, 0, 0, 5);
    next = setImmediate(block);
  };
  let next = setImmediate(block);
  await work().finally(() => clearImmediate(next));
  return iterations;
}

test('a busy process sends several renewals in each iteration of its event loop', async (t) => {
  const rig = await startGrpc();
  const remote = connectEtcd({ endpoints: [`127.0.0.1:${rig.port}`] });
  t.after(async () => {
    remote.close();
    await rig.close();
  });
  await rig.api.leaseGrant({ id: 1n, ttlSeconds: 60 });
  const renew = () => remote.api.leaseKeepAlive({ id: 1n });
  await renew();

  const renewals = 256;
  const iterations = await countBusyIterations(() => Promise.all(Array.from({ length: renewals }, renew)));
  assert.ok(iterations < renewals / 4, `${renewals} renewals took ${iterations} iterations`);
});
