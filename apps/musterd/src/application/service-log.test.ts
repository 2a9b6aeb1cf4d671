import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ServiceLog } from './service-log.ts';

test('a log keeps the latest 256 KiB as whole lines, whatever the size of the pieces', () => {
  const log = new ServiceLog();
  let all = '\n';
  assert.equal(log.read(), '');

  for (const count of [1, 10_000, 20_000, 7, 90_000, 3]) {
    const lines = Array.from({ length: count }, (_, i) => `\xff${all.length + i}\n`).join('');
    log.append(lines);
    all += lines;

    const kept = log.read();
    assert.ok(all.endsWith(`\n${kept}`));
    assert.ok(Math.abs(kept.length - Math.min(all.length, 256 * 1024)) < 20);
  }
});
