import type { ConfigWorker } from '../src/worker/config-worker.ts';
import { answer, unwrap } from '../src/worker/messages.ts';
import { TASKS } from '../src/worker/tasks.ts';

/** Runs tasks on the caller's thread, so that simulations stay deterministic. It clones what a thread would clone. */
export const inlineWorker: ConfigWorker = {
  async run(_requester, task, ...args) {
    const answered = await answer(TASKS, structuredClone({ task, args }));
    return unwrap<never>(structuredClone(answered));
  },
};
