import { sleep } from '@muster/base';
import { KvError } from '@muster/contract';
import type { HashKvResult } from '@muster/kv';
import { FIRST_REVISION } from '@muster/kv/storage';
import type { NodeId } from '@muster/raft';
import type { MemberLog } from '../host/ports.ts';
import type { Requesting } from '../requests/requests.ts';
import { type MemberHash, mismatchedMembers } from './hash-mismatch.ts';
import { hashKeys } from './hashing.ts';

/** How long a member may take to hash its data for another. */
const HASH_TIMEOUT_MS = 60_000;
/** A member that has not reached the revision is asked again after this time, up to this many times. */
const BEHIND_RETRY_MS = 200;
const BEHIND_RETRIES = 25;
const PATIENT = { timeoutMs: HASH_TIMEOUT_MS, retries: BEHIND_RETRIES };

export type CorruptionOptions = {
  /** Milliseconds between checks of the current revision, 0 for none: etcd's `corrupt-check-time`. */
  readonly periodicMs: number;
  /** Milliseconds between checks of a new compact revision, 0 for none. */
  readonly compactionMs: number;
  readonly log: MemberLog;
};

/**
 * Compares the members' data (docs/internals/etcd-behaviour.md#corrupt). The leader hashes its keys and asks the
 * others for their hashes at the same revision. A member that differs from the majority gets the alarm CORRUPT, which
 * stops writes. Hashes are comparable only if the compact revisions are equal too.
 */
export class CorruptionMonitor {
  readonly #member: Requesting;
  readonly #options: CorruptionOptions;
  readonly #stop = new AbortController();
  #checkedCompaction = 0;

  constructor(member: Requesting, options: CorruptionOptions) {
    this.#member = member;
    this.#options = options;
  }

  start(): void {
    const { periodicMs, compactionMs } = this.#options;
    if (periodicMs > 0) void this.#repeat(periodicMs, () => this.check(0));
    if (compactionMs > 0) void this.#repeat(compactionMs, () => this.#checkCompaction());
  }

  stop(): void {
    this.#stop.abort();
  }

  /**
   * Runs before this member serves, and rejects if a peer has different data at the same revision. As in etcd, it skips
   * peers that are unreachable, are behind, or have compacted more.
   */
  async checkInitial(): Promise<void> {
    const own = await hashKeys(this.#member, 0);
    // Nothing was ever written: a new cluster's members start together, and cannot answer each other yet.
    if (own.hashRevision <= FIRST_REVISION) return;
    const timeoutMs = this.#member.timeoutMs();
    const others = await Promise.all(
      this.#others().map((id) => this.#ask(id, own.hashRevision, { timeoutMs, retries: 0 })),
    );
    for (const other of others) {
      if (!other || !isComparable(own, other.result) || other.result.hash === own.hash) continue;
      const { member, result } = other;
      throw new KvError('CORRUPT', {
        detail:
          `found data inconsistency with peers: at revision ${own.hashRevision} member ${this.#member.id.toString(16)} ` +
          `has the hash ${own.hash} and member ${member.toString(16)} ${result.hash}. The hashes should be equal: remove this ` +
          'member and add it anew, or restore the cluster from a backup',
      });
    }
  }

  /** Compares the members once at `revision`, where 0 means the current one. It does nothing on a follower. */
  async check(revision: number): Promise<void> {
    const member = this.#member;
    if (!member.isLeader) return;
    await new Promise<void>((resolve, reject) =>
      member.reads.wait(undefined, (error) => (error ? reject(error) : resolve())),
    );
    const own: MemberHash = { member: member.id, result: await hashKeys(this.#member, revision) };
    const at = own.result.hashRevision;
    const others = await Promise.all(this.#others().map((id) => this.#ask(id, at)));
    const answers = [own, ...others.filter((other) => other !== undefined)];
    const comparable = answers.filter(({ result }) => isComparable(own.result, result));
    for (const id of mismatchedMembers(comparable, this.#others().length + 1)) await this.#raise(id, at);
  }

  async #checkCompaction(): Promise<void> {
    const { compactRevision } = this.#member.machine;
    if (compactRevision <= this.#checkedCompaction || !this.#member.isLeader) return;
    await this.check(compactRevision);
    this.#checkedCompaction = compactRevision;
  }

  async #raise(memberId: NodeId, revision: number): Promise<void> {
    const { machine } = this.#member;
    const raised = machine.alarms().some((a) => a.memberId === memberId && a.alarm === 'corrupt');
    if (raised || this.#stop.signal.aborted) return;
    this.#options.log('error', 'the data of a member differs from the rest: alarm CORRUPT', {
      member: memberId.toString(16),
      revision,
    });
    await new Promise<void>((resolve, reject) =>
      this.#member.proposer.submit(
        { type: 'alarm', action: 'activate', memberId, alarm: 'corrupt' },
        undefined,
        (_, error) => (error ? reject(error) : resolve()),
      ),
    );
  }

  #others(): NodeId[] {
    const { machine, id } = this.#member;
    return machine
      .members()
      .filter((member) => member.id !== id)
      .map((member) => member.id);
  }

  /** Asks a peer for its hash. On failure it logs a warning and resolves with `undefined`. */
  async #ask(to: NodeId, revision: number, patience = PATIENT): Promise<MemberHash | undefined> {
    for (let round = 0; ; round++) {
      try {
        return { member: to, result: await this.#askOnce(to, revision, patience.timeoutMs) };
      } catch (error) {
        const { code, message } = KvError.from(error);
        if (code === 'FUTURE_REVISION' && round < patience.retries && !this.#stop.signal.aborted) {
          await sleep(this.#member.clock, BEHIND_RETRY_MS);
          continue;
        }
        this.#options.log('warn', 'a member was left out of the comparison of data', {
          member: to.toString(16),
          error: message,
        });
        return undefined;
      }
    }
  }

  #askOnce(to: NodeId, revision: number, timeoutMs: number): Promise<HashKvResult> {
    const call = { type: 'hashKv', id: BigInt(revision) } as const;
    return new Promise((resolve, reject) =>
      this.#member.memberCalls.callPeer(to, call, timeoutMs, (answer, error) => {
        if (answer?.type === 'hashKv') resolve(answer.result);
        else reject(error ?? new KvError('INTERNAL', { detail: `hashKv answered ${answer?.type}` }));
      }),
    );
  }

  async #repeat(everyMs: number, run: () => Promise<void>): Promise<void> {
    for (;;) {
      await sleep(this.#member.clock, everyMs, this.#stop.signal);
      if (this.#stop.signal.aborted) return;
      await run().catch((error: unknown) =>
        this.#options.log('warn', 'comparing the data of the members failed', {
          error: KvError.from(error).message,
        }),
      );
    }
  }
}

function isComparable(a: HashKvResult, b: HashKvResult): boolean {
  return a.compactRevision === b.compactRevision && a.hashRevision === b.hashRevision;
}
