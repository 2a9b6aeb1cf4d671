import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, utf8 } from '@muster/base';
import { encode } from '../protobuf/codec.ts';
import type { ResponseCodec } from './derived-codec.ts';
import { METHODS } from './methods.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 7, raftTerm: 3 };
const names = (count: number, length: number) =>
  Array.from({ length: count }, (_, i) => `${i}`.padEnd(length, 'x'));
const role = (keys: readonly string[]) => ({
  header,
  permissions: keys.map((key) => ({ type: 'write' as const, key: utf8(key), rangeEnd: utf8('z') })),
});

function checkParts<T>(codec: ResponseCodec<T>, value: T): void {
  const [steps, json] = [codec.inSteps?.(value), codec.toJsonParts?.(value)];
  assert.ok(steps && json, 'the response is encoded at once');
  const [buffers, texts] = [runSteps(steps), [...json.texts]];
  assert.ok([...buffers, ...texts].every(({ length }) => length < 100_000));
  assert.ok(Buffer.concat(buffers).equals(encode(codec, value)));
  assert.equal(texts.join(''), codec.toJson(value));
}

test('long lists of permissions, users and roles are encoded in parts', () => {
  for (const list of [names(3000, 40), names(40, 9000)]) {
    checkParts(METHODS.roleGet.response, role(list));
    checkParts(METHODS.userList.response, { header, users: list });
    checkParts(METHODS.userGet.response, { header, roles: list });
  }
  const short = role(names(10, 40));
  assert.equal(METHODS.roleGet.response.inSteps?.(short), undefined);
  assert.equal(METHODS.roleGet.response.toJsonParts?.(short), undefined);
});
