/**
 * A value stays on trial only while the trial is being watched. Each round of the elected server renews the trial's lease at every
 * server, and that server renews it at its readers. Whichever of the two hears nothing any more returns to the promoted value.
 */
import type { Clock, Timer } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';

export const TRIAL_LEASE_MS = {
  /** A lease outlasts a failover. It ends before a reader that is out of reach is replaced, so that the two never both have the value. */
  ttl: CALLER_RETURN_MS,
  /** A lease is renewed at most this often. */
  renewal: 1000,
};

type Lease = { readonly sinceMs: number; readonly timer: Timer };

/** The leases of the trials that concern one selection at this server. */
export class TrialLeases {
  readonly #clock: Clock;
  readonly #onLapse: () => void;
  /** The lease of each change that is on trial, or `undefined` if it has lapsed. */
  readonly #leases = new Map<string, Lease | undefined>();

  constructor(clock: Clock, onLapse: () => void) {
    this.#clock = clock;
    this.#onLapse = onLapse;
  }

  /** The ids of the changes whose trials nobody watches. */
  get lapsed(): string[] {
    return [...this.#leases].filter(([, lease]) => !lease).map(([id]) => id);
  }

  /** Takes the ids of all changes that are on trial. A new one begins with a lease, so that a restart of this server interrupts nothing. */
  track(ids: readonly string[]): void {
    for (const id of this.#leases.keys()) if (!ids.includes(id)) this.#drop(id);
    for (const id of ids) if (!this.#leases.has(id)) this.#grant(id);
  }

  /** Returns false if the change is not on trial, or its lease is still fresh. */
  renew(id: string): boolean {
    const lease = this.#leases.get(id);
    const isFresh = lease !== undefined && this.#clock.nowMs() - lease.sinceMs < TRIAL_LEASE_MS.renewal;
    if (isFresh || !this.#leases.has(id)) return false;

    this.#drop(id);
    this.#grant(id);
    return true;
  }

  #grant(id: string): void {
    const timer = this.#clock.schedule(TRIAL_LEASE_MS.ttl, () => {
      this.#leases.set(id, undefined);
      this.#onLapse();
    });
    this.#leases.set(id, { sinceMs: this.#clock.nowMs(), timer });
  }

  #drop(id: string): void {
    const lease = this.#leases.get(id);
    if (lease) this.#clock.cancel(lease.timer);
    this.#leases.delete(id);
  }
}
