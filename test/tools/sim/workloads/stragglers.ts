import { utf8 } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';
import { type KnownLease, LeaseRules } from './lease-rules.ts';
import { leaseId, renewWithRead, termOf } from './session.ts';

const CALL_MS = 1000;
const PAUSE_MS = 40;
/** The last renewal is sent at most this long before the promised time is over. */
const LAST_MOMENT_MS = 40;
const PREFIX = 'straggler/';
const TTL_SECONDS = 2;
/** A lease is given up after this many renewals, if its member has not failed one before. */
const RENEWALS_MAX = 60;

type Lease = KnownLease & {
  readonly id: bigint;
  readonly key: string;
  /** The member at which it is renewed. */
  readonly home: SimNode;
  /** Whether it is to be renewed once at a successor of that member, between two renewals at home. */
  visitsSuccessor: boolean;
};

/**
 * Clients that renew a lease at one member as often as they can, and give it up when that member fails. If the member
 * was a leader and has been replaced, its last answers are the ones that the successor has to honour.
 */
export class Stragglers implements Workload {
  readonly #cluster: SimCluster;
  readonly #granted = new Map<bigint, KnownLease>();
  #untilMs = 0;
  #lateRenewals = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  begin(untilMs: number): void {
    this.#untilMs = untilMs;
    for (let i = 0; i < 3; i++) this.#next(new SimClient(this.#cluster, `straggler ${i}`));
  }

  counts(): Record<string, number> {
    return { 'renewals at replaced leaders': this.#lateRenewals };
  }

  /** No lease can end early any more. */
  settled(): boolean {
    const { now } = this.#cluster.scheduler;
    return this.#granted.values().every(({ term }) => term.validUntil <= now);
  }

  check(): void {
    const { history } = this.#cluster;
    const isThere = (id: bigint) =>
      this.#cluster.running().some(({ member }) => member?.machine.leases.has(id));
    new LeaseRules(PREFIX, this.#granted).check(history.between(2, history.newest), isThere);
  }

  #next(client: SimClient): void {
    client.later(PAUSE_MS, () => {
      if (client.nowMs < this.#untilMs) this.#grant(client);
    });
  }

  #grant(client: SimClient): void {
    const { prng, nowMs: sentAt } = client;
    const home = (prng.chance(0.8) && this.#cluster.leader) || client.pickNode();
    const id = leaseId(client);
    const key = PREFIX + id.toString(16);
    const grant = async (api: EtcdApi) => {
      const { ttlSeconds } = await api.leaseGrant({ id, ttlSeconds: TTL_SECONDS });
      await api.put({ key: utf8(key), lease: id });
      return ttlSeconds;
    };
    client.call(home, CALL_MS, grant, (outcome) => {
      if (outcome.type !== 'ok') return this.#next(client);
      const term = termOf(client, outcome.value, sentAt);
      const lease = { id, key, home, term, visitsSuccessor: prng.chance(0.5) };
      this.#granted.set(id, lease);
      this.#hold(client, lease, RENEWALS_MAX);
    });
  }

  #hold(client: SimClient, lease: Lease, renewals: number): void {
    if (renewals === 0 || client.nowMs >= this.#untilMs) return this.#next(client);
    const successor = this.#findSuccessor(lease.home);
    const visited = lease.visitsSuccessor ? successor : undefined;
    if (visited) lease.visitsSuccessor = false;
    this.#renew(client, lease, visited ?? lease.home, (isRenewed) => {
      if (!isRenewed) return this.#giveUp(client, lease);
      if (successor && !visited && lease.home.isLeader) this.#lateRenewals++;
      client.later(PAUSE_MS, () => this.#hold(client, lease, renewals - 1));
    });
  }

  /** Revokes come only with a tick, so a renewal at the last moment shows more exactly whether the lease has lasted. */
  #giveUp(client: SimClient, lease: Lease): void {
    const cluster = this.#cluster;
    const waitMs = lease.term.validUntil - client.nowMs - client.prng.int(1, LAST_MOMENT_MS);
    cluster.scheduler.at(Math.max(0, waitMs), () => {
      if (cluster.over || client.nowMs >= this.#untilMs) return;
      this.#renew(client, lease, this.#findSuccessor(lease.home) ?? cluster.leader ?? lease.home, () => {});
    });
    this.#next(client);
  }

  #findSuccessor({ member }: SimNode): SimNode | undefined {
    if (!member?.isLeader) return undefined;
    return this.#cluster.nodes.find(
      (node) => node.isLeader && (node.member?.soft.term ?? 0) > member.soft.term,
    );
  }

  #renew(
    client: SimClient,
    { id, key, term }: Lease,
    node: SimNode,
    done: (isRenewed: boolean) => void,
  ): void {
    const { prng, nowMs: sentAt } = client;
    const isHeartbeat = prng.chance(0.5);
    const renew = (api: EtcdApi) => (isHeartbeat ? renewWithRead(api, id, key) : api.leaseKeepAlive({ id }));
    client.call(node, CALL_MS, renew, (outcome) => {
      if (outcome.type !== 'ok') return done(false);
      const isRenewed = outcome.value.ttlSeconds > 0;
      if (isRenewed) term.renewed(sentAt);
      else if (client.nowMs < term.validUntil)
        this.#cluster.fail(new Violation('lease', `lease ${id.toString(16)} was said to be over too early`));
      done(isRenewed);
    });
  }
}
