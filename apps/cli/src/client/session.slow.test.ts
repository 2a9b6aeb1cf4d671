import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, TxnRequest, WatchSink } from '@muster/kv';
import { run } from '../run.ts';
import { memoryIo } from '../testing/memory-io.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 5, raftTerm: 1 };

/** Runs a command against a cluster of which only these calls exist, until it ends or `stop` aborts. */
async function command(line: string, api: object, stop = new AbortController()) {
  const io = memoryIo('', {});
  const client = { api, endpoints: [], options: () => ({}), close: () => undefined };
  const connect = async () => client as never;
  await run({ name: 'musterctl', argv: line.split(' '), io, signal: stop.signal, connect });
  return io.outText() + io.errText();
}

const kv = { key: Buffer.from('l/1'), value: Buffer.from('me'), createRevision: 5, lease: 1n };
const found = (...kvs: object[]) => ({ type: 'range', range: { kvs } });

/** The calls of a queue in which the command's key is the only one. */
const alone = {
  leaseGrant: async () => ({ id: 1n, ttlSeconds: 60 }),
  txn: async ({ compare }: TxnRequest) => ({
    header,
    succeeded: true,
    responses: compare.length > 0 ? [{ type: 'put' }, found(kv)] : [found(kv), found()],
  }),
  watch: () => ({ resume() {}, cancel() {} }),
};

test('lease keep-alive outlasts a renewal that fails, but not one that is refused', async () => {
  const renewing = (...answers: (number | KvError)[]) =>
    command('lease keep-alive 1', {
      async leaseKeepAlive() {
        const ttlSeconds = answers.shift();
        if (ttlSeconds instanceof KvError) throw ttlSeconds;
        return { header, id: 1n, ttlSeconds };
      },
    });
  const [failed, refused] = await Promise.all([
    renewing(3, new KvError('UNAVAILABLE'), 0),
    renewing(3, new KvError('PERMISSION_DENIED'), 0),
  ]);
  assert.match(failed, /expired or revoked/);
  assert.match(refused, /permission denied/);
});

test('a lock whose renewals go unanswered is given up when its lease ends, not later', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const api = {
    ...alone,
    leaseGrant: async () => ({ id: 1n, ttlSeconds: 0.9 }),
    leaseRevoke: async () => ({ header }),
    async leaseKeepAlive(_: unknown, { timeoutMs = 0 }: EtcdCallOptions) {
      // The first renewal is sent at 0, and its answer is slow.
      const isFirst = nowMs === 0;
      nowMs += isFirst ? 300 : timeoutMs;
      if (isFirst) return { header, id: 1n, ttlSeconds: 0.9 };
      throw new KvError('DEADLINE');
    },
  };
  assert.match(await command('lock l', api), /session expired/);
  assert.equal(nowMs, 900);
});

test('a lost lock is reported without a long wait for a cluster that does not answer', async () => {
  let waitedMs: number | undefined;
  const api = {
    ...alone,
    leaseGrant: async () => ({ id: 1n, ttlSeconds: 0.03 }),
    leaseKeepAlive: async () => ({ header, id: 1n, ttlSeconds: 0 }),
    async leaseRevoke(_: unknown, { timeoutMs = Infinity }: EtcdCallOptions) {
      waitedMs = timeoutMs;
      throw new KvError('DEADLINE');
    },
  };
  assert.match(await command('lock l', api), /session expired/);
  assert.ok(waitedMs !== undefined && waitedMs <= 250, `${waitedMs}`);
});

for (const line of ['lock l', 'elect l me']) {
  test(`${line} goes on under the same lease when its member is lost`, async () => {
    const stop = new AbortController();
    const calls: string[] = [];
    const api = {
      leaseGrant: async () => ({ id: BigInt(calls.push('grant')), ttlSeconds: 60 }),
      leaseRevoke: async ({ id }: { id: bigint }) => calls.push(`revoke ${id}`),
      async txn(request: TxnRequest) {
        if (calls.push(request.compare.length > 0 ? 'enter' : 'look') % 2 === 0)
          throw new KvError('UNAVAILABLE');
        return alone.txn(request);
      },
      watch() {
        stop.abort();
        return alone.watch();
      },
    };
    assert.match(await command(line, api, stop), /^l\/1\n/);
    assert.deepEqual(calls, ['grant', 'enter', 'enter', 'look', 'look', 'revoke 1']);
  });
}

test('a holder notices that its key is gone although a compaction has hidden the deletion', async () => {
  const api = {
    ...alone,
    leaseRevoke: async () => ({ header }),
    range: async () => ({ header, kvs: [] }),
    watch(_: unknown, sink: WatchSink) {
      sink({ type: 'canceled', header, compactRevision: 9, reason: '' });
      return alone.watch();
    },
  };
  assert.match(await command('lock l', api), /session expired/);
});

test('a lock is given back although the cluster is away when its job ends', async () => {
  let revokes = 0;
  const leaseRevoke = async () => {
    if (++revokes < 3) throw new KvError('UNAVAILABLE');
  };
  assert.equal(await command('lock l true', { ...alone, leaseRevoke }), '');
  assert.equal(revokes, 3);
});

for (const [line, when, first] of [
  [
    'elect l me',
    'after an outage that ended its watch',
    { type: 'canceled', header, compactRevision: 0, reason: 'no leader' },
  ],
  ['lock l', 'before its watch began', { type: 'created', header: { ...header, clusterId: 9n } }],
] as const) {
  test(`${line} notices a restore ${when}, without a renewal`, async () => {
    const stop = new AbortController();
    const messages = [first];
    let reads = 0;
    const api = {
      ...alone,
      leaseRevoke: async () => ({ header }),
      leaseKeepAlive: async () => stop.abort(),
      async range() {
        if (reads++ === 0 && first.type === 'canceled') throw new KvError('UNAVAILABLE');
        return { header, kvs: [] };
      },
      watch(_: unknown, sink: WatchSink) {
        for (const message of messages.splice(0)) sink(message);
        return alone.watch();
      },
    };
    assert.match(await command(line, api, stop), /session expired/);
  });
}
