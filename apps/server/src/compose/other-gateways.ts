import type { V1Deps } from '@muster/gateway';
import type { Member } from '@muster/member';
import type { TcpPeerTransport } from '@muster/wire';

/** For a look at what a member has in memory. Whoever waits for the answer has asked for a second or so. */
const ANSWER_MS = 500;

/** Lets the gateway here ask those of the other members, over the members' own connections. */
export function askOthers(member: Member, transport: TcpPeerTransport): NonNullable<V1Deps['askOthers']> {
  return (question) => {
    const others = member.machine.members().filter(({ id }) => id !== member.id);
    return Promise.all(
      others.map(async ({ id, name }) => {
        // Its clients have gone to others, or will.
        const isThere = transport.connectedForMs(id) !== undefined;
        const answer = isThere ? await ask(member, id, question) : undefined;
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
