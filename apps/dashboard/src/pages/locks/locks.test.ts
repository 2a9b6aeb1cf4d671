import assert from 'node:assert/strict';
import { test } from 'node:test';
import { binarySearch } from '@muster/base';
import { prefixRange } from '../../api/key-ranges.ts';
import { groupLocks } from './queues.ts';
import { search } from './search.ts';

const REVISIONS = { createRevision: 1, modRevision: 1, version: 1 };
const LEASE = '00000000000000ab';

test('holders come first, and waiters in the order of their arrival', () => {
  const keys = ['a/b/3', 'z/9', 'z/1', 'a/4', 's/queue=5', 's/place=1', 's/place=0', 'z/name'];
  const entries = keys.map((key, i) => {
    const leaseId = (/\d$/.exec(key)?.[0] ?? '7').padStart(16, '0');
    return { ...REVISIONS, key, value: '', createRevision: i, leaseId };
  });
  const { locks, others } = groupLocks(entries.toReversed());
  assert.deepEqual(
    locks.map(({ name, nested, contenders }) => [
      name,
      nested,
      ...contenders.map((one) => `${one.position} ${one.entry.key}`),
    ]),
    [
      ['a', 'a/b', '1 a/4'],
      ['a/b', undefined, '0 a/b/3'],
      ['s', undefined, '0 s/place=0', '0 s/place=1', '1 s/queue=5'],
      ['z', undefined, '0 z/9', '1 z/1'],
    ],
  );
  assert.deepEqual(others, entries.slice(-1));
});

/** Searches sorted keys, of which those that end in `/ab` are locks. */
async function searchAmong(keys: readonly string[], prefix = '') {
  const found = await search(
    { prefix, ranges: [prefixRange(prefix)] },
    async ({ start = '', end, limit }) => {
      const indexOf = (bound: unknown) =>
        binarySearch(keys.length, (i) => (keys[i] as string) < String(bound));
      const [from, to] = [indexOf(start), end === undefined ? keys.length : indexOf(end)];
      const page = keys.slice(from, Math.min(to, from + Number(limit)));
      const items = page.map((key) => ({ ...REVISIONS, key, ...(key.endsWith('/ab') && { lease: LEASE }) }));
      return { revision: 1, cursor: '', count: to - from, items, more: from + page.length < to };
    },
  );
  return { ...found, entries: found.entries.map(({ key }) => key) };
}

const many = (getKey: (digits: string) => string) =>
  Array.from({ length: 200_000 }, (_, i) => getKey(String(i).padStart(6, '0')));

test('the search passes very many other keys, however they are arranged, and says what it skipped', async () => {
  for (const folderDigits of [0, 2, 3, 6]) {
    const bulk = many((digits) => `app/bulk/${digits.slice(0, folderDigits)}/${digits}`);
    const { entries, skipped, next } = await searchAmong(['a/ab', ...bulk, 'app/job/ab']);
    assert.deepEqual([entries, next], [['a/ab', 'app/job/ab'], undefined]);
    assert.ok(skipped.length > 0 && skipped.every((one) => one.startsWith('app/bulk/')), skipped.join());
  }
  assert.deepEqual((await searchAmong([...many((digits) => `k${digits}`), 'z/ab'])).entries, ['z/ab']);
});

test('a search that has read its share of keys says where to go on', async () => {
  const { entries, next } = await searchAmong(many((digits) => `${digits}/ab`));
  assert.equal(next, `${entries.at(-1)}\0`);
});
