import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { run } from './run.ts';
import { memoryIo } from './testing/memory-io.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 5, raftTerm: 1 };

/** Runs a command against a cluster of which only these calls exist, until it ends or `stop` aborts. */
async function command(line: string, api: object, concurrency = {}, stop = new AbortController()) {
  const io = memoryIo('', {});
  const client = { api, concurrency, endpoints: [], options: () => ({}), close: () => undefined };
  const connect = async () => client as never;
  await run({ name: 'musterctl', argv: line.split(' '), io, signal: stop.signal, connect });
  return io.outText() + io.errText();
}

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
    leaseGrant: async () => ({ id: 1n, ttlSeconds: 0.9 }),
    leaseRevoke: async () => ({ header }),
    async leaseKeepAlive(_: unknown, { timeoutMs = 0 }: CallOptions) {
      // The first renewal is sent at 0, and its answer is slow.
      const isFirst = nowMs === 0;
      nowMs += isFirst ? 300 : timeoutMs;
      if (isFirst) return { header, id: 1n, ttlSeconds: 0.9 };
      throw new KvError('DEADLINE');
    },
  };
  const lock = async () => ({ header, key: Buffer.from('l/1') });
  assert.match(await command('lock l', api, { lock }), /session expired/);
  assert.equal(nowMs, 900);
});

for (const line of ['lock l', 'elect l me']) {
  test(`${line} goes on waiting when its member is lost, under a new lease`, async () => {
    const stop = new AbortController();
    const calls: string[] = [];
    let id = 0n;
    const api = {
      leaseGrant: async () => ({ id: ++id, ttlSeconds: 60 }),
      leaseRevoke: async (lease: { id: bigint }) => calls.push(`revoke ${lease.id}`),
    };
    const wait = async ({ lease }: { lease: bigint }) => {
      if (calls.push(`wait ${lease}`) > 1) stop.abort();
      throw new KvError('UNAVAILABLE');
    };
    await command(line, api, { lock: wait, campaign: wait }, stop);
    assert.deepEqual(calls, ['wait 1', 'revoke 1', 'wait 2', 'revoke 2']);
  });
}
