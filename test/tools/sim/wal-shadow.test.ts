import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Wal, WalError } from '@muster/member';
import type { LogEntry } from '@muster/raft';
import { WalShadow } from './wal-shadow.ts';

const FULL = new WalError('the disk is full', { retryable: true });

const entry = (index: number, term: number): LogEntry => ({
  type: 'normal',
  index,
  term,
  data: new Uint8Array(),
});

/** Appends each entry with the given outcome, and then restarts on a log whose entries have these terms. */
function restart(appends: readonly (readonly [LogEntry, WalError?])[], terms: readonly number[]): void {
  const shadow = new WalShadow(1n);
  for (const [appended, error] of appends) {
    const wal: Wal = { append: (_batch, _sync, done) => done(error), release() {}, reset() {}, close() {} };
    shadow.over(wal).append({ entries: [appended] }, true, () => {});
  }
  const entries = terms.map((term, i) => entry(i + 1, term));
  shadow.compare({ hardState: undefined, entries, compactedIndex: 0, compactedTerm: 0 });
}

test('a restart may find a batch that a full disk refused, until a later write succeeds', () => {
  const refused = [[entry(1, 1)], [entry(2, 1)], [entry(2, 2), FULL]] as const;
  restart(refused, [1, 1]);
  restart(refused, [1, 2]);
  assert.throws(() => restart(refused, []), /entry 1 of term 1 was durable/);
  assert.throws(() => restart(refused, [1]), /entry 2 of term 1 was durable/);
  assert.throws(() => restart(refused, [1, 3]), /entry 2 of term 1 was durable/);
  assert.throws(() => restart([...refused, [entry(3, 1)]], [1, 2]), /entry 2 of term 1 was durable/);
});
