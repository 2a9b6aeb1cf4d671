import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseServerFrame } from './parse-server-frame.ts';

test('a server frame of an unknown kind is ignored, one that lacks what is relied on is refused', () => {
  assert.deepEqual(parseServerFrame('{"t":"new","x":1}'), { ok: true, frame: undefined });
  assert.deepEqual(parseServerFrame('{"t":"pong","n":1,"more":2}'), {
    ok: true,
    frame: { t: 'pong', n: 1, more: 2 },
  });
  for (const text of [
    '{"t":"ev","rev":1}',
    '{"t":"snap","rev":"1","items":[],"more":false}',
    '{"t":1}',
    '7',
    'x',
  ]) {
    assert.equal(parseServerFrame(text).ok, false, text);
  }
});
