import { utf8, utf8Text } from '@muster/base';
import { ifAbsent, ifLease } from '@muster/contract';
import type { EtcdApi, LeaseTxnRequest } from '@muster/kv';
import type { LocalApi } from '@muster/member';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import { Violation } from '../violation.ts';
import type { End, Workload } from '../workload.ts';
import { Calm } from './calm.ts';
import { leaseId, termOf } from './session.ts';

const CALL_MS = 4000;
const PAUSE_MS = 150;
const PREFIX = 'act/';
const KEYS = 4;
const LEAVING = 'leaving';
/** The limit under one leader: the TTL on a slow clock, plus a new leader's extension, plus commit time. */
const ENDS_WITHIN_MS = 12_000;

/** Clients that compete for a few keys as instances do: a lease transaction takes a key under a new lease, and another gives up both. */
export class LeaseTxns implements Workload {
  readonly #cluster: SimCluster;
  readonly #calm: Calm;
  /** All leases that were asked for. */
  readonly #leases: bigint[] = [];
  /** Until when the owner of a lease could count on it. */
  readonly #terms = new Map<bigint, ReturnType<typeof termOf>>();
  #untilMs = 0;
  #acts = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#calm = new Calm(cluster);
  }

  begin(untilMs: number): void {
    this.#untilMs = untilMs;
    for (let i = 0; i < KEYS; i++) this.#next(new SimClient(this.#cluster, `acts ${i}`));
  }

  counts(): Record<string, number> {
    return { acts: this.#acts };
  }

  /** All leases end, now that nobody renews them. */
  settled(): boolean {
    const calmMs = this.#calm.lastsMs();
    const tables = this.#cluster.running().map(({ member }) => member?.machine.leases);
    const left = this.#leases.find((id) => tables.some((leases) => leases?.has(id)));
    if (left !== undefined && calmMs > ENDS_WITHIN_MS) this.#fail(left, `is there after ${calmMs} ms`);
    return left === undefined;
  }

  /** No key was taken from its owner, and each mark was followed by its deletion in the very next revision. */
  check({ revision: last }: End): void {
    const { history } = this.#cluster;
    for (const { revision, atMs, changes } of history.between(2, last)) {
      for (const { key, event, before } of changes) {
        if (!key.startsWith(PREFIX) || !before) continue;

        if (event.type === 'put' && (event.kv.lease !== before.lease || history.at(key, revision + 1)))
          throw new Violation('linearizability', `${key} was replaced, or marked and kept, at ${revision}`);
        const isExpiry = event.type === 'delete' && utf8Text(before.value) !== LEAVING;
        if (isExpiry && atMs < (this.#terms.get(before.lease)?.validUntil ?? 0))
          throw new Violation('lease', `${key} was deleted early and without a mark at ${revision}`);
      }
    }
  }

  #next(client: SimClient): void {
    client.later(PAUSE_MS, () => client.nowMs < this.#untilMs && this.#take(client));
  }

  #take(client: SimClient): void {
    const key = utf8(`${PREFIX}${client.prng.int(1, KEYS)}`);
    const lease = leaseId(client);
    const sentAt = client.nowMs;
    const leaseTxn: LeaseTxnRequest = {
      compare: [ifAbsent(key)],
      grant: { id: lease, ttlSeconds: 2 },
      writes: [{ type: 'put', put: { key, lease } }],
    };
    this.#leases.push(lease);
    this.#leaseTxn(client, leaseTxn, ({ succeeded, ttlSeconds }) => {
      if (!succeeded)
        return this.#expectGone(client, lease, 'was granted by a lease transaction that failed');

      this.#terms.set(lease, termOf(client, ttlSeconds, sentAt));
      if (client.prng.chance(0.1)) this.#next(client);
      else client.later(PAUSE_MS, () => this.#giveUp(client, key, lease));
    });
  }

  #giveUp(client: SimClient, key: Uint8Array, lease: bigint): void {
    const leaseTxn: LeaseTxnRequest = {
      compare: [ifLease(key, lease)],
      writes: [{ type: 'put', put: { key, value: utf8(LEAVING), ignoreLease: true } }],
      thenDelete: key,
      release: lease,
    };
    this.#leaseTxn(client, leaseTxn, () => this.#expectGone(client, lease, 'has outlived its key'));
  }

  #expectGone(client: SimClient, id: bigint, otherwise: string): void {
    const renew = (api: EtcdApi) => api.leaseKeepAlive({ id });
    client.call(client.pickNode(), CALL_MS, renew, (outcome) => {
      if (outcome.type === 'ok' && outcome.value.ttlSeconds > 0) this.#fail(id, otherwise);
      this.#next(client);
    });
  }

  /** Without an answer, the client goes on with its next key. */
  #leaseTxn(
    client: SimClient,
    leaseTxn: LeaseTxnRequest,
    done: (result: Awaited<ReturnType<LocalApi['leaseTxn']>>) => void,
  ): void {
    const perform = (api: EtcdApi) => (api as LocalApi).leaseTxn(leaseTxn);
    client.call(client.pickNode(), CALL_MS, perform, (outcome) => {
      if (outcome.type !== 'ok') return this.#next(client);
      this.#acts++;
      done(outcome.value);
    });
  }

  #fail(id: bigint, text: string): void {
    this.#cluster.fail(new Violation('lease', `lease ${id.toString(16)} ${text}`));
  }
}
