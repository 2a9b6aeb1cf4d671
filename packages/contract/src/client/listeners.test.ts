import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Listeners } from './listeners.ts';

test('the error of a listener is an uncaught one, and stops neither the others nor who called them', async () => {
  const listeners = new Listeners<string>();
  const heard: string[] = [];
  listeners.add(() => {
    throw new Error('of a listener');
  });
  listeners.add((value) => heard.push(value));
  const own = process.rawListeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  const uncaught = once(process, 'uncaughtException');
  try {
    listeners.emit('news');
    assert.deepEqual(heard, ['news']);
    const [error] = await uncaught;
    assert.equal((error as Error).message, 'of a listener');
  } finally {
    for (const listener of own) process.on('uncaughtException', listener as () => void);
  }
});
