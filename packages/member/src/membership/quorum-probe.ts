import type { NodeId } from '@muster/raft';
import type { Requesting } from '../requests/requests.ts';

/**
 * Resolves with whether `needed` of the members answer within `timeoutMs` that they can write, as soon as that is known.
 * An open connection proves less: that of a frozen process or a dead machine stays up for seconds.
 */
export function probeQuorum(
  member: Requesting,
  ids: readonly NodeId[],
  needed: number,
  timeoutMs: number,
): Promise<boolean> {
  return new Promise((resolve) => {
    let answered = 0;
    let missing = 0;
    const count = (hasAnswered: boolean): void => {
      if (hasAnswered) answered++;
      else missing++;
      if (answered >= needed) resolve(true);
      else if (ids.length - missing < needed) resolve(false);
    };
    if (ids.length < needed) return resolve(false);
    for (const id of ids) {
      if (id !== member.id && !member.isConnected(id)) count(false);
      else {
        member.memberCalls.callPeer(id, { type: 'room', id: 0n }, timeoutMs, (answer) =>
          count(answer?.type === 'room' && answer.hasRoom),
        );
      }
    }
  });
}
