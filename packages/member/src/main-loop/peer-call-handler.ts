import { LIMITS, Limiter } from '@muster/admission';
import { mark } from '@muster/base';
import { KvError } from '@muster/contract';
import { checkLease, checkUser, type HashKvResult, publishedMemberOf } from '@muster/kv';
import type { NodeId } from '@muster/raft';
import type { ApplyLoop } from '../apply/apply-loop.ts';
import type { Applying } from '../apply/effects.ts';
import type { SnapshotInstaller } from '../apply/snapshot-installer.ts';
import { holdsToken } from '../apply/watch-permissions.ts';
import { hashKeys } from '../maintenance/hashing.ts';
import { isCaughtUp } from '../membership/reconfig-checks.ts';
import { entriesAfter } from '../replication/recovery.ts';
import type { LeaseCall, MemberAnswer, MemberCall, Renewal } from '../requests/member-call-codec.ts';

type Done = (answer: MemberAnswer) => void;
type LeaderCall = LeaseCall | Extract<MemberCall, { type: 'learnerReady' }>;

type AnsweringMember = Applying & { readonly applyLoop: ApplyLoop; readonly installer: SnapshotInstaller };

/**
 * Answers calls from members, including this one. Only the leader answers about leases. It first confirms its leadership
 * with a read-index round, which many calls share. A renewal that succeeds without a write needs only a recent `Confirmation`.
 */
export class PeerCallHandler {
  readonly #member: AnsweringMember;
  /** The running hashes by revision. A peer that repeats its call shares the running one. */
  readonly #hashes = new Map<number, Promise<HashKvResult>>();

  /** Counts the renewals that wait for a slice, by user. */
  readonly #waiting: Limiter;

  constructor(member: AnsweringMember) {
    this.#member = member;
    this.#waiting = new Limiter(
      { ...LIMITS.renewalChecks, capacity: member.limits.forwardedMax },
      member.clock,
    );
  }

  /** Whether renewals need no round now. The committed entries must also have reached the queue, where `#outlastsQueue` looks. */
  get isRecentlyConfirmed(): boolean {
    const { reads, lessor, committed } = this.#member;
    const index = reads.recentIndex;
    return index !== undefined && index <= committed && lessor.primary;
  }

  /**
   * Renews a lease that needs nothing but a confirmation, which the caller has. Returns its TTL, or 0 if the renewal has to be a
   * call of its own. Only such a call is refused, or told that its lease is gone.
   */
  renewAtOnce(renewal: Renewal, isChecked = false): number {
    const mayRenew = (isChecked || this.#passesQuickCheck(renewal)) && this.#outlastsQueue(renewal.id);
    return mayRenew ? this.#member.lessor.renewWithoutWrite(renewal.id) : 0;
  }

  #passesQuickCheck(renewal: Renewal): boolean {
    const hasTime = typeof renewal.origin !== 'object' || this.#member.scheduler.queues.renewal.hasTime();
    return hasTime && !this.#refusal(renewal);
  }

  answer(call: MemberCall, done: Done): void {
    if (call.type === 'isKnown') {
      return done(this.#isKnown(call.id));
    }
    if (call.type === 'holdsToken')
      return done({ type: 'holdsToken', isHeld: holdsToken(this.#member, call.token) });
    if (call.type === 'room') {
      const reply = (hasRoom: boolean) => done({ type: 'room', hasRoom });
      if (call.id === 0n) return reply(this.#member.writeFailure === undefined);
      return this.#member.installer.checkRoom(Number(call.id), reply);
    }
    if (call.type === 'gateway') {
      const reply = (answer?: Uint8Array): void =>
        done(answer ? { type: 'gateway', answer } : { type: 'error', code: 'BAD_REQUEST' });
      const answer = this.#member.options.answerGateway?.(call.question);
      return answer ? void answer.then(reply, () => reply()) : reply();
    }
    if (call.type === 'hashKv') {
      this.#sharedHash(Number(call.id)).then(
        (result) => done({ type: 'hashKv', result }),
        (error: unknown) => done({ type: 'error', code: KvError.from(error).code }),
      );
      return;
    }
    if (call.type === 'renewals') return this.#renewAll(call.renewals, done);
    this.#scheduled(call, done, () => this.#confirm(call, done));
  }

  /** Renews the leases that need nothing but the confirmation. The others are skipped, so that none waits for another. */
  #renewAll(renewals: readonly Renewal[], done: Done): void {
    const { lessor, reads } = this.#member;
    if (!lessor.primary) return done({ type: 'error', code: 'NOT_LEADER' });
    const permitted = new Set(renewals.filter((renewal) => this.#passesQuickCheck(renewal)));
    for (const { id } of permitted) lessor.holdForRenewal(id);
    const isUnchanged = this.#sinceNow();
    const renew = (renewal: Renewal): number =>
      permitted.has(renewal) ? this.renewAtOnce(renewal, isUnchanged()) : 0;
    const confirmed = (error: KvError | undefined): void => {
      if (error || !lessor.primary) done({ type: 'error', code: error?.code ?? 'NOT_LEADER' });
      else done({ type: 'renewals', ttlSeconds: renewals.map(renew) });
    };
    if (this.isRecentlyConfirmed) confirmed(undefined);
    else reads.wait(undefined, confirmed, { isUnaffected: () => true });
  }

  /**
   * A user's permission for a lease is read from its keys, and calls arrive and are confirmed by the hundred. Such checks
   * therefore share the slices of their priority class, which are divided among users as among addresses.
   */
  #scheduled(call: LeaderCall, done: Done, work: () => void): void {
    const { scheduler } = this.#member;
    if (call.type !== 'keepAlive' || typeof call.origin !== 'object' || scheduler.queues.renewal.hasTime())
      return work();
    const { username } = call.origin;
    if (!this.#waiting.admits(username)) return done({ type: 'error', code: 'TOO_MANY_REQUESTS' });
    this.#waiting.take(username);
    void scheduler.yield({ address: `user ${username}`, connection: undefined }, 'renewal').then(() => {
      this.#waiting.release(username);
      if (this.#member.isServing) work();
      else done({ type: 'error', code: 'NOT_LEADER' });
    });
  }

  #confirm(call: LeaderCall, done: Done): void {
    if (!this.#member.lessor.primary) return done({ type: 'error', code: 'NOT_LEADER' });
    const isPermitted = call.type === 'keepAlive' && !this.#refusal(call);
    if (isPermitted) this.#member.lessor.holdForRenewal(call.id);
    const isUnchanged = this.#sinceNow();
    const confirmed = (error: KvError | undefined): void => {
      if (error) done({ type: 'error', code: error.code });
      else if (isPermitted && isUnchanged()) this.#answerAsLeader(call, done, true);
      else this.#scheduled(call, done, () => this.#answerAsLeader(call, done, false));
    };
    const isUnaffected = call.type === 'keepAlive' ? () => this.#outlastsQueue(call.id) : undefined;
    this.#member.reads.wait(undefined, confirmed, { isUnaffected });
  }

  /** Returns a function that tells whether all keys and permissions are still as they are now. */
  #sinceNow(): () => boolean {
    const { machine } = this.#member;
    const { currentRevision } = machine;
    const { generation } = machine.auth;
    return () =>
      this.#member.machine === machine &&
      machine.currentRevision === currentRevision &&
      machine.auth.generation === generation;
  }

  #answerAsLeader(call: LeaderCall, done: Done, isChecked: boolean): void {
    if (!this.#member.lessor.primary) {
      mark('member: leadership-lost-while-it-was-confirmed');
      return done({ type: 'error', code: 'NOT_LEADER' });
    }
    if (call.type === 'learnerReady')
      return done({ type: 'learnerReady', ready: this.#learnerReady(call.id) });
    const refusal = isChecked ? undefined : this.#refusal(call);
    if (refusal) return done(refusal);
    if (call.type === 'timeToLive') return done(this.#timeToLive(call.id));
    this.#member.lessor.renew(call.id, (ttlSeconds, failure) =>
      done(failure ? { type: 'error', code: failure.code } : { type: 'keepAlive', ttlSeconds }),
    );
  }

  /** Refuses a client that was identified by other permissions than the leader's, or that may not renew the lease. */
  #refusal({ type, id, origin }: LeaseCall): MemberAnswer | undefined {
    if (origin === undefined) return undefined;
    const { auth, leases } = this.#member.machine;
    try {
      if (type === 'keepAlive') checkLease(auth, origin, leases, id);
      else checkUser(auth, origin);
      return undefined;
    } catch (error) {
      return { type: 'error', code: KvError.from(error).code };
    }
  }

  /**
   * Whether the lease exists, and the committed entries leave it and all permissions as they are. Its renewal then need not
   * wait for a slow write.
   */
  #outlastsQueue(id: bigint): boolean {
    const { machine, applyLoop } = this.#member;
    return machine.leases.has(id) && !applyLoop.willRevoke(id) && !applyLoop.willChangePermissions;
  }

  #sharedHash(revision: number): Promise<HashKvResult> {
    const underWay = this.#hashes.get(revision);
    if (underWay) return underWay;
    const hash = hashKeys(this.#member, revision).finally(() => this.#hashes.delete(revision));
    this.#hashes.set(revision, hash);
    return hash;
  }

  #learnerReady(id: NodeId): boolean {
    const { peers, stableIndex } = this.#member.raft.status();
    const learner = peers.find((peer) => peer.id === id);
    return learner !== undefined && this.#member.isConnected(id) && isCaughtUp(learner.match, stableIndex);
  }

  #isKnown(asker: bigint): MemberAnswer {
    const members = this.#member.machine.members();
    const member = members.find(({ id }) => id === asker);
    const known = Boolean(member?.clientUrls.length) || this.#isPublishedInLog(asker);
    if (member === undefined) return { type: 'isKnown', known, index: 0, voters: [] };
    const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const index = this.#member.raft.status().applied;
    return { type: 'isKnown', known, index, voters };
  }

  /** After a crash, a member may not apply its log again until it has a leader. An entry is proof even if uncommitted. */
  #isPublishedInLog(asker: bigint): boolean {
    const entries = entriesAfter(this.#member.memoryLog, this.#member.applied);
    return entries.some(({ type, data }) => type !== 'config' && publishedMemberOf(data) === asker);
  }

  #timeToLive(id: bigint): MemberAnswer {
    const { machine, lessor } = this.#member;
    const lease = machine.leases.get(id);
    if (!lease) return { type: 'timeToLive', ttlSeconds: -1, grantedTtlSeconds: 0 };
    return {
      type: 'timeToLive',
      ttlSeconds: lessor.remainingSeconds(id),
      grantedTtlSeconds: lease.ttlSeconds,
    };
  }
}
