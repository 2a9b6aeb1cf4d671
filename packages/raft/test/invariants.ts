/** Checks the safety rules of the Raft paper (figure 3), which must hold for a whole group at every moment. */
import { AssertionFailed, equalBytes } from '@muster/base';
import { isVoter } from '../src/protocol/membership.ts';
import type { ConfState, LogEntry, NodeId } from '../src/protocol/messages.ts';
import type { RaftStatus } from '../src/status.ts';

/** A running node as the checker sees it; `RaftNode` is one. */
export type NodeView = {
  readonly id: NodeId;
  status(): RaftStatus;
  termAt(index: number): number | undefined;
  entryAt(index: number): LogEntry | undefined;
};

/** The log that a member, running or crashed, has on disk. */
export type DiskView = {
  readonly id: NodeId;
  readonly compactedIndex: number;
  readonly lastIndex: number;
  term(index: number): number | undefined;
};

type Seen = {
  term: number;
  vote: NodeId;
  commit: number;
  applied: number;
  led: number;
  /** The configuration in force at the last check. */
  conf: ConfState;
  terms: number[];
  first: number;
};
type Known = { readonly prevTerm: number | undefined; readonly entry: LogEntry };

/**
 * Watches a group over a whole run: call `check` after every step, `crashed` when a node loses its memory. It remembers
 * what was seen, so it finds conflicts between states that never existed at the same time. The cost of a check is
 * proportional to what changed.
 */
export class GroupInvariants {
  readonly #leaders = new Map<number, NodeId>();
  readonly #seen = new Map<NodeId, Seen>();
  /** The entries seen at each index, one per term. */
  readonly #entries = new Map<number, Known[]>();
  /** Term of each committed entry, from index 1. */
  readonly #committed: number[] = [0];
  /** The term in which each was first seen committed. */
  readonly #committedIn: number[] = [0];

  /** The greatest index that any node knows to be committed. */
  get maxCommit(): number {
    return this.#committed.length - 1;
  }

  /** Forgets the node's volatile state, which is allowed to go backwards after a crash. */
  crashed(id: NodeId): void {
    this.#seen.delete(id);
  }

  /** Throws AssertionFailed, naming the rule and the values. */
  check(running: Iterable<NodeView>, disks: readonly DiskView[]): void {
    for (const node of running) {
      const status = node.status();
      const seen = this.#seenOf(node, status);
      checkWatermarks(status);
      this.#checkMonotonic(status, seen);
      this.#checkLog(node, status, seen);
      this.#checkCommit(node, status, seen, disks);
      this.#checkLeader(node, status);
      seen.term = status.term;
      seen.vote = status.vote;
      seen.commit = status.commit;
      seen.applied = status.applied;
      seen.led = status.role === 'leader' ? status.term : 0;
      seen.conf = status.confState;
    }
  }

  #seenOf(node: NodeView, status: RaftStatus): Seen {
    const known = this.#seen.get(node.id);
    if (known) return known;
    const fresh = {
      term: status.term,
      vote: status.vote,
      commit: 0,
      applied: 0,
      led: 0,
      conf: status.confState,
      terms: [],
      first: 1,
    };
    this.#seen.set(node.id, fresh);
    return fresh;
  }

  #checkMonotonic(now: RaftStatus, seen: Seen): void {
    if (now.term < seen.term) broken('terms never fall', now, `from ${seen.term}`);
    if (now.commit < seen.commit) broken('the commit index never falls', now, `from ${seen.commit}`);
    if (now.applied < seen.applied) broken('the applied index never falls', now, `from ${seen.applied}`);
    if (now.term === seen.term && seen.vote !== 0n && now.vote !== seen.vote) {
      broken('one vote a term (5.2)', now, `was ${seen.vote}, is ${now.vote}`);
    }
  }

  /**
   * Log Matching by induction: if each (index, term) has one content and one predecessor, equal (index, term) means
   * equal logs up to there. Only what changed since the last check is read.
   */
  #checkLog(node: NodeView, now: RaftStatus, seen: Seen): void {
    const isSame = seen.terms.length === now.lastIndex + 1 && seen.terms[now.lastIndex] === now.lastTerm;
    // Most steps change neither the log nor the commit index.
    if (isSame && seen.commit === now.commit) return;
    let low = now.lastIndex + 1;
    while (low > now.firstIndex && seen.terms[low - 1] !== node.termAt(low - 1)) low--;
    const shortest = Math.min(low - 1, now.lastIndex);
    if (now.role === 'leader' && seen.led === now.term && shortest < seen.terms.length - 1) {
      broken('a leader only appends (5.3)', now, `cut to ${shortest}`);
    }
    seen.terms.length = now.lastIndex + 1;
    let uncommittedChanges = 0;
    for (let index = now.lastIndex; index >= now.firstIndex; index--) {
      if (index < low && index <= now.commit) break;
      const entry = node.entryAt(index) as LogEntry;
      if (entry.type === 'config' && index > now.commit) uncommittedChanges++;
      if (index < low) continue;
      seen.terms[index] = entry.term;
      this.#checkEntry(now, entry, node.termAt(index - 1));
    }
    if (uncommittedChanges > 1) {
      broken('one membership change at a time (thesis 4.1)', now, `${uncommittedChanges}`);
    }
  }

  #checkEntry(now: RaftStatus, entry: LogEntry, prevTerm: number | undefined): void {
    if (prevTerm !== undefined && prevTerm > entry.term) {
      broken('terms never fall along a log', now, `${entry.index}`);
    }
    let ofIndex = this.#entries.get(entry.index);
    if (!ofIndex) this.#entries.set(entry.index, (ofIndex = []));
    const known = ofIndex.find((each) => each.entry.term === entry.term);
    if (known === undefined) {
      ofIndex.push({ prevTerm, entry });
      return;
    }
    const same = known.entry.type === entry.type && equalBytes(known.entry.data, entry.data);
    const linked = known.prevTerm === undefined || prevTerm === undefined || known.prevTerm === prevTerm;
    if (!same || !linked) broken('log matching (5.3)', now, `entry ${entry.index}/${entry.term}`);
  }

  /** Checks State Machine Safety, and that nothing is committed without a durable quorum. */
  #checkCommit(node: NodeView, now: RaftStatus, seen: Seen, disks: readonly DiskView[]): void {
    for (let index = Math.max(seen.commit + 1, now.firstIndex); index <= now.commit; index++) {
      const term = node.termAt(index) as number;
      const known = this.#committed[index];
      if (known !== undefined) {
        if (known !== term) {
          broken('state machine safety (5.4.3)', now, `${index}: term ${known} and ${term}`);
        }
        continue;
      }
      if (index !== this.#committed.length) broken('commits are contiguous', now, `${index}`);
      // A change that was committed and applied since the last check was committed by the configuration before it.
      const holds =
        isOnQuorum(now.confState, disks, now.commit, node) ||
        (seen.conf !== now.confState && isOnQuorum(seen.conf, disks, now.commit, node));
      if (!holds) {
        broken('commit needs a quorum (5.3)', now, `${now.commit}`);
      }
      this.#committed.push(term);
      this.#committedIn.push(now.term);
    }
  }

  /**
   * Checks Election Safety, and Leader Completeness when a leader is first seen. A leader whose votes arrived late may
   * lack entries committed in later terms. That is safe, because nobody follows it any more.
   */
  #checkLeader(node: NodeView, now: RaftStatus): void {
    if (now.role !== 'leader') return;
    const known = this.#leaders.get(now.term);
    if (known !== undefined && known !== now.id) {
      broken('election safety (5.2)', now, `${known} led this term`);
    }
    if (now.leader !== now.id || now.vote !== now.id) broken('a leader voted for itself', now, `${now.vote}`);
    if (known !== undefined) return;
    this.#leaders.set(now.term, now.id);
    for (let index = Math.max(now.firstIndex - 1, 1); index <= this.maxCommit; index++) {
      const term = this.#committed[index] as number;
      if ((this.#committedIn[index] as number) > now.term || node.termAt(index) === term) continue;
      broken('leader completeness (5.4.3)', now, `${index}: lacks term ${term}`);
    }
  }
}

function checkWatermarks(now: RaftStatus): void {
  const problem = problemOf(now);
  if (problem !== undefined) {
    const { firstIndex, applied, applying, commit, stableIndex, lastIndex } = now;
    broken(problem, now, JSON.stringify({ firstIndex, applied, applying, commit, stableIndex, lastIndex }));
  }
  for (const peer of now.peers) {
    if (peer.match >= peer.next || peer.match > now.lastIndex) broken('match < next', now, `peer ${peer.id}`);
    if (peer.next > now.lastIndex + 1 && peer.state === 'replicate') {
      broken('next is within the log', now, `${peer.id}`);
    }
  }
}

/** Returns the single-node rule that this status breaks, if any. */
function problemOf(now: RaftStatus): string | undefined {
  const { firstIndex, applied, applying, commit, stableIndex, lastIndex, confState } = now;
  if (applied > applying || applying > commit || commit > lastIndex) return 'watermarks in order';
  const installing = stableIndex === 0 && commit >= firstIndex - 1;
  if (!installing && firstIndex - 1 > applied) return 'only what is applied is compacted';
  if (!installing && (applying > stableIndex || stableIndex > lastIndex)) return 'applied is durable';
  for (const id of confState.learners) if (isVoter(confState, id)) return 'a learner does not vote';
  return undefined;
}

/** Whether a quorum of `conf` has the node's entry at `index` on disk. */
function isOnQuorum(conf: ConfState, disks: readonly DiskView[], index: number, node: NodeView): boolean {
  const term = node.termAt(index);
  const has = (id: NodeId) =>
    disks.some(
      (d) => d.id === id && (d.compactedIndex >= index || (d.lastIndex >= index && d.term(index) === term)),
    );
  return conf.voters.length === 0 || 2 * conf.voters.filter(has).length > conf.voters.length;
}

/** Builds the message only on failure, because the rules are checked after every step. */
function broken(name: string, now: RaftStatus, detail: string): never {
  throw new AssertionFailed(`${name}: node ${now.id}, term ${now.term}, ${now.role}: ${detail}`);
}
