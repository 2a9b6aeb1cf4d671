import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock, utf8 } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import { withRangeTurns } from './range-turns.ts';

test("a client's ranges wait for its earlier ones, within their deadlines, and nothing else does", async () => {
  const clock = new ManualClock();
  const underWay: (() => void)[] = [];
  const call = () => new Promise<void>((resolve) => underWay.push(resolve));
  const api = withRangeTurns({ range: call, txn: call } as unknown as EtcdApi, clock);
  const range = { key: utf8('a'), rangeEnd: utf8('b') };
  const as = (address: string, timeoutMs = 1000) => ({
    caller: { address, connection: {}, over: false },
    timeoutMs,
  });
  for (let i = 0; i < 8; i++) void api.range(range, as('many'));
  const late = assert.rejects(api.range(range, as('many', 10)), { code: 'DEADLINE' });
  void api.txn({ compare: [], success: [], failure: [{ type: 'range', range }] }, as('many'));
  assert.equal(underWay.length, 8);
  void api.range({ key: range.key }, as('many'));
  void api.range(range, as('other'));
  void api.range(range, { ...as('many'), token: 'other' });
  assert.equal(underWay.length, 11);
  clock.advance(10);
  underWay[0]?.();
  await late;
  await nextTurn();
  assert.equal(underWay.length, 12);
});
