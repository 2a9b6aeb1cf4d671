import type { V1Deps } from '@muster/gateway';
import type { Member } from '@muster/member';

/** The timeout is short: members answer from memory, and the client waits about a second. */
const ANSWER_MS = 500;

/** Lets this member's gateway query the other members' gateways over the peer connections. */
export function askOthers(member: Member): NonNullable<V1Deps['askOthers']> {
  return (question) => {
    const others = member.machine.members().filter(({ id }) => id !== member.id);
    return Promise.all(
      others.map(async ({ id, name }) => {
        // A disconnected member is skipped, since its clients move to other members.
        const answer = member.isConnected(id) ? await ask(member, id, question) : undefined;
        return { member: name || id.toString(16), answer };
      }),
    );
  };
}

function ask(member: Member, id: bigint, question: Uint8Array): Promise<Uint8Array | undefined> {
  return new Promise((resolve) =>
    member.memberCalls.callPeer(id, { type: 'gateway', question }, ANSWER_MS, (answer) =>
      resolve(answer?.type === 'gateway' ? answer.answer : undefined),
    ),
  );
}
