/** Decides whether the program at an unlisted instance's address may be taken for that instance. An open port does not show that. */
import type { Clock, Timer } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { Off } from '@muster/contract/client';
import { type KnownInstance, REGISTRATION_TTL_MS } from '../instance/instance.ts';

/**
 * Asks whoever is at a URL whether it is the instance `name`. It reports `true` when the instance has confirmed that on a connection, and
 * then `false` when that connection breaks. Without a confirmation it reports only `false`. It reports asynchronously, and never after
 * the returned function has hung up.
 */
export type Confirm = (url: string, name: string, report: (isConfirmed: boolean) => void) => Off;

/**
 * - `valid`: the instance's lease has not run out yet, or the connection on which the instance has confirmed is unbroken.
 * - `awaited`: the instance has just been asked, so calls wait for its answer.
 * - `silent`: its first question is still open, as it is while the process computes. Only calls can afford to wait for that.
 * - `overdue`: it has failed a question and is still being asked, but nobody waits for it.
 * - `denied`: it is not asked any more.
 */
type LivenessState = 'valid' | 'awaited' | 'silent' | 'overdue' | 'denied';

/** An answer is awaited for this long. */
export const CONFIRMATION_MS = 1_000;
/** The pauses after failed questions. An owner may notice only after its callers that it has lost the registry. */
const PAUSES_MS = [50, 250, 2_000, 10_000];
/** A confirmation that has lasted this long makes up for the earlier failures. */
const LASTING_MS = 10_000;

export const toConfirmedName = (namespace: string | undefined, service: string, id: string): string =>
  `${namespace ?? DEFAULT_NAMESPACE}/${service}/${id}`;

/** Returns how long a registration lasts without a renewal. */
export function getLeaseMs({ permanent, ttl }: KnownInstance): number {
  if (permanent) return Number.POSITIVE_INFINITY;
  return ttl === undefined ? REGISTRATION_TTL_MS : ttl * 1000;
}

type LivenessOptions = {
  readonly clock: Clock;
  /** A `Confirm` for this instance. */
  readonly ask: (report: (isConfirmed: boolean) => void) => Off;
  /** What is left of the instance's lease. Only a store that was wiped or restored loses an instance before its lease ends. */
  readonly leaseLeftMs: number;
  /** Called after each change of `state`, and never synchronously. */
  readonly onChange: () => void;
};

export class Liveness {
  state: LivenessState = 'valid';
  /** When the instance's lease ends or has ended. */
  readonly leaseEndMs: number;
  readonly #options: LivenessOptions;
  #failures = 0;
  #confirmedAtMs = 0;
  #hangUp: Off | undefined;
  /** The wait for the end of the lease, or for the next question. */
  #pause: Timer | undefined;
  /** Ends the state `awaited`. */
  #patience: Timer | undefined;

  constructor(options: LivenessOptions) {
    const { clock, leaseLeftMs, onChange } = options;
    this.#options = options;
    this.leaseEndMs = clock.nowMs() + leaseLeftMs;
    if (leaseLeftMs === Number.POSITIVE_INFINITY) return;

    const begin = () => {
      this.#await();
      this.#ask();
    };
    if (leaseLeftMs <= 0) begin();
    else
      this.#pause = clock.schedule(leaseLeftMs, () => {
        begin();
        onChange();
      });
  }

  close(): void {
    this.#hangUp?.();
    for (const timer of [this.#pause, this.#patience]) if (timer) this.#options.clock.cancel(timer);
  }

  #await(): void {
    this.state = 'awaited';
    this.#patience = this.#options.clock.schedule(CONFIRMATION_MS, () => {
      this.state = this.#failures === 0 ? 'silent' : 'overdue';
      this.#options.onChange();
    });
  }

  #ask(): void {
    this.#hangUp = this.#options.ask((isConfirmed) => {
      const before = this.state;
      if (isConfirmed) this.#onConfirmed();
      else this.#onFailed();
      if (this.state !== before) this.#options.onChange();
    });
  }

  #onConfirmed(): void {
    const { clock } = this.#options;
    if (this.#patience) clock.cancel(this.#patience);
    this.#confirmedAtMs = clock.nowMs();
    this.state = 'valid';
  }

  #onFailed(): void {
    const { clock } = this.#options;
    const wasValid = this.state === 'valid';
    if (wasValid && clock.nowMs() - this.#confirmedAtMs >= LASTING_MS) this.#failures = 0;

    const pauseMs = PAUSES_MS[this.#failures++];
    if (pauseMs === undefined) {
      this.state = 'denied';
      return this.close();
    }

    if (wasValid) this.#await();
    else if (this.state === 'silent') this.state = 'overdue';
    this.#pause = clock.schedule(pauseMs, () => this.#ask());
  }
}
