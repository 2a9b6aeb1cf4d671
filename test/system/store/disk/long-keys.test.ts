import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { binaryString, concatBytes, fromBinaryString, Prng, utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { type Bounds, type Command, checkLease, StateMachine } from '@muster/kv';
import { type LmdbEngine, openEngine } from '../../../../packages/disk/src/lmdb/engine.ts';
import { CHUNK_BYTES } from '../../../../packages/disk/src/lmdb/long-keys.ts';
import { tableNumber } from '../../../../packages/disk/src/lmdb/schema.ts';
import { Store } from '../../../../packages/disk/src/lmdb/store.ts';
import { writeOldFile } from '../../../../packages/disk/src/testing/old-file.ts';

const flush = (engine: LmdbEngine): Promise<void> =>
  new Promise((resolve, reject) => engine.flush((error) => (error ? reject(error) : resolve())));

/** Keys that share long prefixes and differ around every multiple of a chunk. */
function randomKey(prng: Prng): Uint8Array {
  const length = Math.max(1, prng.pick([0, 1, 2, 3, 4, 5, 33, 34, 36]) * CHUNK_BYTES + prng.int(-2, 2));
  const key = new Uint8Array(length).fill(prng.pick([0, 97, 255]));
  const differs = prng.pick([0.02, 0.2, 0.6]);
  for (let at = CHUNK_BYTES - 1; at < length + CHUNK_BYTES; at += CHUNK_BYTES) {
    const i = Math.min(at + prng.int(-1, 2), length - 1);
    if (prng.chance(differs)) key[i] = prng.pick([0, 1, 97, 254, 255]);
  }
  if (prng.chance(0.3)) key[length - 1] = prng.int(0, 255);
  return key;
}

function compare(engine: LmdbEngine, twin: Map<string, number>, bounds: Bounds, seed: number): void {
  const from = bounds.from ? binaryString(bounds.from) : '';
  const to = bounds.to && binaryString(bounds.to);
  const expected = [...twin].filter(([key]) => key >= from && (to === undefined || key < to));
  expected.sort(([a], [b]) => (a < b ? -1 : 1));
  if (bounds.reverse) expected.reverse();
  const got = [...engine.iterate('keys', bounds)].map(([key, value]) => [binaryString(key), value[0]]);
  // Not deepEqual: its message would print the keys.
  assert.equal(got.length, expected.length, `seed ${seed}`);
  assert.ok(
    got.every(([key, value], i) => key === expected[i]?.[0] && value === expected[i]?.[1]),
    `seed ${seed}`,
  );
}

test('keys of any length keep their order, whatever is written, deleted and flushed', async (t) => {
  expectMarks(
    t,
    'disk: open-unit-split-off-a-write-set',
    'disk: room-of-long-keys-emptied',
    'disk: link-of-long-keys-split',
  );
  for (let seed = 0; seed < 6; seed++) {
    const prng = new Prng(seed);
    const directory = mkdtempSync(`${tmpdir()}/muster-long-`);
    const engine = openEngine(directory);
    const twin = new Map<string, number>();
    for (let step = 0; step < 400; step++) {
      const key =
        prng.chance(0.4) && twin.size > 0 ? fromBinaryString(prng.pick([...twin.keys()])) : randomKey(prng);
      if (prng.chance(0.6)) {
        const value = prng.int(0, 255);
        engine.put('keys', key, Uint8Array.of(value));
        twin.set(binaryString(key), value);
      } else {
        engine.delete('keys', key);
        twin.delete(binaryString(key));
      }
      const probe = randomKey(prng);
      assert.equal(engine.get('keys', probe)?.[0], twin.get(binaryString(probe)));
      if (prng.chance(0.1)) engine.commit(step + 1);
      if (prng.chance(0.03)) await flush(engine);
      if (step % 10 !== 0) continue;
      const reverse = prng.chance(0.5);
      const bounds = {
        ...(prng.chance(0.7) && { from: randomKey(prng) }),
        ...(prng.chance(0.7) && { to: randomKey(prng) }),
      };
      compare(engine, twin, { ...bounds, reverse }, seed);
    }
    for (const key of twin.keys()) engine.delete('keys', fromBinaryString(key));
    assert.deepEqual([...engine.iterate('keys')], []);
    engine.commit(1000);
    await flush(engine);
    const { tables } = engine.store.environment;
    for (const table of tables.slice(0, -1))
      assert.equal([...table.getRange({} as never)].length, 0, 'markers stay behind');
    await engine.close();
    rmSync(directory, { recursive: true });
  }
});

test('a key of a megabyte and a half is as good as any', async () => {
  const directory = mkdtempSync(`${tmpdir()}/muster-long-`);
  const engine = openEngine(directory);
  const key = new Uint8Array(1_500_000).fill(120);
  const other = key.slice();
  other[1_499_999] = 121;
  engine.put('keys', other, Uint8Array.of(2));
  engine.put('keys', key, Uint8Array.of(1));
  engine.put('leaseKeys', key, Uint8Array.of(3));
  engine.commit(1);
  await flush(engine);
  assert.deepEqual(
    [...engine.iterate('keys')].map(([k, v]) => [k.length, v[0]]),
    [
      [1_500_000, 1],
      [1_500_000, 2],
    ],
  );
  assert.equal(engine.get('leaseKeys', key)?.[0], 3);
  assert.equal(engine.get('leaseKeys', other), undefined);
  await engine.close();
  rmSync(directory, { recursive: true });
});

test('a key that a raised request limit allows does not overflow the stack of a scan', async () => {
  const directory = mkdtempSync(`${tmpdir()}/muster-long-`);
  const engine = openEngine(directory);
  engine.put('keys', new Uint8Array(20_000_000).fill(120), Uint8Array.of(1));
  assert.deepEqual(
    [...engine.iterate('keys')].map(([key]) => key.length),
    [20_000_000],
  );
  await engine.close();
  rmSync(directory, { recursive: true });
});

function opened(t: TestContext): LmdbEngine {
  const directory = mkdtempSync(`${tmpdir()}/muster-long-`);
  const engine = openEngine(directory);
  t.after(async () => {
    await engine.close();
    rmSync(directory, { recursive: true });
  });
  return engine;
}

test('a scan that passes a key of a megabyte takes a few cursors, and none to resume behind it', (t) => {
  const engine = opened(t);
  const keys = [1, 2].map((last) => new Uint8Array(1_000_000).fill(120).fill(last, -1));
  for (const key of keys) engine.put('keys', key, Uint8Array.of(1));
  const scans = t.mock.method(Store.prototype, 'iterate');
  assert.equal([...engine.iterate('keys')].length, 2);
  assert.ok(scans.mock.callCount() < 20, `${scans.mock.callCount()} scans`);
  scans.mock.resetCalls();
  const [next] = engine.iterate('keys', { from: keys[1] as Uint8Array });
  assert.equal(next?.[0].at(-1), 2);
  assert.equal(scans.mock.callCount(), 2, 'one in the table and one in the last room');
});

test('long keys in a file of format version 1 are read, and new ones join them', async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/muster-long-`);
  t.after(() => rmSync(directory, { recursive: true }));
  const chunk = new Uint8Array(CHUNK_BYTES).fill(120);
  const marker = concatBytes(chunk, Uint8Array.of(0));
  const below = (room: Uint8Array) => createHash('sha256').update(room).update(chunk).digest();
  const first = below(new Uint8Array(32).fill(tableNumber('keys')));
  await writeOldFile(directory, 1, [
    ['keys', marker, new Uint8Array(0)],
    ['overflow', concatBytes(first, marker), new Uint8Array(0)],
    ['overflow', concatBytes(below(first), Uint8Array.of(120)), Uint8Array.of(1)],
  ]);

  const engine = openEngine(directory);
  const keyOf = (length: number) => new Uint8Array(length).fill(120);
  engine.put('keys', keyOf(9000), Uint8Array.of(2));
  assert.equal(engine.get('keys', keyOf(3801))?.[0], 1);
  const found = [...engine.iterate('keys')].map(([key, value]) => `${key.length}: ${value[0]}`);
  assert.deepEqual(found, ['3801: 1', '9000: 2']);
  await engine.close();
});

test('deleting long keys in order does not pass the earlier deletions again and again', async (t) => {
  const engine = opened(t);
  const keys = Array.from({ length: 200 }, (_, i) => utf8(String(1000 + i).padStart(2 * CHUNK_BYTES, 'a')));
  for (const key of keys) engine.put('leaseKeys', key, Uint8Array.of(1));
  engine.commit(1);
  await flush(engine);
  const scans = t.mock.method(Store.prototype, 'iterate');
  for (const key of keys.slice(0, -1)) engine.delete('leaseKeys', key);
  const starts = scans.mock.calls.map(({ arguments: [, bounds] }) => binaryString(bounds?.from ?? utf8('')));
  assert.ok(starts.length === 199 && starts.every((start, i) => start.endsWith(String(1000 + i))));
});

test("the permission for a lease, and the cost of a write, are found without reading all of the lease's long keys", (t) => {
  const machine = new StateMachine(opened(t), { minLeaseTtlSeconds: 1 });
  const apply = (command: Command) => assert.ok('result' in machine.apply(command, 'internal'), command.type);
  const long = 'a'.repeat(500_000);
  // The permission of `near` ends between the two keys, in their second chunk.
  const ends = { all: 'k0', none: 'j0', near: `k/${long.slice(0, 3000)}b` };
  for (const name of ['root', ...Object.keys(ends)]) {
    apply({ type: 'userAdd', name, hashedPassword: '', noPassword: true });
    apply({ type: 'roleAdd', name });
    apply({ type: 'userGrantRole', user: name, role: name });
  }
  for (const [name, end] of Object.entries(ends)) {
    const permission = { type: 'write', key: utf8('j'), rangeEnd: utf8(end) } as const;
    apply({ type: 'roleGrantPermission', name, permission });
  }
  apply({ type: 'authEnable' });
  apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 });
  apply({ type: 'put', put: { key: utf8(`k/${long}`), lease: 1n } });
  const mayRenew = (username: string): boolean => {
    try {
      checkLease(machine.auth, { username, authRevision: machine.auth.revision }, machine.leases, 1n);
      return true;
    } catch {
      return false;
    }
  };
  const scans = t.mock.method(Store.prototype, 'iterate');
  assert.deepEqual(Object.keys(ends).map(mayRenew), [true, false, true]);
  apply({ type: 'put', put: { key: utf8(`${ends.near}${long}`), lease: 1n } });
  assert.deepEqual(Object.keys(ends).map(mayRenew), [true, false, false]);
  for (const read of [{ lease: 1n }, { key: utf8('k'), rangeEnd: utf8('l'), values: false }])
    assert.equal(machine.weighReads([read]), Number.POSITIVE_INFINITY);
  assert.ok(scans.mock.callCount() < 50, `${scans.mock.callCount()} scans`);
});
