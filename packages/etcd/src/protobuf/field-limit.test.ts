/** Tests that no request makes its decoder visit an unbounded number of fields in one step. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { METHOD_ROWS, METHODS } from '../rpc/methods.ts';
import { encodeWith } from './codec.ts';

const repeated = (bytes: Uint8Array, count: number) => Buffer.alloc(bytes.length * count, bytes);
const field = (number: number, bytes: Uint8Array) => encodeWith((writer) => writer.bytes(number, bytes));
/** Field 15 with the value 0. No request knows it. */
const UNKNOWN = Uint8Array.of(0x78, 0);
const TOO_MANY = { name: 'ProtoError', message: /more than 256 fields/ };

test('every request may have a few unknown fields, but not hundreds', () => {
  for (const [name, { request }] of METHOD_ROWS) {
    assert.doesNotThrow(() => request.read(repeated(UNKNOWN, 200)), name);
    assert.throws(() => request.read(repeated(UNKNOWN, 300)), TOO_MANY, name);
  }
});

test('items of lists and fields of nested messages count too', () => {
  const many = repeated(UNKNOWN, 300);
  const requests = [
    [METHODS.watch, field(1, field(5, Buffer.alloc(300, 1)))],
    [METHODS.memberAdd, repeated(field(1, Buffer.from('a')), 300)],
    [METHODS.roleGrantPermission, field(2, many)],
    [METHODS.txn, field(1, many)],
    [METHODS.txn, field(2, field(2, many))],
  ] as const;
  for (const [{ request, path }, bytes] of requests) assert.throws(() => request.read(bytes), TOO_MANY, path);
});

test('each operation of a transaction has its own allowance', () => {
  const operation = field(2, field(2, repeated(UNKNOWN, 200)));
  assert.equal(METHODS.txn.request.read(repeated(operation, 1000)).success.length, 1000);
});
