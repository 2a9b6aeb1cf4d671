import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainFailure } from './responses.ts';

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
