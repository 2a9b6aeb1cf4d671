import { type ForkOptions, fork, type Serializable } from 'node:child_process';
import { once } from 'node:events';

const TIMEOUT_MS = 300_000;

/** A process full of clients. It sends one message when it has loaded, and one in answer to each that it gets. */
export async function forkClients(script: URL, settings: object, options: ForkOptions = {}) {
  const child = fork(script, [JSON.stringify(settings)], options);
  const exited = once(child, 'exit');
  const next = async <T>(): Promise<T> => {
    const [message] = await Promise.race([
      once(child, 'message', { signal: AbortSignal.timeout(TIMEOUT_MS) }),
      exited.then(([code]) => Promise.reject(new Error(`${script} ended early (${code})`))),
    ]);
    return message;
  };
  await next();
  return {
    pid: child.pid as number,
    ask<T>(message: Serializable): Promise<T> {
      child.send(message);
      return next<T>();
    },
    async [Symbol.asyncDispose](): Promise<void> {
      child.kill('SIGKILL');
      await exited;
    },
  };
}

/** The other side of `forkClients`. */
export function answerParent(answer: (message: unknown) => Promise<Serializable>): void {
  process.on('message', async (message) => process.send?.(await answer(message)));
  process.on('disconnect', () => process.exit());
  process.send?.('loaded');
}
