import { utf8 } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import { LeaseTerm } from '../../../suites/model/lease-term.ts';
import type { SimClient } from '../client.ts';

const CALL_MS = 2500;

/** The time for which a client may rely on a lease, allowing for a member whose clock runs fast. */
export function termOf({ cluster }: SimClient, ttlSeconds: number, sentAt: number): LeaseTerm {
  return new LeaseTerm((ttlSeconds * 1000) / (1 + cluster.settings.clockDrift), sentAt);
}

/** Positive; 0 would let the member choose. */
export function leaseId({ prng }: SimClient): bigint {
  return (prng.uint64() >> 1n) | 1n;
}

/** Renews as the heartbeat of an instance does. */
export async function renewWithRead(
  api: EtcdApi,
  id: bigint,
  key: string,
): ReturnType<EtcdApi['leaseKeepAlive']> {
  for (const serializable of [true, false]) {
    const { header, renewedSeconds } = await api.range({ key: utf8(key), renewLease: id, serializable });
    if (renewedSeconds) return { header, id, ttlSeconds: renewedSeconds };
  }
  return api.leaseKeepAlive({ id });
}

/** A lease that its client renews until it closes or leaves it. */
export class Session {
  readonly lease: bigint;
  readonly term: LeaseTerm;
  readonly #client: SimClient;
  #open = true;

  private constructor(client: SimClient, lease: bigint, term: LeaseTerm) {
    this.#client = client;
    this.lease = lease;
    this.term = term;
    this.#renew();
  }

  static open(client: SimClient, ttlSeconds: number, done: (session: Session | undefined) => void): void {
    const id = leaseId(client);
    const sentAt = client.nowMs;
    client.call(
      client.pickNode(),
      CALL_MS,
      (api) => api.leaseGrant({ id, ttlSeconds }),
      (outcome) => {
        if (outcome.type !== 'ok') return done(undefined);
        done(new Session(client, id, termOf(client, outcome.value.ttlSeconds, sentAt)));
      },
    );
  }

  /** Stops renewing, like a client that has died. */
  abandon(): void {
    this.#open = false;
  }

  close(done: () => void): void {
    this.#open = false;
    this.term.release(this.#client.nowMs);
    this.#client.call(this.#client.pickNode(), CALL_MS, (api) => api.leaseRevoke({ id: this.lease }), done);
  }

  #renew(): void {
    this.#client.later(this.term.ttlMs / 4, () => {
      if (!this.#open) return;
      const sentAt = this.#client.nowMs;
      this.#client.call(
        this.#client.pickNode(),
        CALL_MS,
        (api) => api.leaseKeepAlive({ id: this.lease }),
        (outcome) => {
          if (!this.#open || (outcome.type === 'ok' && outcome.value.ttlSeconds === 0)) return;
          if (outcome.type === 'ok') this.term.renewed(sentAt);
          this.#renew();
        },
      );
    });
  }
}
