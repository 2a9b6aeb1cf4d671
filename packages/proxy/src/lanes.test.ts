import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitHeaders } from './exchange.ts';
import { applyLane } from './lanes.ts';

const HEADERS = ['Baggage', 'a=1,muster-lane=bob,b=2', 'tracestate', 'muster-lane=bob'];

function apply(lane: string | undefined, allowsLanes: boolean): string[] {
  const head = splitHeaders(HEADERS);
  applyLane(head, lane, allowsLanes);
  return head.headers;
}

test("the headers' lane stays only where lanes are allowed", () => {
  assert.deepEqual(apply(undefined, true), HEADERS);
  assert.deepEqual(apply(undefined, false), ['Baggage', 'a=1,b=2']);
});

test("the host's lane replaces that of the headers", () => {
  assert.deepEqual(apply('alice', true), ['Baggage', 'a=1,b=2', 'baggage', 'muster-lane=alice']);
});
