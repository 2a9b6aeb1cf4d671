import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { decodeRaftMeta, encodeRaftMeta } from './raft-meta.ts';

test('the raft record survives its codec', async () => {
  const ids = fc.array(fc.bigInt({ min: 1n, max: (1n << 64n) - 1n }), { maxLength: 9 });
  const number = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
  await fc.assert(
    fc.property(
      fc.record(
        {
          index: number,
          term: number,
          confState: fc.record(
            {
              voters: ids,
              learners: ids,
            },
            { noNullPrototype: true },
          ),
        },
        { noNullPrototype: true },
      ),
      (meta) => assert.deepEqual(decodeRaftMeta(encodeRaftMeta(meta)), meta),
    ),
  );
});

test('a record of another version is refused', () => {
  assert.throws(() => decodeRaftMeta(new Uint8Array(40)), /version 0, expected 1/);
});

test('the record has the bytes of existing data directories, snapshots and backups, and is never joint', () => {
  const hex =
    '0100000000000000000700000000000000020002000000000000000100000000000000020000000100000000000000030000';
  const bytes = Uint8Array.from(Buffer.from(hex, 'hex'));
  const meta = { index: 7, term: 2, confState: { voters: [1n, 2n], learners: [3n] } };
  assert.deepEqual(decodeRaftMeta(bytes), meta);
  assert.deepEqual(encodeRaftMeta(meta), bytes);
  for (const reserved of [1, 37, 49]) {
    assert.throws(() => decodeRaftMeta(bytes.with(reserved, 1)), /joint configuration/);
  }
});
