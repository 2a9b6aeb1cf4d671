import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogOutput } from './log-output.ts';

const failure = (code: string): Error => Object.assign(new Error(`${code}: told to fail`), { code });

test('what a full disk, a reader that is gone or a broken mount do not take is counted, and said later', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  for (const code of ['ENOSPC', 'EPIPE', 'EIO']) {
    let text = '';
    let room = 12;
    let calls = 0;
    const write = (_fd: number, bytes: Uint8Array): number => {
      calls++;
      if (room === 0) throw failure(code);
      const taken = bytes.subarray(0, room);
      room -= taken.length;
      text += Buffer.from(taken).toString();
      return taken.length;
    };
    const output = new LogOutput(2, (lines, reason) => `(${lines} lost: ${reason})\n`, write);
    output.write('a line\n');
    output.write('torn apart\n');
    for (let i = 0; i < 5; i++) output.write(`lost ${i}\n`);
    assert.equal(calls, 3, 'it is not tried with each line');
    nowMs += 1000;
    output.write('lost too\n');
    room = Number.POSITIVE_INFINITY;
    nowMs += 1000;
    output.write('back\n');
    output.write('and on\n');
    assert.equal(text, `a line\ntorn \n(7 lost: ${code}: told to fail)\nback\nand on\n`);
  }
});
