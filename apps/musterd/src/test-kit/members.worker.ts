/** The thread in which the members of tests run: `thread.ts` says why. */
import { parentPort } from 'node:worker_threads';
import { TestMember } from '@muster/server/test-member';
import type { ThreadReply, ThreadRequest } from './thread.ts';

const members = new Map<number, TestMember>();

parentPort?.on('message', async (question: ThreadRequest) => {
  const answer: ThreadReply = await run(question).then(
    (result) => ({ result }),
    (error: Error) => ({ failure: error.message }),
  );
  question.answerTo.postMessage(answer);
});

async function run({ member: id, method, args }: ThreadRequest): Promise<unknown> {
  if (method === 'start') {
    const started = await TestMember.start();
    members.set(id, started);
    return started.url;
  }
  const member = members.get(id);
  if (member === undefined) throw new Error(`${method}: this registry is closed`);
  if (method === 'close') members.delete(id);
  return (member[method] as (...args: unknown[]) => Promise<void>).apply(member, [...args]);
}
