import { mark, type Timer } from '@muster/base';
import type { MemberInfo } from '@muster/kv';
import type { NodeId } from '@muster/raft';
import { failRequests, type Requesting } from '../requests/requests.ts';
import type { LeaderWatchdog } from './leader-watchdog.ts';

/** A removed member stays for this many election timeouts if no peer confirms the removal. */
const PATIENCE_ELECTIONS = 60;
/** After the first confirmation it stays for this many, while the news spreads to the peers that are up. */
const SPREAD_ELECTIONS = 10;

type ReconfiguringMember = Requesting & { readonly watchdog: LeaderWatchdog };

/** Follows the table of members: it tells the transport whom to connect to, and ends this member when it is removed. */
export class Membership {
  readonly #member: ReconfiguringMember;
  /** These peers reported the member's removal while a majority still worked with the member. */
  readonly #doubted = new Set<NodeId>();
  /** The reports of these peers were proven false. */
  readonly #splitPeers: Set<NodeId>;
  readonly #reported = new Set<NodeId>();
  #isChecking = false;
  #departure: Timer | undefined;
  /** These peers have confirmed that this member's removal is durable on them. */
  readonly #knowing = new Set<NodeId>();
  /** The removal of these members is durable here, so the transport may tell them. */
  #announced: ReadonlySet<NodeId> = new Set();
  #announcing = false;
  #peers: ReadonlyMap<NodeId, readonly string[]> = new Map();
  #hasLeft = false;

  constructor(member: ReconfiguringMember) {
    this.#member = member;
    this.#splitPeers = new Set(member.options.splitPeers);
  }

  /** Returns the members. A joining member uses the list from its peers until it has received the state. */
  members(): readonly MemberInfo[] {
    const members = this.#member.machine.members();
    return members.length > 0 ? members : (this.#member.options.joining ?? []);
  }

  /** Must be called whenever the table of members may have changed. */
  refresh(): void {
    const removed = this.#removedMembers();
    this.#connect(removed);
    if (!this.#announcing) this.#announce();
    if (removed.has(this.#member.id)) this.#leaveByOwnLog();
  }

  #removedMembers(): ReadonlySet<NodeId> {
    return new Set(this.#member.machine.cluster.removedIds());
  }

  /**
   * Only voters announce a removal. A learner or a departing member could send away a member whose vote the others
   * still need to learn that the removal is committed.
   */
  get #mayAnnounce(): boolean {
    return this.members().some(({ id, isLearner }) => id === this.#member.id && !isLearner);
  }

  /** Makes removals durable, then announces them. Flushes can finish in any order, so only one runs at a time. */
  #announce(): void {
    const removed = this.#removedMembers();
    this.#announcing =
      this.#member.phase === 'running' && this.#mayAnnounce && removed.size > this.#announced.size;
    if (!this.#announcing) return;
    const { clock, engine, options } = this.#member;
    engine.flush((error) => {
      if (error) {
        mark('member: removal-is-announced-later');
        clock.schedule(options.electionMs, () => this.#announce());
        return;
      }
      if (this.#member.phase === 'running') {
        this.#announced = removed;
        this.#connect(this.#removedMembers());
      }
      this.#announce();
    });
  }

  /** A removed member stays connected until its removal is announced. */
  #connect(removed: ReadonlySet<NodeId>): void {
    const { id, transport } = this.#member.options;
    const members = this.members();
    const peers = new Map<NodeId, readonly string[]>();
    for (const member of members) if (member.id !== id) peers.set(member.id, member.peerUrls);
    if ([...this.#peers.keys()].some((peer) => !peers.has(peer))) this.#member.options.onPeerRemoved?.();
    for (const [peer, urls] of this.#mayAnnounce ? this.#peers : []) {
      if (removed.has(peer) && !this.#announced.has(peer)) peers.set(peer, urls);
    }
    this.#peers = peers;
    transport.setPeers(peers, { members, removed: this.#announced });
  }

  /**
   * Handles a peer's report that this member was removed. Removal is final, because ids are never reused. But a peer
   * started with `--force-new-cluster` reports this to all others, which may be healthy and have newer writes. So a
   * member that is part of a majority does not believe it.
   */
  onToldOfRemoval(peer: NodeId): void {
    if (this.#splitPeers.has(peer)) return this.#reportSplitPeer(peer);
    if (!this.#member.removed) {
      if (!this.#member.watchdog.hasMajority) return this.#believe(peer);
      mark('member: majority-does-not-believe-in-its-removal');
      this.#doubted.add(peer);
      return;
    }
    const isFirst = this.#knowing.size === 0;
    this.#knowing.add(peer);
    const staying = this.members().filter(({ id, isLearner }) => id !== this.#member.id && !isLearner);
    if (2 * this.#knowing.size >= staying.length) this.#departIn(0);
    else if (isFirst) this.#departIn(SPREAD_ELECTIONS * this.#member.options.electionMs);
  }

  /** A peer that accepts this member again has got its former data back. */
  onConnected(peer: NodeId): void {
    this.#reported.delete(peer);
    if (this.#splitPeers.delete(peer)) this.#member.options.onSplitPeers?.([...this.#splitPeers]);
  }

  /** Tries to disprove a doubted removal, and believes it if the member loses its majority before that. */
  tick(): void {
    const [peer] = this.#doubted;
    if (peer === undefined || this.#member.removed) return;
    if (!this.#member.watchdog.hasMajority) this.#believe(peer);
    else if (!this.#isChecking) this.#check(peer);
  }

  /** A true removal was committed before it was reported, so a linearizable read that begins later reveals it. */
  #check(peer: NodeId): void {
    this.#isChecking = true;
    this.#member.reads.wait(undefined, (error) => {
      this.#isChecking = false;
      if (error !== undefined || this.#removedMembers().has(this.#member.id)) return;
      mark('member: report-of-removal-disproved');
      this.#doubted.delete(peer);
      this.#splitPeers.add(peer);
      this.#member.options.onSplitPeers?.([...this.#splitPeers]);
      this.#reportSplitPeer(peer);
    });
  }

  #reportSplitPeer(peer: NodeId): void {
    if (this.#reported.has(peer)) return;
    this.#reported.add(peer);
    this.#member.options.log('error', SPLIT_PEER_TEXT, { by: peer.toString(16) });
  }

  #believe(peer: NodeId): void {
    mark('member: told-of-its-removal');
    this.#retire(`member ${peer.toString(16)}`);
    this.#departIn(0);
  }

  /**
   * A member that applies its own removal may be one of few that know it is committed. If those fail, the others need
   * its vote to find out. So it stops serving clients, but answers peers until half of the remaining voters have
   * confirmed the removal. Every majority then includes one of them.
   */
  #leaveByOwnLog(): void {
    if (this.#member.removed) return;
    mark('member: removed-by-its-own-log');
    this.#retire('its own log');
    this.#departIn(PATIENCE_ELECTIONS * this.#member.options.electionMs);
  }

  #retire(source: string): void {
    this.#member.removed = true;
    this.#member.options.log('error', REMOVED_TEXT, { source });
  }

  #departIn(delayMs: number): void {
    if (this.#hasLeft) return;
    const { clock } = this.#member.options;
    if (this.#departure) clock.cancel(this.#departure);
    this.#departure = clock.schedule(delayMs, () => {
      this.#hasLeft = true;
      if (this.#member.phase !== 'running') return;
      failRequests(this.#member);
      this.#member.options.onRemoved();
    });
  }
}

/** This is etcd's text. */
const REMOVED_TEXT = 'the member has been permanently removed from the cluster';

const SPLIT_PEER_TEXT =
  'a member says that this one was removed, but there is a majority with it: was that member started with ' +
  '--force-new-cluster? Stop it, empty its data directory, and add it again';
