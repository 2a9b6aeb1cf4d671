/** The program of a worker thread. It answers in the order of the questions. */
import { on } from 'node:events';
import { type MessagePort, parentPort } from 'node:worker_threads';
import { answer } from './messages.ts';
import { TASKS } from './tasks.ts';

async function serve(port: MessagePort): Promise<void> {
  for await (const [question] of on(port, 'message')) port.postMessage(await answer(TASKS, question));
}

void serve(parentPort as MessagePort);
