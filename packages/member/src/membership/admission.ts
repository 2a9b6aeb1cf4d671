import { mark } from '@muster/base';
import type { NodeId } from '@muster/raft';
import { decodeAnswer, encodeCall, type MemberAnswer } from '../requests/member-call-codec.ts';
import type { MemberState } from '../state.ts';

/** Voters of the cluster as of a log index: whose word is needed. */
type View = { readonly index: number; readonly voters: readonly NodeId[] };

/** The others know this member, and it has nothing: its data directory is of no use. */
class DataLost extends Error {
  override readonly name = 'DataLost';
}

/**
 * Keeps a member that has lost its data out of the group. With an empty log a member is either new, or what it voted
 * and acknowledged is forgotten: then it could help elect a leader that lacks acknowledged writes. The others tell the
 * two apart, for a member publishes its client URLs once it has entries (etcd refuses the same way: "has already been
 * bootstrapped"). Until as many have answered as make a majority with this one, it takes no part in raft.
 *
 * One that never ran itself, or lags, knows nobody, and two of these must not begin anew beside one that has the
 * data. So everybody who can be reached is heard, and has an election timeout to become reachable. And who the voters are
 * may have changed since this member was told: the newest word that knows it as a member counts.
 */
export class Admission {
  readonly #member: MemberState;
  readonly #requestId: number;
  /** Those that this member was told of, and those that came to it. */
  readonly #asked: Set<NodeId>;
  readonly #strangerTo = new Set<NodeId>();
  #view: View;
  #sinceMs: number | undefined;
  #state: 'asking' | 'admitted' | 'refused';

  constructor(member: MemberState) {
    this.#member = member;
    const joined = member.options.joining?.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const voters = joined ?? member.meta.confState.voters;
    this.#view = { index: 0, voters };
    this.#asked = new Set(voters.filter((id) => id !== member.id));
    this.#requestId = member.firstRequestId();
    const isEmpty = member.memoryLog.lastIndex === 0;
    this.#state = isEmpty && this.#asked.size > 0 ? 'asking' : 'admitted';
  }

  get admitted(): boolean {
    return this.#state === 'admitted';
  }

  /** Takes part in raft if the member is admitted, and asks the others if not. A lone voter campaigns at once. */
  start(): void {
    if (!this.admitted) return this.ask();
    const { voters } = this.#member.meta.confState;
    if (voters.length === 1 && voters[0] === this.#member.id) this.#member.raft.campaign();
    this.#member.wake();
  }

  /** Called each tick, for an answer may be lost, and at once when a peer is connected. */
  ask(connected?: NodeId): void {
    if (this.#state !== 'asking') return;
    this.#sinceMs ??= this.#member.clock.nowMs();
    if (connected !== undefined) this.#asked.add(connected);
    const body = encodeCall({ type: 'isKnown', id: this.#member.id });
    for (const peer of this.#asked) {
      if (this.#strangerTo.has(peer)) continue;
      this.#member.options.transport.send(peer, { type: 'request', id: this.#requestId, body });
    }
    this.#judge();
  }

  /** True when the response was to this. */
  onResponse(from: NodeId, id: number, body: Uint8Array): boolean {
    if (id !== this.#requestId) return false;
    const answer = this.#state === 'asking' ? decoded(body) : undefined;
    if (answer?.type !== 'isKnown') return true;
    if (answer.known) {
      mark('member: wiped-member-refused');
      this.#state = 'refused';
      this.#member.options.onFatal(new DataLost(refusalText(this.#member.id, from)));
      return true;
    }
    this.#strangerTo.add(from);
    if (answer.index > this.#view.index && answer.voters.length > 0) {
      mark('member: newer-word-on-who-the-voters-are');
      this.#view = answer;
    }
    this.#judge();
    return true;
  }

  #judge(): void {
    const others = this.#view.voters.filter((id) => id !== this.#member.id);
    const heard = others.filter((id) => this.#strangerTo.has(id)).length;
    if (heard < Math.ceil(others.length / 2)) return;
    const silent = [...this.#asked].filter((id) => !this.#strangerTo.has(id));
    if (silent.some((id) => this.#member.isConnected(id))) return;
    const now = this.#member.clock.nowMs();
    if (silent.length > 0 && now - (this.#sinceMs ?? now) < this.#member.options.electionMs) {
      mark('member: new-member-gives-others-time');
      return;
    }
    this.#state = 'admitted';
    this.start();
  }
}

/** `undefined` when it makes no sense: it is asked again. */
function decoded(body: Uint8Array): MemberAnswer | undefined {
  try {
    return decodeAnswer(body);
  } catch {
    return undefined;
  }
}

function refusalText(self: NodeId, from: NodeId): string {
  return (
    `member ${self.toString(16)} has already been bootstrapped, as member ${from.toString(16)} knows, but its data ` +
    'directory is empty. What it voted and acknowledged is lost with its data, so it must not take part under the ' +
    'same id: put back its own data directory, not a copy, or remove the member and add it anew.'
  );
}
