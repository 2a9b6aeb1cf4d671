/**
 * All test members of this process share one worker thread. That isolates them from fake timers, busy tests and the
 * test runner's environment, and they do not keep the process alive.
 */
import { clearTimeout, setTimeout } from 'node:timers';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import type { TestMember } from '@muster/server/test-member';

export type ThreadMethod = 'start' | Exclude<keyof TestMember, 'url'>;
export type ThreadRequest = {
  readonly member: number;
  readonly method: ThreadMethod;
  readonly args: readonly unknown[];
  readonly answerTo: MessagePort;
};
export type ThreadReply = { readonly result: unknown } | { readonly failure: string };

/** How long an idle thread is kept for the next test. */
const IDLE_MS = 5000;
const ENDED = 'the thread of the registry has ended';

let thread: Worker | undefined;
let members = 0;
let idle: NodeJS.Timeout | undefined;

/** Calls a member's method in the thread. The process stays alive until the response arrives. */
export async function call(
  member: number,
  method: ThreadMethod,
  ...args: readonly unknown[]
): Promise<unknown> {
  if (thread === undefined) throw new Error(`${method}: ${ENDED}`);
  const { port1: port, port2: answerTo } = new MessageChannel();
  const answered = new Promise<ThreadReply>((resolve, reject) => {
    port.once('message', resolve);
    port.once('close', () => reject(new Error(`${method}: ${ENDED}`)));
  });
  const question: ThreadRequest = { member, method, args, answerTo };
  try {
    thread.postMessage(question, [answerTo]);
    const answer = await answered;
    if ('failure' in answer) throw new Error(answer.failure);
    return answer.result;
  } finally {
    port.close();
  }
}

/** Starts the thread if needed, and keeps it until the matching `leaveThread`. */
export function enterThread(): void {
  // A member would start, and then fail gRPC and WebSockets. Deno fails only TLS, which a test member does not use.
  if ('bun' in process.versions) {
    throw new Error(
      "Muster's server needs Node, and this is Bun. Run the tests on Node, or start `npx --no-install musterd --ephemeral` beside them and use connect().",
    );
  }
  members++;
  clearTimeout(idle);
  if (thread !== undefined) return;
  // An empty `execArgv` keeps the test runner's preloaded modules out of the thread.
  const started = new Worker(new URL('./members.worker.ts', import.meta.url), { execArgv: [] });
  started.unref();
  started.once('exit', () => {
    if (thread === started) thread = undefined;
  });
  thread = started;
}

export function leaveThread(): void {
  members--;
  if (members > 0) return;
  idle = setTimeout(() => {
    void thread?.terminate();
    thread = undefined;
  }, IDLE_MS).unref();
}
