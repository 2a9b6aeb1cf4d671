import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FakeTransport } from '../../test/fake-transport.ts';
import { createKv, type ListOptions } from '../kv/kv.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { RestClient } from '../transport/rest-client.ts';
import { withListRetry } from './list-retry.ts';

/** Keys with their mod revisions. */
type State = Readonly<Record<string, number>>;

const BEFORE = { b: 3, d: 2, f: 4 };

/** Lists in pages of two. A compaction overtakes the second page of every state but the last. */
async function listed(states: readonly State[], options: ListOptions<string> = {}): Promise<string> {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  let at = 0;
  transport.respond = ({ url }) => {
    const from = Number(new URL(url).searchParams.get('cursor'));
    if (from > 0 && at < states.length - 1) {
      at++;
      return { status: 410, body: { code: 'COMPACTED', retryable: false } };
    }
    const all = Object.entries(states[at] ?? {}).map(([key, modRevision]) => ({
      key,
      modRevision,
      value: '',
    }));
    const next = from + 2 < all.length && { nextCursor: String(from + 2) };
    return { status: 200, body: { items: all.slice(from, from + 2), ...next } };
  };
  const endpoints = new Endpoints(['a:1'], clock, prng);
  const kv = withListRetry(createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} })));
  let keys = '';
  try {
    for await (const { key } of kv.list('', options)) keys += key;
    return keys;
  } catch (error) {
    const { code, retryable } = error as { code: string; retryable: boolean };
    return `${keys} ${code} ${retryable}`;
  }
}

test('a listing goes on after a compaction between its pages if what it has delivered is unchanged', async () => {
  assert.equal(await listed([BEFORE, BEFORE, { b: 3, d: 2, e: 9, g: 8, h: 7 }]), 'bdegh');
  assert.equal(await listed([BEFORE, { b: 3, d: 2 }]), 'bd');
});

test('a listing does not mix two revisions, and fails as retryable instead', async () => {
  const changes = [{ b: 9, d: 2, f: 4 }, { a: 9, d: 2 }, { a: 9, ...BEFORE }, { d: 2, f: 3 }, { b: 3 }, {}];
  for (const after of changes) assert.equal(await listed([BEFORE, after]), 'bd READ_OVERTAKEN true');
});

test('a listing that is overtaken again and again gives up', async () => {
  assert.equal(await listed(Array(20).fill(BEFORE)), 'bd READ_OVERTAKEN true');
});

test('a listing that names its revision is told of the compaction', async () => {
  assert.equal(await listed([BEFORE, BEFORE], { at: 4 }), 'bd COMPACTED false');
});
