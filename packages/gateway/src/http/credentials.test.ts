import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { bearerToken, readBearerToken } from './credentials.ts';

test("a malformed bearer token is passed on to be refused, or the call would run as a gateway's own user", () => {
  const headers = ['Bearer a.1', 'bearer  a.1', 'Bearer a b', 'Bearer\ta', 'Basic YTpi', '', undefined];
  assert.deepEqual(headers.map(bearerToken), ['a.1', 'a.1', 'a b', 'a', undefined, undefined, undefined]);
});

test("a token without a scheme counts, as under /v3, or the call would run as a gateway's own user", () => {
  assert.equal(bearerToken('a.1'), 'a.1');
  // A shell sends this for `Bearer $TOKEN` if the variable is not set. The store refuses it.
  assert.equal(bearerToken('Bearer'), 'Bearer');
});

test('each request on a connection has its own token, as when a proxy shares it among clients', () => {
  const socket = new Socket();
  const [ann, bob] = ['a', 'b'].map((end) => 'x'.repeat(1000) + end);
  const tokens = [ann, ann, bob, undefined, 'short', ann];
  assert.deepEqual(
    tokens.map((token) => readBearerToken(token && `Bearer ${token}`, socket)),
    tokens,
  );
});
