import { mark, type Timer } from '@muster/base';
import type { MemberInfo } from '@muster/kv';
import type { NodeId } from '@muster/raft';
import { failRequests, type Requesting } from '../requests/requests.ts';
import type { LeaderWatchdog } from './leader-watchdog.ts';

/** Election timeouts that a removed member stays for the others' sake while none of them says that it knows. */
const PATIENCE_ELECTIONS = 60;
/** And once one does, while the rest may hear of it from that one. Who is down, or removed since, is not waited for. */
const SPREAD_ELECTIONS = 10;

type Parts = Requesting & { readonly watchdog: LeaderWatchdog };

/** Where a change of the members leads besides the state: whom this member connects to, and its own end. */
export class Membership {
  readonly #member: Parts;
  /** Who said that this member was removed, while a majority went on with it. */
  #doubted: NodeId | undefined;
  #departure: Timer | undefined;
  /** Who said that this member was removed, and would know it after a crash too. */
  readonly #knowing = new Set<NodeId>();
  /** Whose removal would be known here after a crash too: they are told. */
  #announced: ReadonlySet<NodeId> = new Set();
  #announcing = false;
  #peers: ReadonlyMap<NodeId, readonly string[]> = new Map();
  #hasLeft = false;

  constructor(member: Parts) {
    this.#member = member;
  }

  /** As far as is known here: one that joins has been told, until the state itself says. */
  members(): readonly MemberInfo[] {
    const members = this.#member.machine.members();
    return members.length > 0 ? members : (this.#member.options.joining ?? []);
  }

  /** The table of members may be another one now. */
  refresh(): void {
    const removed = this.#removedMembers();
    this.#connect(removed);
    if (!this.#announcing) this.#announce();
    if (removed.has(this.#member.id)) this.#leaveByOwnLog();
  }

  #removedMembers(): ReadonlySet<NodeId> {
    return new Set(this.#member.machine.removedMembers());
  }

  /**
   * Voters alone help one another to find out that a removal is committed. The word of a learner, or of one that leaves
   * itself, must not make another leave whose vote they may need for that.
   */
  get #mayAnnounce(): boolean {
    return this.members().some(({ id, isLearner }) => id === this.#member.id && !isLearner);
  }

  /** One flush at a time, for their answers may come in any order; one that fails, as on a full disk, is tried again. */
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

  /** Who is `removed` stays connected until that is announced here. */
  #connect(removed: ReadonlySet<NodeId>): void {
    const { id, transport } = this.#member.options;
    const members = this.members();
    const peers = new Map<NodeId, readonly string[]>();
    for (const member of members) if (member.id !== id) peers.set(member.id, member.peerUrls);
    for (const [peer, urls] of this.#mayAnnounce ? this.#peers : []) {
      if (removed.has(peer) && !this.#announced.has(peer)) peers.set(peer, urls);
    }
    this.#peers = peers;
    transport.setPeers(peers, { members, removed: this.#announced });
  }

  /**
   * `peer` says that this member was removed. It is final, for no removed id ever comes back. But one that was started with
   * `force-new-cluster` says so of all the others, who may be well and have newer writes: a majority does not believe it.
   */
  onToldOfRemoval(peer: NodeId): void {
    if (!this.#member.removed) {
      if (!this.#member.watchdog.hasMajority) return this.#believe(peer);
      if (this.#doubted === undefined) {
        mark('member: majority-does-not-believe-in-its-removal');
        const by = peer.toString(16);
        this.#member.options.log('error', DOUBTED_TEXT, { by });
      }
      this.#doubted = peer;
      return;
    }
    const isFirst = this.#knowing.size === 0;
    this.#knowing.add(peer);
    const staying = this.members().filter(({ id, isLearner }) => id !== this.#member.id && !isLearner);
    if (2 * this.#knowing.size >= staying.length) this.#departIn(0);
    else if (isFirst) this.#departIn(SPREAD_ELECTIONS * this.#member.options.electionMs);
  }

  /** Called now and then: whom the leader has left, too, was removed indeed. */
  tick(): void {
    if (this.#doubted !== undefined && !this.#member.removed && !this.#member.watchdog.hasMajority)
      this.#believe(this.#doubted);
  }

  #believe(peer: NodeId): void {
    mark('member: told-of-its-removal');
    this.#retire(`member ${peer.toString(16)}`);
    this.#departIn(0);
  }

  /**
   * One that has its removal in its own log may be among the few who know that it is committed. If those are lost, the
   * others need its vote to find out: so it serves nobody any more, but goes on answering them until half of the voters
   * that stay know, without whom the rest would have no majority anyway.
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

/** etcd's words for it. */
export const REMOVED_TEXT = 'the member has been permanently removed from the cluster';

const DOUBTED_TEXT =
  'a member says that this one was removed, but there is a majority with it: was that member started with ' +
  '--force-new-cluster? Stop it, empty its data directory, and add it again';
