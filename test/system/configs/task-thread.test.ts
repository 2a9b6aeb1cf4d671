import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import type { Worker } from 'node:worker_threads';
import { ConfigTextError } from '../../../packages/configs/src/values/syntax/mistake.ts';
import { type TaskRequest, unwrap } from '../../../packages/configs/src/worker/messages.ts';
import { TaskThread, type ThreadLimits } from '../../../packages/configs/src/worker/task-thread.ts';

const SMALL: TaskRequest = { task: 'parse', args: ['json', '{"rate":1}'] };
/** Its differences take seconds and gigabytes. */
const LAYER = JSON.stringify({ a: Array.from({ length: 100_000 }, () => ({})) });
const HUGE: TaskRequest = { task: 'findOrigins', args: [Array(200).fill(LAYER), { isHidden: false }] };

/** The thread keeps no process alive, so the test has to. */
function openThread(t: TestContext, limits: Partial<ThreadLimits>) {
  const timer = setTimeout(() => assert.fail('the thread does not answer'), 120_000);
  t.after(() => clearTimeout(timer));
  const thread = new TaskThread({ cpuMs: 60_000, heapMib: 1024, idleMs: 0, ...limits });
  return async (question: TaskRequest) => unwrap<{ json: string }>(await thread.ask(question));
}

for (const [limits, detail] of [
  [{ cpuMs: 500 }, /at most 0.5 s of CPU time/],
  [{ heapMib: 64 }, /at most 64 MiB of memory/],
] as const)
  test(`a task is refused beyond ${JSON.stringify(limits)}, and the one behind it is answered`, async (t) => {
    const ask = openThread(t, limits);
    const [huge, small] = [ask(HUGE), ask(SMALL)];
    await assert.rejects(huge, { code: 'UNPROCESSABLE', detail });
    assert.equal((await small).json, '{"rate":1}');
  });

test('the thread starts with the first task, passes a mistake on with its line, and ends when it is idle', async (t) => {
  const ask = openThread(t, {});
  const started = once(process, 'worker');
  const failing = ask({ task: 'parse', args: ['json', '{\n"rate" 1}'] });
  const [worker] = (await started) as [Worker];
  const ended = once(worker, 'exit');

  await assert.rejects(failing, (error) => error instanceof ConfigTextError && error.line === 2);
  await ended;
});
