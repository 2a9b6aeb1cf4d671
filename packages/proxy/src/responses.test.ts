import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapSpaceStatistics } from 'node:v8';
import { InFlightSet } from '@muster/base';
import { collectGarbage } from '../../../test/support/garbage.ts';
import type { Exchange } from './exchange.ts';
import { explainFailure, Forwarder } from './responses.ts';
import type { Transfers } from './transfers/transfers.ts';

test('a failed call gets 502 only if it may have had an effect', () => {
  for (const [cause, wasSent, expected] of [
    ['NO_INSTANCE', false, '503 NO_INSTANCE'],
    ['ECONNRESET', false, '503 CONNECT_FAILED'],
    ['ECONNRESET', true, '502 CONNECTION_LOST'],
    ['UND_ERR_INVALID_ARG', false, '400 BAD_REQUEST'],
    // The registry has refused the proxy's own login, which is no fault of the client.
    ['PERMISSION_DENIED', false, '503 CONNECT_FAILED'],
  ] as const) {
    const { status, code } = explainFailure(Object.assign(new Error(), { code: cause }), 'orders', wasSent);
    assert.equal(`${status} ${code}`, expected);
  }
});

/** Its headers take 8 kB of heap. */
const createLargeExchange = (): Exchange => ({
  method: 'GET',
  target: '/',
  headers: Array(1000).fill('a'),
  parsedHeaders: {},
  body: null,
  trailers: [],
  isHttp2: false,
  isOver: false,
  hasResponded: false,
  onCancel: undefined,
  onDrain: undefined,
  respond() {},
  write: () => true,
  end() {},
  destroy() {},
});

const measureOldBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')?.space_used_size ??
  Number.NaN;

test('finished requests do not reach the old generation of the heap', () => {
  const controller = { aborted: false, paused: false, reason: null, abort() {}, pause() {}, resume() {} };
  const transfers: Transfers = new InFlightSet();
  collectGarbage();
  const before = measureOldBytes();

  for (let round = 0; round < 100; round++) {
    const forwarders = Array.from({ length: 10 }, () => new Forwarder(createLargeExchange(), 'a', transfers));
    for (const forwarder of forwarders) forwarder.onRequestStart(controller);
    for (const forwarder of forwarders) forwarder.onResponseStart(controller, 200, {});
    for (const forwarder of forwarders) forwarder.onResponseEnd(controller);
  }
  // An object is promoted when it survives its second minor collection.
  for (let i = 0; i < 2; i++) collectGarbage({ type: 'minor' });

  const promoted = measureOldBytes() - before;
  assert.ok(promoted < 2e6, `${promoted} bytes of the requests' 8 MB`);
});
