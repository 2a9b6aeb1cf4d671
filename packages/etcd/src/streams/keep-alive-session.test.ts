import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import { createRoutes, type StreamRoute } from '../routes.ts';
import type { RpcEncoding } from '../rpc/encoding.ts';
import { METHODS } from '../rpc/methods.ts';
import type { Backend } from './session.ts';

type Lease = { readonly id: bigint };
const PLAIN = { decode: (_: unknown, input: Lease) => input, encode: (_: unknown, out: Lease) => out };

/** A server whose store is the test: each renewal waits in `asked` until the test settles it. */
function server() {
  const asked: { readonly address: string; answer(): void; deny(): void }[] = [];
  const leaseKeepAlive = ({ id }: Lease, { caller }: { caller: { address: string } }) => {
    const { promise, resolve, reject } = Promise.withResolvers<Lease>();
    const deny = () => reject(new KvError('PERMISSION_DENIED'));
    asked.push({ address: caller.address, answer: () => resolve({ id }), deny });
    return promise;
  };
  const backend = { api: { leaseKeepAlive }, clock: new ManualClock() } as unknown as Backend;
  const route = createRoutes(backend, PLAIN as unknown as RpcEncoding<Lease, Lease>).find(
    ({ method }) => method === METHODS.leaseKeepAlive,
  ) as StreamRoute<Lease, Lease>;

  /** Opens a stream whose client has sent the ids from 1 to `requests`, and has then ended its input. */
  function open(requests: number, address = '10.0.0.1') {
    const seen: (bigint | string)[] = [];
    const client = { seen, reads: true };
    let taken = 0;
    const resumeInput = () => {
      while (taken < requests && session.ready) session.message({ id: BigInt(++taken) });
      if (taken === requests) session.inputEnded();
    };
    const session = route.open({
      options: { caller: { connection: {}, address, aborted: false } },
      send: ({ id }) => seen.push(id) > 0 && client.reads,
      end(error) {
        seen.push(error?.message ?? 'end');
        session.close();
      },
      resumeInput,
      retain: () => true,
    });
    resumeInput();
    return Object.assign(client, { session });
  }

  async function answerAll(): Promise<void> {
    for (const { answer } of asked.splice(0)) answer();
    await nextIteration();
  }
  return { asked, open, answerAll };
}

test('the renewals of one stream do not wait for each other, and their responses keep their order', async () => {
  const { asked, open } = server();
  const { seen } = open(3);
  assert.equal(asked.length, 3);
  asked[2]?.answer();
  asked[1]?.answer();
  await nextIteration();
  assert.deepEqual(seen, []);
  asked[0]?.answer();
  await nextIteration();
  assert.deepEqual(seen, [1n, 2n, 3n, 'end']);
});

test('a failed renewal ends the stream after the responses before it, and no more are begun', async () => {
  const { asked, open } = server();
  const { seen } = open(1000);
  const begun = asked.length;
  asked[3]?.answer();
  asked[2]?.deny();
  await nextIteration();
  asked[0]?.answer();
  await nextIteration();
  asked[1]?.answer();
  await nextIteration();
  assert.deepEqual(seen, [1n, 2n, 'etcdserver: permission denied']);
  assert.equal(asked.length, begun);
});

test('a client that reads nothing gets the responses that were under way, and the rest once it reads', async () => {
  const { asked, open, answerAll } = server();
  const client = open(200);
  client.reads = false;
  await answerAll();
  assert.deepEqual([client.seen.length, asked.length], [128, 0]);
  client.reads = true;
  client.session.room();
  await answerAll();
  assert.deepEqual(client.seen.slice(-2), [200n, 'end']);
});

test('all streams share one limit, which counts the renewals of closed streams until they end', async () => {
  const { asked, open, answerAll } = server();
  for (let i = 0; i < 100; i++) open(1000, `10.0.0.${i}`).session.close();
  assert.equal(asked.length, 100 + 512);
  await answerAll();
  open(1000);
  assert.equal(asked.length, 128);
});

test('streams that flood leave an equal part to a stream of their address, and half to another address', async () => {
  for (const [address, floods, expected] of [
    ['10.0.0.1', 7, 1 + 512 / 8],
    ['10.0.0.2', 2000, 128],
  ] as const) {
    const { open, answerAll } = server();
    for (let i = 0; i < floods; i++) open(100_000);
    const { seen } = open(100_000, address);
    await answerAll();
    await answerAll();
    const before = seen.length;
    await answerAll();
    assert.equal(seen.length - before, expected);
  }
});
