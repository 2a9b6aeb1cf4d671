import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { createDrainWait } from './io.ts';

test('many lines that wait for a slow reader share one listener, each time that it falls behind', async () => {
  const output = new PassThrough({ highWaterMark: 1 });
  const drained = createDrainWait(output);

  for (let round = 0; round < 2; round++) {
    output.pause();
    const waits = Array.from({ length: 1000 }, () => {
      output.write('line\n');
      return drained();
    });
    assert.equal(output.listenerCount('drain'), 1);

    output.resume();
    await Promise.all(waits);
    assert.equal(output.writableNeedDrain, false);
  }
});
