import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EventStreamScanner } from './event-stream.ts';

test('a stream ends after the event or comment that is under way, wherever that was interrupted', () => {
  for (const lineBreak of ['\n', '\r\n', '\r'])
    for (const lines of ['id: 1\n: remark\ndata: a\n\n', ': ping\n']) {
      const first = lines.replaceAll('\n', lineBreak);
      const all = Buffer.from(`${first}data: b\n\n`);

      for (let at = 1; at <= first.length; at++) {
        const scanner = new EventStreamScanner();
        const before = scanner.scan(all.subarray(0, at));
        scanner.isClosing = true;
        assert.equal(`${before}${scanner.scan(all.subarray(at))}`, first);
        assert.ok(scanner.isAtEnd);
      }
    }
});
