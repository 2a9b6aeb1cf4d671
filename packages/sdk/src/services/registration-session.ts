import { assert, backoffDelayMs, type Chance } from '@muster/base';
import type { InstancePut } from '@muster/contract';
import { closedError, type MusterError } from '../core/errors.ts';
import {
  LEAVE_WAIT_MS,
  OWN_LEASES_MAX,
  REGISTER_BACKOFF,
  REGISTER_TIMEOUT_MS,
  REPAIR_BACKOFF_RESET_MS,
} from '../core/limits.ts';
import type { LossReason } from '../leases/lease-session.ts';

/**
 * - `registering`: the registry has not confirmed the instance yet.
 * - `registered`: the registry has confirmed it.
 * - `lost`: its key or lease is gone and the client is registering it again, or no renewal has been confirmed for a ttl.
 * - `draining`: it is registered but asks for no new requests.
 * - `gone`: it was deregistered, or left to expire because the registry was unreachable. This state is final.
 */
export type RegistrationState = 'registering' | 'registered' | 'lost' | 'draining' | 'gone';

export type InstanceDocument = Omit<InstancePut, 'ttl' | 'leaseId'>;

export type RegistrationInput =
  /** The application wants these fields changed. The first change, which may be empty, starts the registration. */
  | { readonly type: 'change'; readonly part: Partial<InstanceDocument> }
  /** The application wants the instance removed within `timeoutMs`. */
  | { readonly type: 'leave'; readonly timeoutMs: number }
  | { readonly type: 'timer' }
  /** The inputs that follow come from the store with this epoch. */
  | { readonly type: 'epoch'; readonly epoch: string }
  | { readonly type: 'put-done'; readonly rev: number; readonly ttlMs: number; readonly repeated?: boolean }
  | { readonly type: 'put-failed'; readonly error: MusterError }
  | { readonly type: 'delete-done'; readonly error?: MusterError }
  | { readonly type: 'lease-lost'; readonly reason: LossReason }
  /** No renewal has been confirmed for a ttl. Without a `reason`, one has been after all. */
  | { readonly type: 'lease-doubted'; readonly reason: LossReason | undefined }
  | { readonly type: 'key-written'; readonly rev: number; readonly leaseId: string | undefined }
  /** The watch saw the key deleted at this revision, or a snapshot at this revision lacks it. */
  | { readonly type: 'key-missing'; readonly rev: number };

export type RegistrationAction =
  /** Send this request, and report `put-done` or `put-failed`. At most one put is in flight. */
  | { readonly type: 'put'; readonly body: InstancePut }
  /** Abort the put in flight, delete the key if it has the current lease, and report `delete-done`. */
  | { readonly type: 'delete'; readonly timeoutMs: number }
  /** Replace the session's only timer. Without `delayMs`, cancel it. */
  | { readonly type: 'timer'; readonly delayMs?: number }
  /** Renew this lease until `drop-lease`, and report `lease-lost` and `lease-doubted`. */
  | {
      readonly type: 'keep-lease';
      readonly leaseId: string;
      readonly ttlMs: number;
      readonly sentAtMs: number;
    }
  | { readonly type: 'drop-lease'; readonly leaseId: string }
  /** Resolve all changes up to `version`, or reject them with `error`. */
  | { readonly type: 'settle'; readonly version: number; readonly error?: MusterError }
  | { readonly type: 'state'; readonly state: RegistrationState; readonly cause: string };

type SessionOptions = {
  readonly document: InstanceDocument;
  readonly ttlSeconds: number;
  readonly prng: Chance;
  readonly newLeaseId: () => string;
};

type Put = { readonly version: number; readonly leaseId: string; readonly sentAtMs: number };

type Leaving = {
  readonly sinceMs: number;
  readonly timeoutMs: number;
  /** `first-delete` and `pause` occur only after an attempt at a put was abandoned, which a member may still apply. */
  step: 'await-put' | 'first-delete' | 'pause' | 'last-delete';
};

/**
 * Decides how to keep one instance registered. It is pure: inputs and the time go in, actions come out.
 *
 * Whenever the store may differ from the desired document, the session puts that document, and it retries without limit.
 * The lease id stays the same until the lease is lost, so a resent put never creates a second lease. Responses and watch
 * events arrive in any order; their revisions decide which happened first.
 */
export class RegistrationSession {
  readonly #options: SessionOptions;
  readonly #actions: RegistrationAction[] = [];
  #nowMs = 0;
  #state: RegistrationState = 'registering';
  /** The last confirmed document, then changes that await a verdict, then changes that no put has carried yet. */
  #document: InstanceDocument;
  #sent: Partial<InstanceDocument> = {};
  #unsent: Partial<InstanceDocument> = {};
  #version = 0;
  /** The current lease comes first. The others tell a late put of this process from a put of another process. */
  #leaseIds: readonly [string, ...string[]];
  /** The four revisions below belong to this epoch. */
  #epoch = '';
  #putRev = 0;
  #missingRev = 0;
  #overwrittenRev = 0;
  /** The latest write under the current lease that was seen since the last put was sent. */
  #amendedRev = 0;
  #put: Put | undefined;
  #needsPut = false;
  /** The state is `lost` only because renewals go unanswered, so one that succeeds is enough. */
  #isOnlyDoubted = false;
  /** Some attempt at a put went unanswered, and a member may still apply it. */
  #mayComeLate = false;
  /** Until this time, a member may apply another attempt of a put that has succeeded. */
  #copyUntilMs = 0;
  #isBackingOff = false;
  #failures = 0;
  #repairs = 0;
  #confirmedAtMs = 0;
  #leaving: Leaving | undefined;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#document = options.document;
    this.#leaseIds = [options.newLeaseId()];
  }

  get state(): RegistrationState {
    return this.#state;
  }

  get leaseId(): string {
    return this.#leaseIds[0];
  }

  /** The number of `change` inputs so far. A `settle` action refers to it. */
  get version(): number {
    return this.#version;
  }

  get desired(): InstanceDocument {
    return { ...this.#document, ...this.#sent, ...this.#unsent };
  }

  /** Returns the actions to perform, in order. */
  handle(input: RegistrationInput, nowMs: number): RegistrationAction[] {
    this.#nowMs = nowMs;
    if (input.type === 'put-done' && input.repeated) this.#copyUntilMs = nowMs + REGISTER_TIMEOUT_MS;
    if (this.#leaving) this.#whileLeaving(input, this.#leaving);
    else this.#whileStaying(input);
    if (this.#needsPut && !this.#put && !this.#isBackingOff && !this.#leaving) this.#sendPut();
    return this.#actions.splice(0);
  }

  #whileStaying(input: RegistrationInput): void {
    switch (input.type) {
      case 'change':
        this.#unsent = { ...this.#unsent, ...input.part };
        this.#version++;
        this.#needsPut = true;
        return;
      case 'leave':
        return this.#leave(input.timeoutMs);
      case 'timer':
        this.#isBackingOff = false;
        return;
      case 'epoch':
        // Revisions from before a wipe or a restore cannot be compared with those after it.
        if (this.#epoch && input.epoch !== this.#epoch) {
          this.#putRev = this.#missingRev = this.#overwrittenRev = this.#amendedRev = 0;
        }
        this.#epoch = input.epoch;
        return;
      case 'put-done':
        if (input.repeated) this.#mayComeLate = true;
        return this.#onPutDone(input.rev, input.ttlMs);
      case 'put-failed':
        this.#mayComeLate = true;
        return this.#onPutFailed(input.error);
      case 'lease-lost':
        // The repair that is under way grants the lease again. A second write would reach every follower too.
        if (this.#put && this.#state === 'lost' && !this.#isOnlyDoubted) return;
        this.#replaceLease();
        return this.#repair(`its lease was lost: ${input.reason}`);
      case 'lease-doubted':
        return this.#onDoubt(input.reason);
      case 'key-written':
        return this.#onWritten(input.rev, input.leaseId);
      case 'key-missing':
        this.#missingRev = Math.max(this.#missingRev, input.rev);
        if (this.#undoesPut(input.rev)) this.#repair('its key was deleted');
    }
  }

  #sendPut(): void {
    const { leaseId } = this;
    this.#needsPut = false;
    this.#amendedRev = 0;
    this.#sent = { ...this.#sent, ...this.#unsent };
    this.#unsent = {};
    this.#put = { version: this.#version, leaseId, sentAtMs: this.#nowMs };
    const lease = !this.#document.permanent && { ttl: this.#options.ttlSeconds, leaseId };
    this.#actions.push({ type: 'put', body: { ...this.desired, ...lease } });
  }

  #takePut(): Put {
    const put = this.#put;
    /* @__PURE__ */ assert(put !== undefined, 'a put is in flight');
    this.#put = undefined;
    return put;
  }

  #onPutDone(rev: number, ttlMs: number): void {
    const { version, leaseId, sentAtMs } = this.#takePut();
    this.#failures = 0;
    this.#document = { ...this.#document, ...this.#sent };
    this.#sent = {};
    this.#putRev = Math.max(this.#putRev, rev);
    // The lease was lost in the meantime, and a put with the new lease is already due.
    if (leaseId !== this.leaseId) return;
    if (!this.#document.permanent) this.#actions.push({ type: 'keep-lease', leaseId, ttlMs, sentAtMs });
    if (this.#missingRev > this.#putRev) return this.#repair('its key was deleted');
    if (this.#overwrittenRev > this.#putRev) return this.#repair('its key was overwritten');
    this.#confirmedAtMs = this.#nowMs;
    this.#confirm();
    this.#actions.push({ type: 'settle', version });
    this.#republish();
  }

  #confirm(): void {
    this.#isOnlyDoubted = false;
    this.#enter(
      this.#document.status === 'draining' ? 'draining' : 'registered',
      'confirmed by the registry',
    );
  }

  /** A registry that was away has kept the lease, so nothing is written unless it says otherwise. */
  #onDoubt(reason: LossReason | undefined): void {
    if (!reason && this.#isOnlyDoubted) this.#confirm();
    if (!reason || this.#state === 'lost') return;
    this.#lose(`its lease may be lost: ${reason}`);
    this.#isOnlyDoubted = true;
  }

  /**
   * Answers a later write under the current lease with a put, if the write may have brought back an old document: it may
   * be a delayed attempt, or come from a backup if the store has had no put yet.
   * A put that is not needed changes nothing.
   */
  #republish(): void {
    const isInDoubt = this.#mayComeLate || !this.#putRev;
    if (isInDoubt && this.#undoesPut(this.#amendedRev)) this.#needsPut = true;
  }

  #onPutFailed(error: MusterError): void {
    const { version } = this.#takePut();
    if (error.problem?.removed) {
      // A full store has removed the instance because of these changes, so it must not come back without them.
      this.#document = { ...this.#document, ...this.#sent };
      this.#replaceLease();
      this.#lose(error.message);
    }
    if (error.status === 409 || error.status === 410) {
      this.#replaceLease();
      this.#lose(`its lease was refused: ${error.message}`);
    } else if (!error.retryable) {
      // The registry will never accept these changes, so the last confirmed document is desired again.
      this.#sent = {};
      this.#actions.push({ type: 'settle', version, error });
    }
    this.#needsPut = true;
    this.#backOff(this.#failures++);
  }

  /** A write under the current lease stands, such as an operator's drain. This process would not renew any other lease. */
  #onWritten(rev: number, leaseId = ''): void {
    if (leaseId === this.leaseId) {
      this.#amendedRev = Math.max(this.#amendedRev, rev);
      return this.#republish();
    }
    this.#overwrittenRev = Math.max(this.#overwrittenRev, rev);
    if (!this.#undoesPut(rev)) return;
    const isOwn = this.#leaseIds.includes(leaseId);
    this.#repair(
      isOwn ? 'an abandoned attempt arrived late' : 'another process registered under the same id',
    );
  }

  /** While a put is in flight or due, the revision in its response decides instead. */
  #undoesPut(rev: number): boolean {
    const isPutDue = this.#state === 'registering' || (this.#state === 'lost' && !this.#isOnlyDoubted);
    return !this.#put && rev > this.#putRev && !isPutDue;
  }

  /** The first repair is immediate. Further ones back off, so that two processes with one id do not flood the registry. */
  #repair(cause: string): void {
    this.#lose(cause);
    this.#needsPut = true;
    if (this.#nowMs - this.#confirmedAtMs >= REPAIR_BACKOFF_RESET_MS) this.#repairs = 0;
    if (this.#repairs++ > 0) this.#backOff(this.#repairs);
  }

  #backOff(attempt: number): void {
    if (this.#isBackingOff) return;
    this.#isBackingOff = true;
    this.#actions.push({
      type: 'timer',
      delayMs: backoffDelayMs(REGISTER_BACKOFF, attempt, this.#options.prng),
    });
  }

  #replaceLease(): void {
    this.#actions.push({ type: 'drop-lease', leaseId: this.leaseId });
    this.#leaseIds = [this.#options.newLeaseId(), ...this.#leaseIds.slice(0, OWN_LEASES_MAX - 1)];
  }

  #leave(timeoutMs: number): void {
    this.#leaving = { sinceMs: this.#nowMs, timeoutMs, step: 'await-put' };
    this.#actions.push({ type: 'drop-lease', leaseId: this.leaseId });
    if (!this.#put) return this.#delete(this.#leaving, 'last-delete');
    // The put could be applied after the delete and bring the instance back, so the delete waits for it.
    this.#actions.push({ type: 'timer', delayMs: Math.max(0, Math.min(LEAVE_WAIT_MS, timeoutMs)) });
  }

  #whileLeaving(input: RegistrationInput, leaving: Leaving): void {
    const { type } = input;
    if (leaving.step === 'await-put') {
      if (type === 'timer') this.#delete(leaving, 'first-delete');
      if (type === 'put-done' || type === 'put-failed') this.#delete(leaving, 'last-delete');
    } else if (type === 'timer') {
      leaving.step = 'last-delete';
      this.#actions.push({ type: 'delete', timeoutMs: Math.max(LEAVE_WAIT_MS, leaving.timeoutMs) });
    } else if (type === 'delete-done') {
      if (input.error || leaving.step === 'last-delete') return this.#end(input.error);
      leaving.step = 'pause';
      this.#actions.push({ type: 'timer', delayMs: REGISTER_TIMEOUT_MS });
    }
  }

  #delete(leaving: Leaving, step: Leaving['step']): void {
    leaving.step = this.#nowMs < this.#copyUntilMs ? 'first-delete' : step;
    // A process that was paused past its deadline still gets one attempt.
    const timeoutMs = Math.max(LEAVE_WAIT_MS, leaving.timeoutMs - (this.#nowMs - leaving.sinceMs));
    this.#actions.push({ type: 'timer' }, { type: 'delete', timeoutMs });
  }

  #end(error: MusterError | undefined): void {
    const expires = `not deregistered${this.#document.permanent ? '' : `, its lease will end it after ${this.#options.ttlSeconds} s`}`;
    this.#enter('gone', error ? `${expires}: ${error.message}` : 'deregistered');
    this.#actions.push({ type: 'settle', version: this.#version, error: closedError('the registration') });
  }

  #lose(cause: string): void {
    this.#isOnlyDoubted = false;
    if (this.#state !== 'registering') this.#enter('lost', cause);
  }

  #enter(state: RegistrationState, cause: string): void {
    if (state === this.#state) return;
    this.#state = state;
    this.#actions.push({ type: 'state', state, cause });
  }
}
