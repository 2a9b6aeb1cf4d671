import { mark, orElse } from '@muster/base';
import { NONE, type NodeId } from '@muster/raft';
import { decodeAnswer, encodeCall } from '../requests/member-call-codec.ts';
import type { MemberState } from '../state/member-state.ts';

/** The voters of the cluster as of a log index. */
type View = { readonly index: number; readonly voters: readonly NodeId[] };

type Host = MemberState & { readonly epoch: { readonly settled: boolean } };

/** The cluster knows this member, but its data directory is empty or was restored again. */
class DataLost extends Error {
  override readonly name = 'DataLost';
}

/**
 * Keeps a member that has lost its data out of raft. A member with an empty log is either new, or has forgotten its
 * votes and acknowledgements and could help elect a leader that lacks committed writes. The others can tell which,
 * because a member publishes its client URLs once it has entries (etcd: "has already been bootstrapped"). So the member
 * waits until enough voters to form a majority with it have said that they do not know it. The same holds for
 * one that was just restored from a backup, because an earlier restore with the same flags gave it the same id.
 *
 * A peer that never ran or lags knows nobody, and two such members must not start afresh beside one that has the data.
 * So every connected peer must answer, and the others get an election timeout to connect. The voters may also have
 * changed since this member was configured: the newest answer that lists it as a member decides.
 *
 * A majority that has lost its disks looks like a first start, and only the member that is away can tell them apart. So
 * with `awaitsAllFounders` a cluster is founded only once every founder has answered, and none has data.
 */
export class JoinCheck {
  readonly #member: Host;
  readonly #requestId: number;
  /** The configured voters, and every peer that has connected since. */
  readonly #asked: Set<NodeId>;
  readonly #unknownTo = new Set<NodeId>();
  #view: View;
  #sinceMs: number | undefined;
  #state: 'asking' | 'admitted' | 'refused';
  #freshlyRestored: boolean;
  #hasWarned = false;
  #hasNamedAbsent = false;

  constructor(member: Host) {
    this.#member = member;
    const joined = member.options.joining?.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const voters = joined ?? member.meta.confState.voters;
    this.#view = { index: 0, voters };
    this.#asked = new Set(voters.filter((id) => id !== member.id));
    this.#requestId = member.firstRequestId();
    const isEmpty = member.isBlankAt(member.memoryLog.lastIndex);
    this.#state = isEmpty && this.#asked.size > 0 ? 'asking' : 'admitted';
    this.#freshlyRestored = isEmpty && member.machine.epochs.length > 0;
  }

  get admitted(): boolean {
    return this.#state === 'admitted';
  }

  /** Whether this member has no entry, and has not yet heard enough to take part in the cluster that its flags found. */
  get awaitsFounders(): boolean {
    return this.#isFounder && !this.admitted;
  }

  /** A founder does not campaign against a peer with data, such as the only one that was restored from a backup. */
  get mayCampaign(): boolean {
    const leavesItToPeer = this.#isFounder && this.#view.index > 0 && this.#member.soft.leader === NONE;
    return this.admitted && !leavesItToPeer;
  }

  /** Whether this member has no entry yet, and may found a cluster only with all the others. */
  get #isFounder(): boolean {
    const { options, memoryLog } = this.#member;
    return options.awaitsAllFounders === true && options.joining === undefined && memoryLog.lastIndex === 0;
  }

  /**
   * A restored member has only the epoch that it shares with an earlier restore, until it applies a new one. Until then
   * it asks every peer that connects. It must not publish its URLs meanwhile, or its own cluster would know it too.
   */
  get isFreshlyRestored(): boolean {
    this.#freshlyRestored &&= !this.#member.epoch.settled;
    return this.#freshlyRestored;
  }

  /** Whether raft may hear from this peer. */
  acceptsFrom(peer: NodeId): boolean {
    return this.admitted && (!this.isFreshlyRestored || this.#unknownTo.has(peer));
  }

  /** Takes part in raft if the member is admitted, and asks the others if not. A lone voter campaigns at once. */
  start(): void {
    if (!this.admitted) return this.ask();
    const { voters } = this.#member.meta.confState;
    if (voters.length === 1 && voters[0] === this.#member.id) this.#member.raft.campaign();
    this.#member.wake();
  }

  /** Asks the peers that have not answered. It runs when a peer connects, and every tick because messages get lost. */
  ask(connected?: NodeId): void {
    if (!this.#isAsking) return;
    this.#sinceMs ??= this.#member.clock.nowMs();
    if (connected !== undefined) this.#asked.add(connected);
    // Another process may have replaced the peer.
    if (connected !== undefined && this.admitted) this.#unknownTo.delete(connected);
    const body = encodeCall({ type: 'isKnown', id: this.#member.id });
    for (const peer of this.#asked) {
      if (this.#unknownTo.has(peer)) continue;
      this.#member.options.transport.send(peer, { type: 'request', id: this.#requestId, body });
    }
    this.#decide();
  }

  /** Returns whether the response belongs to this check's request. */
  onResponse(from: NodeId, id: number, body: Uint8Array): boolean {
    if (id !== this.#requestId) return false;
    // A malformed response is ignored, so that the peer is asked again.
    const answer = this.#isAsking ? orElse(() => decodeAnswer(body), undefined) : undefined;
    if (answer?.type !== 'isKnown') return true;
    if (answer.known && this.admitted) {
      this.#ignore(from);
      return true;
    }
    if (answer.known) {
      mark('member: wiped-member-refused');
      this.refuse(refusalText(this.#member, from));
      return true;
    }
    this.#unknownTo.add(from);
    if (answer.index > this.#view.index && answer.voters.length > 0) {
      mark('member: newer-word-on-who-the-voters-are');
      this.#view = answer;
    }
    this.#decide();
    return true;
  }

  /** Ends this member, because its cluster has gone on with data that it lacks. */
  refuse(reason: string): void {
    this.#state = 'refused';
    this.#member.options.onFatal(new DataLost(reason));
  }

  get #isAsking(): boolean {
    return this.#state === 'asking' || (this.admitted && this.isFreshlyRestored);
  }

  /** This member may have voted in the new cluster by now, so it stays. The transport will soon refuse the peer. */
  #ignore(peer: NodeId): void {
    this.#unknownTo.delete(peer);
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const text = 'a peer from an earlier restore of the same backup is ignored: stop it, and restore it too';
    this.#member.options.log('warn', text, { peer: peer.toString(16) });
  }

  #decide(): void {
    if (this.admitted) return;
    const others = this.#view.voters.filter((id) => id !== this.#member.id);
    const absent = others.filter((id) => !this.#unknownTo.has(id));
    if (this.#isFounder && this.#view.index === 0 && absent.length > 0) return this.#nameAbsent(absent);
    if (absent.length > others.length / 2) return;
    const silent = [...this.#asked].filter((id) => !this.#unknownTo.has(id));
    if (silent.some((id) => this.#member.isConnected(id))) return;
    if (silent.length > 0 && !this.#hasWaited) {
      mark('member: new-member-gives-others-time');
      return;
    }
    this.#state = 'admitted';
    this.start();
  }

  /** Whether the peers have had an election timeout to connect. */
  get #hasWaited(): boolean {
    const now = this.#member.clock.nowMs();
    return now - (this.#sinceMs ?? now) >= this.#member.options.electionMs;
  }

  #nameAbsent(absent: readonly NodeId[]): void {
    if (this.#hasNamedAbsent || !this.#hasWaited) return;
    this.#hasNamedAbsent = true;
    const members = this.#member.machine.members().filter(({ id }) => absent.includes(id));
    const text =
      'this member has no data, and waits for all members of --initial-cluster, because one of them may have it. ' +
      'If most members have lost their data, `musterd cluster recover` goes on from the one that has it. ' +
      'If none has, --initial-cluster-state=new founds an empty cluster with a majority of them';
    this.#member.options.log('info', text, { absent: members.map(({ name }) => name).join() });
  }
}

function refusalText({ id, applied }: MemberState, from: NodeId): string {
  const known = `member ${id.toString(16)} has already been bootstrapped, according to member ${from.toString(16)}`;
  if (applied > 0) {
    return (
      `${known}, but its data was just restored from a backup. That cluster comes from an earlier restore with the ` +
      'same flags. To start over, stop all members and restore each with a new --initial-cluster-token. To replace ' +
      'only this member, remove it and add it anew.'
    );
  }
  return (
    `${known}, but its data ` +
    'directory is empty. It has lost its votes and the writes that it acknowledged, so it must not take part under the ' +
    'same id: put back its own data directory, not a copy, or remove the member and add it anew. If most members have lost ' +
    'their data, first run `musterd cluster recover` on the host of the member that has it, or start that member once ' +
    'with --force-new-cluster.'
  );
}
