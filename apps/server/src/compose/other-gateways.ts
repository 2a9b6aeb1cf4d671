import { KvError } from '@muster/contract';
import type { QueryPeers } from '@muster/daemon/assemble-server';
import type { EtcdApi } from '@muster/kv';
import type { Member } from '@muster/member';
import { GATEWAYS_SPAN } from '@muster/services';

/** The timeout is short: members answer from memory, and the client waits about a second. */
const ANSWER_MS = 500;
const QUESTION_BYTES_MAX = 64 * 1024;

/** Lets this member's gateway query the other members' gateways over the peer connections. */
export function queryPeers(member: Member): QueryPeers {
  return (question) => {
    const others = member.machine.members().filter(({ id }) => id !== member.id);
    return Promise.all(
      others.map(async ({ id, name }) => {
        // A disconnected member is skipped, since its clients move to other members.
        const answer = member.isConnected(id) ? await ask(member, id, question) : undefined;
        return { server: `member ${name || id.toString(16)}`, isMember: true, answer };
      }),
    );
  };
}

/** Returns `askMembers` for stand-alone gateways. `answer` gives this member's own part. */
export function createAskMembers(
  api: EtcdApi,
  member: Member,
  answer: (question: Uint8Array) => Promise<Uint8Array | undefined>,
): EtcdApi['askMembers'] {
  return async ({ question }, call) => {
    const { header } = await api.range({ ...GATEWAYS_SPAN, countOnly: true, serializable: true }, call);
    if (question.length > QUESTION_BYTES_MAX) throw new KvError('REQUEST_TOO_LARGE');
    const own = await answer(question).catch(() => Promise.reject(new KvError('BAD_REQUEST')));
    const name = member.machine.members().find(({ id }) => id === member.id)?.name;
    const answers = [
      { server: `member ${name}`, answer: own },
      ...((await queryPeers(member)(question)) ?? []),
    ];
    return { header, answers: answers.map(({ server, answer = new Uint8Array() }) => ({ server, answer })) };
  };
}

function ask(member: Member, id: bigint, question: Uint8Array): Promise<Uint8Array | undefined> {
  return new Promise((resolve) =>
    member.memberCalls.callPeer(id, { type: 'gateway', question }, ANSWER_MS, (answer) =>
      resolve(answer?.type === 'gateway' ? answer.answer : undefined),
    ),
  );
}
