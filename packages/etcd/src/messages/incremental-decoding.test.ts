import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Scheduler } from '@muster/admission';
import type { Steps } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { TxnRequest } from '@muster/kv';
import { parseFirstInSteps } from '../json/parse.ts';
import { txnFromJsonInSteps } from '../json/requests.ts';
import { encode } from '../protobuf/codec.ts';
import { txnRequest } from '../protobuf/txn.ts';
import { callWhenDecoded } from './incremental-decoding.ts';

function counted<T>(steps: Steps<T>): { readonly count: number; readonly value: T } {
  for (let count = 1; ; count++) {
    const step = steps.next();
    if (step.done) return { count, value: step.value };
  }
}

test('a transaction of thousands of operations is parsed and decoded in steps, from JSON and protobuf', () => {
  const put = (i: number) => ({ request_put: { key: btoa(`${i}`), lease: i + 1 } });
  const inner = (i: number) => ({
    request_txn: { failure: Array.from({ length: 50 }, (_, k) => put(50 * i + k)) },
  });
  const body = Buffer.from(JSON.stringify({ success: Array.from({ length: 50 }, (_, i) => inner(i)) }));
  const parsed = counted(parseFirstInSteps(body));
  const fromJson = counted(txnFromJsonInSteps(parsed.value));
  const fromProtobuf = counted(
    txnRequest.readInSteps?.(encode(txnRequest, fromJson.value)) as Steps<TxnRequest>,
  );
  for (const { count } of [parsed, fromJson, fromProtobuf]) assert.ok(count > 20, `${count} steps`);
  for (const { value } of [fromJson, fromProtobuf]) {
    const puts = value.success.flatMap((op) => (op.type === 'txn' ? op.txn.failure : []));
    assert.deepEqual(
      puts.map((op) => op.type === 'put' && `${Buffer.from(op.put.key)} ${op.put.lease}`),
      Array.from({ length: 2500 }, (_, i) => `${i} ${i + 1}`),
    );
  }
});

/** Decodes a request of 1000 bytes in three steps of 10 bytes each. The client leaves during step `leavesIn`. */
async function decode(leavesIn?: number) {
  const clock = new ManualClock();
  const held: number[] = [];
  const caller = { connection: {}, aborted: false, hold: (bytes: number) => void held.push(bytes) };
  function* steps(): Steps<string> {
    for (let step = 1; ; step++) {
      caller.aborted = step === leavesIn;
      if (step === 4) return 'request';
      yield 10;
    }
  }
  let outcome: string | undefined;
  const call = async (request: string) => `${request} served`;
  callWhenDecoded(new Scheduler(clock, 0), { steps: steps(), length: 1000 }, caller, call).then(
    (answer) => (outcome = answer),
    (error) => (outcome = error.code),
  );
  for (; outcome === undefined; await nextIteration()) clock.runDeferred();
  return { outcome, held };
}

test('a request is charged to its client while it is decoded', async () => {
  assert.deepEqual(await decode(), { outcome: 'request served', held: [1010, 1020, 1030, 0] });
});

test('a request whose client leaves or is evicted while it is decoded never reaches the store', async () => {
  assert.deepEqual(await decode(2), { outcome: 'CANCELED', held: [1010, 1020, 0] });
  assert.deepEqual(await decode(4), { outcome: 'CANCELED', held: [1010, 1020, 1030, 0] });
});
