import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_CONF_STATE } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import { compactLog } from './log-compaction.ts';

const KB = 1000;
const CATCH_UP_BYTES = 40 * KB;

/** Returns the largest size of the log of one of two members while 200 kB are written. */
function largestLog(connectedForMs: number | undefined): number {
  const member = standIn(
    {
      limits: { logCatchUpBytes: CATCH_UP_BYTES },
      transport: { connectedForMs: () => connectedForMs },
      wal: { release: () => {} },
    },
    {
      snapshotSender: { holdIndex: () => Number.POSITIVE_INFINITY },
      raft: { confState: { ...EMPTY_CONF_STATE, voters: [1n, 2n] }, status: () => ({ peers: [] }) as never },
    },
  );
  const { memoryLog: log, engine } = member;
  let largest = 0;
  for (let i = 0; i < 200; i++) {
    log.append([{ index: log.lastIndex + 1, term: 1, type: 'normal', data: new Uint8Array(KB) }]);
    engine.commit(log.lastIndex);
    engine.flush(() => {});
    compactLog(member);
    largest = Math.max(largest, log.byteSize);
  }
  return largest;
}

test('the log is short while every member is connected', () => {
  assert.ok(largestLog(60_000) <= CATCH_UP_BYTES / 2);
});

test('the log is long for a member that is away or has only just come back', () => {
  for (const connectedForMs of [undefined, 100]) {
    const largest = largestLog(connectedForMs);
    assert.ok(largest > 1.9 * CATCH_UP_BYTES && largest <= 2 * CATCH_UP_BYTES, `${largest} bytes`);
  }
});
