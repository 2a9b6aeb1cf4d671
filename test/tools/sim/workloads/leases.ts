import { binaryString, utf8 } from '@muster/base';
import type { EtcdApi, RequestOp } from '@muster/kv';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';
import { Calm } from './calm.ts';
import { type KnownLease, LeaseRules } from './lease-rules.ts';
import { leaseId, renewWithRead, termOf } from './session.ts';

const CALL_MS = 4000;
const PAUSE_MS = 300;
const PREFIX = 'lease/';
const TTL_SECONDS = [2, 2, 3, 5, 6] as const;
/** Leases that end at one moment: more than a member with small limits proposes at once. */
const CROWD = 12;
/** The limit under one leader: the longest TTL on a slow clock, plus a new leader's extension, plus commit time. */
const ENDS_WITHIN_MS = 12_000;

type Lease = KnownLease & { readonly id: bigint; readonly keys: readonly string[] };

/** Clients that hold leases and renew them more or less reliably. Times are measured on an accurate clock. */
export class Leases implements Workload {
  readonly #cluster: SimCluster;
  readonly #keepers: readonly SimClient[];
  readonly #granted = new Map<bigint, KnownLease>();
  /** Leases that may be there, those of unknown outcome too. */
  readonly #open = new Set<bigint>();
  readonly #calm: Calm;
  #untilMs = 0;
  #keys = 0;
  #renewals = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#calm = new Calm(cluster);
    this.#keepers = Array.from({ length: 6 }, (_, i) => new SimClient(cluster, `leases ${i}`));
  }

  begin(untilMs: number): void {
    this.#untilMs = untilMs;
    for (const client of this.#keepers) this.#next(client, undefined);
    const [first] = this.#keepers;
    this.#cluster.scheduler.at(untilMs - 1, () => {
      for (let i = 0; first && i < CROWD; i++) this.#grant(first, 2, () => {});
    });
  }

  counts(): Record<string, number> {
    return { leases: this.#granted.size, renewals: this.#renewals };
  }

  /** All leases end, now that nobody renews them. */
  settled(): boolean {
    const calmMs = this.#calm.lastsMs();
    const left = this.#left();
    if (left !== undefined && calmMs > ENDS_WITHIN_MS) {
      this.#fail(left, `is there after ${calmMs} ms in which nobody renewed it`);
    }
    return left === undefined;
  }

  check(): void {
    const { history } = this.#cluster;
    const rules = new LeaseRules(PREFIX, this.#granted);
    rules.check(history.between(2, history.newest), (id) => this.#isThere(id));
  }

  /** Returns a lease that still exists, and forgets those found to be gone. */
  #left(): bigint | undefined {
    for (const id of this.#open) {
      if (this.#isThere(id)) return id;
      this.#open.delete(id);
    }
    return undefined;
  }

  #isThere(id: bigint): boolean {
    return this.#cluster.running().some(({ member }) => member?.machine.leases.has(id));
  }

  /** Grants one lease after another. Keys of the previous one, which may still be alive, can move to the next. */
  #next(client: SimClient, former: Lease | undefined): void {
    client.later(PAUSE_MS, () => {
      if (client.nowMs >= this.#untilMs) return;
      this.#grant(client, client.prng.pick(TTL_SECONDS), (granted) => {
        if (!granted) return this.#next(client, former);
        const lease = { ...granted, keys: this.#choose(client, former) };
        this.#granted.set(lease.id, lease);
        this.#attach(client, lease, () => {
          this.#live(client, lease, client.prng.int(0, 5), () => this.#next(client, lease));
        });
      });
    });
  }

  #grant(
    client: SimClient,
    ttlSeconds: number,
    done: (lease: Omit<Lease, 'keys'> | undefined) => void,
  ): void {
    const id = leaseId(client);
    const sentAt = client.nowMs;
    this.#open.add(id);
    this.#call(
      client,
      (api) => api.leaseGrant({ id, ttlSeconds }),
      (answer) => {
        done(answer && { id, term: termOf(client, answer.ttlSeconds, sentAt) });
      },
    );
  }

  #choose({ prng }: SimClient, former: Lease | undefined): string[] {
    const fresh = Array.from({ length: prng.int(1, 4) }, () => `${PREFIX}${++this.#keys}`);
    return [...fresh, ...(former?.keys.filter(() => prng.chance(0.3)) ?? [])];
  }

  #attach(client: SimClient, { id, keys }: Lease, done: () => void): void {
    const success = keys.map((key): RequestOp => ({ type: 'put', put: { key: utf8(key), lease: id } }));
    this.#call(client, (api) => api.txn({ compare: [], success, failure: [] }), done);
  }

  /** Renews it, at times too late, until it is revoked or left alone. */
  #live(client: SimClient, lease: Lease, renewals: number, done: () => void): void {
    const { prng } = client;
    if (renewals === 0) {
      if (prng.chance(0.3)) this.#revoke(client, lease, done);
      else done();
      return;
    }
    this.#cluster.scheduler.at(lease.term.ttlMs * (0.2 + 0.9 * prng.float()), () => {
      if (this.#cluster.over) return;
      if (client.nowMs >= this.#untilMs) return done();
      const ask = prng.chance(0.25) ? this.#look : this.#renew;
      ask.call(this, client, lease, (isThere) =>
        isThere ? this.#live(client, lease, renewals - 1, done) : done(),
      );
    });
  }

  #renew(client: SimClient, lease: Lease, done: (isThere: boolean) => void): void {
    const sentAt = client.nowMs;
    this.#call(
      client,
      (api) => {
        // Both renewals reach the leader in one table, and each must get its own answer.
        const unknown = api.leaseKeepAlive({ id: -lease.id });
        unknown.then(
          ({ ttlSeconds }) => ttlSeconds === 0 || this.#fail(-lease.id, 'was renewed, but never granted'),
          () => {},
        );
        const { id, keys } = lease;
        return keys.length % 2 === 0 ? renewWithRead(api, id, keys[0] as string) : api.leaseKeepAlive({ id });
      },
      (answer) => {
        if (answer?.ttlSeconds === 0) return done(this.#isOver(lease, 'a renewal found it over'));
        if (answer) lease.term.renewed(sentAt);
        if (answer) this.#renewals++;
        done(true);
      },
    );
  }

  #look(client: SimClient, lease: Lease, done: (isThere: boolean) => void): void {
    const before = this.#cluster.history.newest;
    this.#call(
      client,
      (api) => api.leaseTimeToLive({ id: lease.id, keys: true }),
      (answer) => {
        if (!answer) return done(true);
        if (answer.ttlSeconds === -1) return done(this.#isOver(lease, 'it was said to be gone'));
        const left = Math.floor((lease.term.validUntil - client.nowMs) / 1000);
        if (answer.ttlSeconds < left) {
          this.#fail(lease.id, `was said to have ${answer.ttlSeconds} s, with ${left} s to count on`);
        }
        this.#checkKeys(lease, new Set(answer.keys.map(binaryString)), before);
        done(true);
      },
    );
  }

  /** Keys that were attached from before the question to after the answer are among those listed. */
  #checkKeys(lease: Lease, listed: ReadonlySet<string>, before: number): void {
    const { history } = this.#cluster;
    const missing = lease.keys.find((key) => {
      const kv = history.at(key, before);
      return kv?.lease === lease.id && history.at(key, history.newest) === kv && !listed.has(key);
    });
    if (missing !== undefined) this.#fail(lease.id, `has ${missing}, which was not among its keys`);
  }

  #revoke(client: SimClient, lease: Lease, done: () => void): void {
    lease.term.release(client.nowMs);
    this.#call(
      client,
      (api) => api.leaseRevoke({ id: lease.id }),
      (answer) => {
        if (answer) lease.revokedBy = answer.header.revision as number;
        done();
      },
    );
  }

  /** Fails the run if the lease ended early. Always returns false. */
  #isOver({ id, term }: Lease, text: string): false {
    const earlyMs = term.validUntil - this.#cluster.scheduler.now;
    if (earlyMs > 0) this.#fail(id, `ended ${Math.ceil(earlyMs)} ms early: ${text}`);
    return false;
  }

  #call<T>(
    client: SimClient,
    invoke: (api: EtcdApi) => Promise<T>,
    done: (answer: T | undefined) => void,
  ): void {
    client.call(client.pickNode(), CALL_MS, invoke, (outcome) =>
      done(outcome.type === 'ok' ? outcome.value : undefined),
    );
  }

  #fail(id: bigint, text: string): void {
    this.#cluster.fail(new Violation('lease', `lease ${id.toString(16)} ${text}`));
  }
}
