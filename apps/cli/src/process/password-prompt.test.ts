import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { memoryIo } from '../testing/memory-io.ts';
import { readPassword } from './password-prompt.ts';

test('a terminal can be asked for a password twice, as `user add` does', async () => {
  const rawModes: boolean[] = [];
  const setRawMode = (raw: boolean) => rawModes.push(raw);
  const stdin = Object.assign(new PassThrough(), { isTTY: true, setRawMode });
  const io = { ...memoryIo(), stdin };
  for (const password of ['first', 'second']) {
    const read = readPassword('Password: ', io);
    stdin.write(`${password}\r`);
    assert.equal(await read, password);
  }
  assert.equal(io.outText(), 'Password: \nPassword: \n');
  assert.deepEqual(rawModes, [true, false, true, false]);
});
