import { getClientAddress, LIMITS, Limiter, type Release } from '@muster/admission';
import { mark, onAbort, type Steps } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import {
  type ApplyOutcome,
  type ApplyResult,
  type AuthStore,
  type Command,
  type EtcdCallOptions,
  keepsValues,
  needsDryRun,
  type Principal,
  type StateMachine,
  type WithHeader,
} from '@muster/kv';
import { NONE } from '@muster/raft';
import type { Member } from '../main-loop/member.ts';
import type { MemberAnswer, MemberCall } from '../requests/member-call-codec.ts';
import type { CallDone } from '../requests/member-calls.ts';
import type { WriteDone } from '../requests/pending.ts';
import { RenewalTables } from '../requests/renewal-tables.ts';
import type { AuthPorts } from './auth-ports.ts';
import { Authenticator } from './authenticator.ts';

/** A write is proposed again if permissions changed between its check and its apply. Further attempts need a permit. */
const FREE_ATTEMPTS = 3;

/** A read keeps compaction from freeing its revision, so one that has taken this long gives way to it. */
const PINNED_MS = 30_000;

/** Other writes wait while a command is stored, so it may keep no more than the largest request could bring. */
const KEPT_MIB_MAX = 32;

const tooMany = () => new KvError('TOO_MANY_REQUESTS');

const needsLeader = ({ requireLeader, internal }: EtcdCallOptions): boolean =>
  Boolean(requireLeader) && !internal;

/** A read returns this if a snapshot replaced the state under it, so that it has to start over. */
const REPLACED = Symbol('replaced');

/** Throws if `origin` lacks the permission for a call. */
export type PermissionCheck = (auth: AuthStore, origin: Principal) => void;

type Result<T extends ApplyResult['type']> = Extract<ApplyResult, { type: T }>;

/** The steps that the services build their calls from: check a permission, read, replicate a command, call the leader. */
export class Calls {
  readonly member: Member;
  readonly ports: AuthPorts;
  readonly gate: Authenticator;
  readonly #reads: Limiter;
  readonly #writes: Limiter;
  readonly #writeRetries: Limiter;
  readonly #forwardedCalls: Limiter;
  readonly #renewals: RenewalTables;

  constructor(member: Member, ports: AuthPorts) {
    this.ports = ports;
    this.member = member;
    const { clock, limits } = member;
    this.#reads = new Limiter({ ...LIMITS.reads, capacity: limits.pendingReadsMax }, clock);
    this.#writes = new Limiter({ ...LIMITS.writes, capacity: limits.pendingMax }, clock);
    this.#writeRetries = new Limiter(LIMITS.writeRetries, clock);
    this.#forwardedCalls = new Limiter({ ...LIMITS.forwardedCalls, capacity: limits.forwardedMax }, clock);
    this.#renewals = new RenewalTables(member);
    this.gate = new Authenticator(
      member,
      ports.signedTokens,
      (options) => this.barrier(options),
      ports.isAboutToEnable,
    );
  }

  /**
   * Resolves with the client's identity if `check` passes. This member's view of the permissions may be stale, so it catches
   * up with the cluster before it denies permission.
   */
  async permit(
    options: EtcdCallOptions,
    check: PermissionCheck,
    identified: Principal | Promise<Principal> = this.#identify(options),
  ): Promise<Principal> {
    const origin = identified instanceof Promise ? await identified : identified;
    try {
      return await this.#checked(options, origin, check);
    } catch (error) {
      if (KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
    }
    mark('member: refusal-checked-against-the-newest-permissions');
    await this.barrier(options);
    if (this.member.scheduler.shouldYield) await this.#yield(options);
    return this.#checked(options, origin, check);
  }

  /**
   * Runs `check` and then `read`, behind a read barrier unless `serializable`. Nothing is applied between the two. A
   * long `read` should use `inSlices`.
   */
  async permitRead<T>(
    options: EtcdCallOptions,
    serializable: boolean,
    check: PermissionCheck,
    read: (origin: Principal) => T | Promise<T | typeof REPLACED>,
  ): Promise<T> {
    const identified = this.#identify(options);
    const origin = identified instanceof Promise ? await identified : identified;
    if (!serializable) await this.barrier(options);
    // A removed member stays only for its vote, and its data will never be current again.
    if (serializable && this.member.removed && !options.internal) throw new KvError('STOPPED');
    for (;;) {
      if (this.member.scheduler.shouldYield) await this.#yield(options);
      // An internal read may be part of cleaning up after the client.
      if (options.caller?.aborted && !options.internal) throw new KvError('CANCELED');
      let now = this.gate.again(origin, options);
      // Permissions may change again while a token is being verified.
      while (now instanceof Promise) now = this.gate.again(await now, options);
      check(this.member.machine.auth, now);
      const answer = read(now);
      const settled = answer instanceof Promise ? await answer : answer;
      if (settled !== REPLACED) return settled;
      mark('member: read-begins-again-in-another-state');
    }
  }

  /**
   * Identifies the client. A call that requires a leader first waits for the end of an election. It has done nothing by
   * then, so it can still be refused if the member turns out to be cut off.
   */
  #identify(options: EtcdCallOptions): Principal | Promise<Principal> {
    if (!needsLeader(options) || this.member.soft.leader !== NONE) return this.gate.identify(options);
    // Whether the epoch matters, and whether a learner may answer, is up to the call itself.
    const { epoch: _, ...waiting } = options;
    return this.barrier(waiting, true).then(() => this.gate.identify(options));
  }

  /** Waits for a later iteration of the event loop, so that many reads released together do not block it. */
  #yield(options: EtcdCallOptions): Promise<void> {
    const leave = acquire(this.#reads, getClientAddress(options));
    const resumed = this.member.scheduler.yield(options.caller);
    void resumed.then(leave);
    return resumed;
  }

  /** Runs work that does not look at the state, in slices if it is long. */
  compute<T>({ caller }: EtcdCallOptions, steps: Steps<T>): T | Promise<T> {
    return this.member.scheduler.run(steps, caller, tooMany);
  }

  /** Runs a long read: the first slice at once, the others in later iterations of the event loop. */
  inSlices<T extends object>(
    options: EtcdCallOptions,
    stepsOf: (machine: StateMachine) => Steps<T>,
  ): WithHeader<T> | Promise<WithHeader<T> | typeof REPLACED> {
    const steps = this.#wanted(options, stepsOf);
    const answer = this.member.scheduler.run(steps, options.caller, tooMany);
    return answer as WithHeader<T> | Promise<WithHeader<T> | typeof REPLACED>;
  }

  *#wanted<T extends object>(
    { caller, signal }: EtcdCallOptions,
    stepsOf: (machine: StateMachine) => Steps<T>,
  ): Steps<WithHeader<T> | typeof REPLACED> {
    const { machine, clock } = this.member;
    const steps = stepsOf(machine);
    const beganMs = clock.nowMs();
    let heldBytes = 0;
    try {
      for (;;) {
        const step = steps.next();
        if (step.done) return this.withHeader(step.value);
        if (step.value !== undefined) {
          heldBytes += step.value;
          caller?.hold?.(heldBytes);
        }
        yield;
        if (this.member.machine !== machine) return REPLACED;
        if (caller?.aborted || signal?.aborted) throw new KvError('CANCELED');
        if (machine.compactionPending && clock.nowMs() - beganMs > PINNED_MS) {
          const detail = `the read has taken over ${PINNED_MS / 1000} s and holds up a compaction: split it, or read in pages`;
          throw new KvError('TIMEOUT', { detail });
        }
      }
    } finally {
      steps.return(undefined as never);
    }
  }

  async #checked(options: EtcdCallOptions, before: Principal, check: PermissionCheck): Promise<Principal> {
    if (this.#isSlowToCheck(before) && this.member.scheduler.shouldYield) await this.#yield(options);
    let now = this.gate.again(before, options);
    while (now instanceof Promise) now = this.gate.again(await now, options);
    check(this.member.machine.auth, now);
    return now;
  }

  /** The check of a lease may visit one key for each of the user's permissions, so such a user's checks yield first. */
  #isSlowToCheck(origin: Principal): boolean {
    return (
      typeof origin === 'object' && this.member.machine.auth.permissionsOf(origin.username)?.areMany === true
    );
  }

  /**
   * Throws if this member must not serve the request: it is a learner (docs/internals/etcd-behaviour.md#learners),
   * the client requires a leader and that is lost, or the request is for another store. Internal requests are always
   * served.
   */
  admit(options: EtcdCallOptions, forLearners = false): void {
    if (options.internal) return;
    if (!forLearners && this.member.isLearner) throw new KvError('LEARNER_UNSUPPORTED');
    this.requireLeader(options);
    if (options.epoch !== undefined) this.#requireEpoch(options.epoch);
  }

  /** Throws `NO_LEADER` if the client requires a leader and there has been none for longer than an election takes. */
  requireLeader({ requireLeader }: EtcdCallOptions, hasLeader = this.member.soft.leader !== NONE): void {
    // STOPPED would leave the client in doubt whether its write was applied.
    if (requireLeader && this.member.removed) throw new KvError('NO_LEADER');
    if (requireLeader && !hasLeader && this.member.watchdog.lost) throw new KvError('NO_LEADER');
  }

  #requireEpoch(asked: string): void {
    const epoch = formatEpoch(this.member.header(undefined));
    if (asked === epoch) return;
    throw new KvError('FOREIGN_EPOCH', { detail: `the request is for store ${asked}, this is ${epoch}` });
  }

  withHeader<T extends object>(result: T): WithHeader<T> {
    const revision = (result as { revision?: number }).revision ?? this.member.machine.currentRevision;
    return { ...result, header: this.member.header(revision) };
  }

  barrier(options: EtcdCallOptions, forLearners = false): Promise<void> {
    return new Promise((resolve, reject) => {
      this.admit(options, forLearners);
      const leave = acquire(this.#reads, getClientAddress(options));
      const stop = onAbort(options.signal, () => reject(new KvError('CANCELED')));
      const done = (error: KvError | undefined) => {
        leave();
        stop();
        if (error) reject(error);
        else resolve();
      };
      this.member.reads.wait(options.timeoutMs, done, { needsLeader: needsLeader(options) });
    });
  }

  async write<T extends ApplyResult['type']>(
    command: Command,
    options: EtcdCallOptions,
    type: T,
  ): Promise<Result<T>> {
    const keeps = keepsValues(command);
    const keptBytes = keeps ? await this.#keptBytes(command, options) : 0;
    if (keptBytes > KEPT_MIB_MAX * 1024 * 1024) {
      const detail = `its puts with ignore_value store more than ${KEPT_MIB_MAX} MiB again: split it`;
      throw new KvError('TOO_MANY_OPS', { detail });
    }
    if (!this.member.machine.quotaAllows(command, keptBytes)) {
      await this.#writer(command, options);
      await this.#refuseIfFull(command, keptBytes, options);
    }
    try {
      const mayGrow = keeps || (command.type === 'txn' && needsDryRun(command.txn));
      const proposed = mayGrow ? this.member.machine.withRoom(command) : command;
      return await this.replicate(proposed, options, type, keptBytes);
    } catch (error) {
      // Other writes have filled the store meanwhile. This one may have been applied, so its error must stay as it is.
      if (error instanceof KvError && error.code === 'NO_SPACE') {
        const keptNow = keeps ? await this.#keptBytes(command, options).catch(() => keptBytes) : 0;
        await this.#refuseIfFull(command, keptNow, options).catch(() => {});
      }
      throw error;
    }
  }

  /** Measures the values that the command keeps, if the client may write them. */
  async #keptBytes(command: Command, options: EtcdCallOptions): Promise<number> {
    this.admit(options);
    await this.#writer(command, options);
    for (;;) {
      if (this.member.scheduler.shouldYield) await this.#yield(options);
      const measured = await this.inSlices(options, (machine) => machine.measureKept(command));
      if (measured !== REPLACED) return measured.keptBytes;
    }
  }

  /** As in etcd, the member that reaches the quota raises the alarm, and the alarm stops writes on all members. */
  async #refuseIfFull(command: Command, keptBytes: number, options: EtcdCallOptions): Promise<void> {
    const { id: memberId, engine } = this.member;
    const isRaised = () =>
      this.member.machine.alarms().some((a) => a.memberId === memberId && a.alarm === 'nospace');
    // The size of what the engine has not stored yet is an estimate, which is too little reason to stop all writes.
    if (engine.unmeasuredBytes && !isRaised()) await new Promise((resolve) => engine.flush(resolve));
    if (this.member.machine.quotaAllows(command, keptBytes)) return;
    if (!isRaised()) {
      mark('member: quota-raises-its-alarm');
      await this.replicate(
        { type: 'alarm', action: 'activate', memberId, alarm: 'nospace' },
        { ...options, internal: true },
        'alarm',
      );
    }
    throw new KvError('NO_SPACE');
  }

  /**
   * Replicates a command in the client's name. Its permission is checked here, to keep forbidden commands out of the log,
   * and again when it is applied.
   */
  async replicate<T extends ApplyResult['type']>(
    command: Command,
    options: EtcdCallOptions,
    type: T,
    keptBytes = 0,
  ): Promise<Result<T>> {
    this.admit(options);
    const { clock } = this.member;
    const endMs = clock.nowMs() + this.member.timeoutMs(options.timeoutMs);
    let leave: (() => void) | undefined;
    try {
      for (let attempts = 1, now = options; ; attempts++) {
        const writer = this.#writer(command, now);
        const origin = writer instanceof Promise ? await writer : writer;
        try {
          return await this.#submit(command, now, type, origin, keptBytes);
        } catch (error) {
          if (!this.#mayKnowBetter(error, origin, options)) throw error;
          if (attempts === FREE_ATTEMPTS) leave = await this.#permitToRetry(options, endMs);
          now = { ...options, timeoutMs: Math.floor(endMs - clock.nowMs()) };
          if ((now.timeoutMs as number) <= 0 || (options.caller?.aborted && leave)) throw error;
          mark('member: write-checked-again-by-newer-permissions');
        }
      }
    } finally {
      leave?.();
    }
  }

  /** Resolves with the function that releases the permit, which does nothing if the time is up or the client is gone. */
  #permitToRetry(options: EtcdCallOptions, endMs: number): Promise<() => void> {
    const { clock } = this.member;
    const leave = acquire(this.#writes, getClientAddress(options));
    return new Promise<() => void>((resolve) => {
      const hold = () => new Promise<void>((release) => resolve(release));
      this.#writeRetries
        .run(options.caller, hold, { timeoutMs: endMs - clock.nowMs() })
        .catch(() => resolve(() => {}));
    }).finally(leave);
  }

  /**
   * Returns whether a write failed only because this member identified its client by stale permissions. Such a write changed
   * nothing and can be retried. A signed token names its revision, so its retry fails at once.
   */
  #mayKnowBetter(error: unknown, origin: Principal, { token, certificateName }: EtcdCallOptions): boolean {
    if (!(error instanceof KvError)) return false;
    if (typeof origin === 'object') return error.code === 'AUTH_OLD_REVISION';
    const hasCredential = token !== undefined || certificateName !== undefined;
    return origin === 'anonymous' && error.code === 'USER_EMPTY' && hasCredential;
  }

  /** Identifies the client and checks its permission. It returns a promise only if it must wait, to keep writes in order. */
  #writer(command: Command, options: EtcdCallOptions): Principal | Promise<Principal> {
    const { machine } = this.member;
    const origin = this.#identify(options);
    const isQuick = !(origin instanceof Promise) && !this.#isSlowToCheck(origin);
    if (isQuick && machine.refusalFor(command, origin) === undefined) return origin;
    const check: PermissionCheck = (_, now) => {
      const refusal = this.member.machine.refusalFor(command, now);
      if (refusal) throw refusal;
    };
    return this.permit(options, check, origin);
  }

  #submit<T extends ApplyResult['type']>(
    command: Command,
    options: EtcdCallOptions,
    type: T,
    origin: Principal,
    keptBytes: number,
  ): Promise<Result<T>> {
    return new Promise((resolve, reject) => {
      // The member's own writes have no address, and are bounded by the proposer.
      const address = getClientAddress(options);
      const leave = address === undefined ? () => {} : acquire(this.#writes, address);
      const stop = onAbort(options.signal, () => reject(new KvError('CANCELED')));
      let over = false;
      const done: WriteDone = (outcome, error) => {
        stop();
        if (over) return reportLateApply(outcome, options);
        over = true;
        leave();
        if (error) reject(error);
        else if (!outcome) reject(new KvError('INTERNAL', { detail: 'a write ended without an outcome' }));
        else if ('error' in outcome) {
          reportLateApply(outcome, options);
          reject(outcome.error);
        } else if (outcome.result.type !== type) {
          reject(new KvError('INTERNAL', { detail: `${command.type} answered ${outcome.result.type}` }));
        } else if ('deferredReads' in outcome.result && outcome.result.deferredReads.length > 0) {
          resolve(this.#withReads(outcome.result, options) as Promise<Result<T>>);
        } else resolve(outcome.result as Result<T>);
      };
      const wantsLate = options.onLateApply !== undefined;
      const write = { origin, client: options.caller, wantsLate, keptBytes };
      try {
        this.member.proposer.submit(command, options.timeoutMs, done, write);
      } catch (error) {
        // A command that cannot be encoded must free its slot too.
        done(undefined, error as KvError);
      }
    });
  }

  /**
   * Reads the ranges and previous values that the response to a write still lacks. It must be called synchronously
   * after the apply, because its first step pins the revision that it reads.
   */
  async #withReads(result: Result<'txn' | 'deleteRange'>, options: EtcdCallOptions): Promise<typeof result> {
    const { machine, scheduler } = this.member;
    const reads = machine.runDeferredReads(result.deferredReads);
    reads.next();
    try {
      if (scheduler.shouldYield) await scheduler.yield(options.caller);
      const isSame = this.member.machine === machine;
      const read = isSame ? await this.inSlices(options, () => ending(reads, result)) : REPLACED;
      if (read !== REPLACED) return result;
      mark('member: snapshot-ends-the-reads-of-a-transaction');
      throw new KvError('TIMEOUT', { detail: 'the write was applied, but the values it read are lost' });
    } catch (error) {
      if (result.type === 'txn') options.onLateApply?.(result.txn);
      const isRefusal = error instanceof KvError && error.code === 'TOO_MANY_REQUESTS';
      throw isRefusal ? new KvError('RESPONSE_DROPPED') : error;
    } finally {
      reads.return();
    }
  }

  /** Runs `call`, which checks a permission and asks the leader, with a permit. The wait counts against its timeout. */
  forward<T>(options: EtcdCallOptions, call: (deadlineMs: number) => Promise<T>): Promise<T> {
    const { clock, scheduler } = this.member;
    const timeoutMs = this.member.timeoutMs(options.timeoutMs);
    const deadlineMs = clock.nowMs() + timeoutMs;
    const begin = () =>
      // Only the check of a permission can take long.
      this.member.machine.auth.enabled && !scheduler.queues.renewal.hasTime()
        ? scheduler.yield(options.caller, 'renewal').then(() => call(deadlineMs))
        : call(deadlineMs);
    return this.#forwardedCalls.run(options.caller, begin, {
      timeoutMs,
      key: getClientAddress(options) ?? '',
    });
  }

  /** Call this inside `forward`, which bounds how many such calls wait. */
  async callLeader<T extends 'keepAlive' | 'timeToLive' | 'learnerReady'>(
    call: MemberCall & { readonly type: T },
    options: EtcdCallOptions,
    deadlineMs: number,
  ): Promise<Extract<MemberAnswer, { type: T }>> {
    this.admit(options);
    return new Promise((resolve, reject) => {
      const stop = onAbort(options.signal, () => reject(new KvError('CANCELED')));
      const done: CallDone = (answer, error) => {
        stop();
        if (error) reject(error);
        else if (answer?.type !== call.type)
          reject(new KvError('INTERNAL', { detail: `${call.type} answered ${answer?.type}` }));
        else resolve(answer as Extract<MemberAnswer, { type: T }>);
      };
      const asked: MemberCall = call;
      // The leader's own renewals need no message, and share their confirmation anyway.
      if (asked.type === 'keepAlive' && !this.member.isLeader) this.#renewals.add(asked, deadlineMs, done);
      else this.member.memberCalls.callLeader(call, deadlineMs - this.member.clock.nowMs(), done);
    });
  }
}

/** Throws if the address has used up its quota. */
function acquire(limiter: Limiter, address: string | undefined): Release {
  const release = limiter.tryAcquire(address);
  if (release === undefined) throw tooMany();
  return release;
}

function reportLateApply(outcome: ApplyOutcome | undefined, { onLateApply }: EtcdCallOptions): void {
  if (outcome === undefined) return;
  const result = 'error' in outcome ? outcome.applied : outcome.result;
  if (result?.type === 'txn') onLateApply?.(result.txn);
}

function* ending<T>(steps: Steps<void>, result: T): Steps<T> {
  yield* steps;
  return result;
}
