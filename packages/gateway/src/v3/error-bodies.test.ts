import assert from 'node:assert/strict';
import { test } from 'node:test';
import { invalidArgument } from '@muster/etcd';
import { errorBody, streamErrorBody } from './error-bodies.ts';

test('an error that quotes a huge input keeps only its beginning and its end', () => {
  const error = invalidArgument(
    `json: cannot unmarshal number ${'9'.repeat(1_000_000)} into Go value of type int64`,
  );
  for (const body of [errorBody(error), streamErrorBody(error)]) {
    assert.ok(body.length < 4096, `${body.length} characters`);
    assert.match(body, /"message":"json: cannot unmarshal number 9+…9+ into Go value of type int64"/);
  }
});
