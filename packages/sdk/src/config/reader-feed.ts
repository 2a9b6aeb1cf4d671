import type { Clock, Timer } from '@muster/base';
import type { AnswerFrame, ConfigSelection } from '@muster/contract';
import type { MusterError } from '../core/errors.ts';
import type { Connection } from '../transport/connection.ts';
import { ConfigFeed, type ConfigStep, type ConfigValue, type FeedHandlers } from './config-feed.ts';
import { isDeleted, isOfOtherCluster, isRefusal } from './withdrawal.ts';

type Answer = Omit<AnswerFrame, 't' | 'id'>;

type ReaderHandlers = FeedHandlers & {
  /** The trial's lease has lapsed. A step that leads back to the promoted value follows. */
  onLapse(): void;
  /** The values so far are deleted, refused or those of another cluster. A program may go on with one, but none may start with it. */
  onWithdrawal(): void;
};

/**
 * The feed of a reader, which may get values on trial. The server repeats such a value for as long as its trial is being watched.
 * When that stops, for whatever reason, the feed itself tells the reader to take the promoted value.
 */
export class ReaderFeed {
  readonly #feed: ConfigFeed;
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #handlers: ReaderHandlers;
  #selection: ConfigSelection;
  /** The step that leads back from a trial. */
  #promoted: ConfigStep | undefined;
  /** The value on trial that this subscription has passed on, with the reader's last answer to it. */
  #trial: { readonly tag: string; answer?: Answer } | undefined;
  #lease: Timer | undefined;
  /** The time that the last lease was given. */
  #ttlMs: number | undefined;
  /** The value that the reader had in its cache when it began. */
  readonly #cached: ConfigValue | undefined;
  /** The last promoted value, until it is withdrawn. */
  #held: ConfigValue | undefined;
  /** The cluster of the present subscription. */
  #cluster: string | undefined;
  /** Whether the cluster of the cached value has answered. */
  #hasMetCachedCluster = false;

  constructor(connection: Connection, selection: ConfigSelection, clock: Clock, handlers: ReaderHandlers) {
    this.#clock = clock;
    this.#handlers = handlers;
    this.#selection = selection;
    this.#connection = connection;
    this.#cached = this.#held = handlers.getValue();
    this.#feed = new ConfigFeed(connection, selection, {
      ...handlers,
      getValue: () => this.#beginSubscription(),
      onStep: (step, ttlMs) => this.#receive({ ...step, cluster: this.#cluster }, ttlMs),
      onFailed: (error) => this.#fail(error),
    });
  }

  /** See `ConfigFeed.answer`. */
  answer(answer: Answer): void {
    if (this.#trial?.tag === answer.tag) this.#trial.answer = answer;
    this.#send(answer);
  }

  /** See `ConfigFeed.renew`. */
  renew(selection: ConfigSelection): void {
    this.#selection = selection;
    this.#feed.renew(selection);
  }

  /** See `ConfigFeed.close`. */
  close(): void {
    this.#endLease();
    this.#feed.close();
  }

  /** Returns the value that the reader names to the server. */
  #beginSubscription(): ConfigValue | undefined {
    // The reader must answer the first step by itself.
    this.#trial = undefined;
    this.#cluster = this.#connection.link()?.welcome?.cluster;
    if (this.#held && isOfOtherCluster(this.#held, this.#cluster)) this.#withdraw();
    if (this.#cached && !isOfOtherCluster(this.#cached, this.#cluster)) this.#hasMetCachedCluster = true;

    // A running program keeps its newer value through a restore that changes the cluster's id. A cache has no such claim.
    const value = this.#handlers.getValue();
    const isFromForeignCache = !this.#hasMetCachedCluster && value?.cluster === this.#cached?.cluster;
    return isFromForeignCache ? undefined : value;
  }

  #fail(error: MusterError): void {
    if (this.#held && isRefusal(error)) this.#withdraw();
    this.#handlers.onFailed(error);
  }

  #withdraw(): void {
    this.#held = undefined;
    this.#handlers.onWithdrawal();
  }

  #promote(step: ConfigStep): void {
    const held = this.#held;
    const hasNamedTag = this.#selection.reader !== undefined && held?.tag !== undefined;
    if (held && isDeleted(held, step, hasNamedTag)) this.#withdraw();
    this.#promoted = step;
    if (step.text !== undefined) this.#held = step;
  }

  #send({ fields, ...answer }: Answer): void {
    const fieldsMax = this.#connection.link()?.welcome?.limits.fields;
    const isTaken = fields && fieldsMax !== undefined && fields.length <= fieldsMax;
    this.#feed.answer(isTaken ? { ...answer, fields } : answer);
  }

  #receive(step: ConfigStep, ttlMs: number | undefined): void {
    if (step.step === 'take') return this.#take(step, ttlMs);
    if (step.step === 'keep') this.#keep(step);
    this.#handlers.onStep(step);
  }

  #take(step: ConfigStep, ttlMs: number | undefined): void {
    this.#ttlMs = ttlMs ?? this.#ttlMs;
    this.#endLease();
    if (ttlMs !== undefined) this.#beginLease(ttlMs);
    if (step.tag === this.#trial?.tag) return this.#repeatAnswer();

    this.#trial = step.trial ? { tag: step.tag } : undefined;
    if (!step.trial) this.#promote(step);
    this.#handlers.onStep(step);
  }

  /** A store that was restored cannot tell the promoted value. A value on trial is still not one to keep. */
  #keep({ tag }: ConfigStep): void {
    const kept = this.#handlers.getValue();
    if (kept && !kept.trial) {
      this.#promoted = { ...kept, tag, step: 'take' };
      this.#held = kept;
    } else if (!this.#lease && this.#ttlMs !== undefined) this.#beginLease(this.#ttlMs);
  }

  /** This shows the server that the reader still has the value. */
  #repeatAnswer(): void {
    if (this.#trial?.answer) this.#send(this.#trial.answer);
  }

  /** The lapse is deferred, so that a renewal which has arrived while the event loop stalled is read first. */
  #beginLease(ttlMs: number): void {
    const lease = this.#clock.schedule(ttlMs, () =>
      this.#clock.defer(() => {
        if (this.#lease === lease) this.#lapse();
      }),
    );
    this.#lease = lease;
  }

  #endLease(): void {
    if (this.#lease) this.#clock.cancel(this.#lease);
    this.#lease = undefined;
  }

  #lapse(): void {
    this.#endLease();
    if (!this.#promoted) return;

    this.#held = this.#promoted;
    this.#handlers.onLapse();
    this.#handlers.onStep(this.#promoted);
    // A server that is still there would otherwise believe that the reader has the trial's value.
    this.#feed.renew(this.#selection);
  }
}
