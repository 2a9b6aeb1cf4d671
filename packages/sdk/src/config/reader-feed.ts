import type { Clock, Timer } from '@muster/base';
import type { AnswerFrame, ConfigSelection } from '@muster/contract';
import type { Connection } from '../transport/connection.ts';
import { ConfigFeed, type ConfigStep, type FeedHandlers } from './config-feed.ts';

type Answer = Omit<AnswerFrame, 't' | 'id'>;

type ReaderHandlers = FeedHandlers & {
  /** The trial's lease has lapsed. A step that leads back to the promoted value follows. */
  onLapse(): void;
};

/**
 * The feed of a reader, which may get values on trial. The server repeats such a value for as long as its trial is being watched.
 * When that stops, for whatever reason, the feed itself tells the reader to take the promoted value.
 */
export class ReaderFeed {
  readonly #feed: ConfigFeed;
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

  constructor(connection: Connection, selection: ConfigSelection, clock: Clock, handlers: ReaderHandlers) {
    this.#clock = clock;
    this.#handlers = handlers;
    this.#selection = selection;
    this.#feed = new ConfigFeed(connection, selection, {
      ...handlers,
      getValue: () => {
        // A new subscription begins, and the reader must answer its first step by itself.
        this.#trial = undefined;
        return handlers.getValue();
      },
      onStep: (step, ttlMs) => this.#receive(step, ttlMs),
    });
  }

  /** See `ConfigFeed.answer`. */
  answer(answer: Answer): void {
    if (this.#trial?.tag === answer.tag) this.#trial.answer = answer;
    this.#feed.answer(answer);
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
    if (!step.trial) this.#promoted = step;
    this.#handlers.onStep(step);
  }

  /** A store that was restored cannot tell the promoted value. A value on trial is still not one to keep. */
  #keep({ tag }: ConfigStep): void {
    const kept = this.#handlers.getValue();
    if (kept && !kept.trial) this.#promoted = { ...kept, tag, step: 'take' };
    else if (!this.#lease && this.#ttlMs !== undefined) this.#beginLease(this.#ttlMs);
  }

  /** This shows the server that the reader still has the value. */
  #repeatAnswer(): void {
    if (this.#trial?.answer) this.#feed.answer(this.#trial.answer);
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

    this.#handlers.onLapse();
    this.#handlers.onStep(this.#promoted);
    // A server that is still there would otherwise believe that the reader has the trial's value.
    this.#feed.renew(this.#selection);
  }
}
