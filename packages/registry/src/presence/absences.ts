/** Remembers the clients that have no connection now, and may still act on what they were told. */
import type { Clock } from '@muster/base';

/** A client that polls counts as connected for this long after a response. */
export const POLLING_MS = 10_000;

export type Absence<Detail> = {
  /** When the client has left. */
  readonly sinceMs: number;
  /** What the table's owner keeps about that. */
  readonly detail: Detail;
};

type AbsencesOptions<Client> = {
  /** `sweep` forgets a client that has been absent for this long. */
  readonly memoryMs: number;
  /** Beyond this number, the client that has left first is forgotten. */
  readonly countMax: number;
  /** Hears of each client that is forgotten for its age or for lack of room. */
  onForget?(client: Client): void;
};

/** It has no timer, so its owner calls `sweep` before it reads. */
export class Absences<Client, Detail = void> {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #options: AbsencesOptions<Client>;
  /** The earliest comes first. */
  readonly #absences = new Map<Client, Absence<Detail>>();

  constructor(clock: Pick<Clock, 'nowMs'>, options: AbsencesOptions<Client>) {
    this.#clock = clock;
    this.#options = options;
  }

  get size(): number {
    return this.#absences.size;
  }

  get(client: Client): Absence<Detail> | undefined {
    return this.#absences.get(client);
  }

  has(client: Client): boolean {
    return this.#absences.has(client);
  }

  list(): [Client, Absence<Detail>][] {
    return [...this.#absences];
  }

  /** Records that a client has left just now. */
  add(client: Client, detail: Detail): void {
    this.#absences.delete(client);
    this.#absences.set(client, { sinceMs: this.#clock.nowMs(), detail });
    if (this.size > this.#options.countMax) this.#forget(this.#absences.keys().next().value as Client);
  }

  delete(client: Client): void {
    this.#absences.delete(client);
  }

  /** Forgets the clients that have been absent for too long. */
  sweep(): void {
    const nowMs = this.#clock.nowMs();
    for (const [client, { sinceMs }] of this.#absences) {
      if (nowMs - sinceMs < this.#options.memoryMs) break;
      this.#forget(client);
    }
  }

  #forget(client: Client): void {
    this.#absences.delete(client);
    this.#options.onForget?.(client);
  }
}
