import { prefixEnd, utf8 } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';

/** With a small `readStepWeight`, deleting this many keys takes several turns. A lease lists them in one step. */
const KEYS = 12;
const TTL_SECONDS = 5;
const EVERY_MS = 600;
const READ_EVERY_MS = 1;
const READS_MAX = 30;
const CALL_MS = 400;

/** Keys that share a prefix and a lease, and are written and deleted together. */
type Group = { readonly prefix: string; readonly lease: bigint };

/**
 * Deletes groups of keys with one command each, and reads each group while its deletion is in flight. A read
 * must find a whole group or none of it. Ranges read at a revision, which hides unfinished changes, but a lease's list
 * of keys has no revisions, so both are read.
 */
export class LongCommands implements Workload {
  readonly #client: SimClient;
  #groups = 0;
  #reads = 0;

  constructor(cluster: SimCluster) {
    this.#client = new SimClient(cluster, 'long commands');
  }

  begin(untilMs: number): void {
    const client = this.#client;
    client.later(EVERY_MS, () => {
      if (client.nowMs >= untilMs) return;
      const prefix = `group/${this.#groups++}/`;
      client.call(
        client.pickNode(),
        CALL_MS,
        (api) => create(api, prefix),
        (outcome) => {
          if (outcome.type === 'ok') this.#delete(outcome.value);
          this.begin(untilMs);
        },
      );
    });
  }

  counts(): Record<string, number> {
    return { 'reads during deletions': this.#reads };
  }

  #delete(group: Group): void {
    const client = this.#client;
    const isRevoked = client.prng.chance(0.5);
    let isDeleting = true;
    client.call<unknown>(
      client.pickNode(),
      CALL_MS,
      (api) => (isRevoked ? api.leaseRevoke({ id: group.lease }) : api.deleteRange(rangeOf(group))),
      () => {
        isDeleting = false;
      },
    );
    // Reads overlap, because one that confirms leadership must begin before the commit to run before the command ends.
    const keepReading = (left: number) => {
      if (!isDeleting || left === 0) return;
      this.#read(group);
      client.later(READ_EVERY_MS, () => keepReading(left - 1));
    };
    keepReading(READS_MAX);
  }

  #read(group: Group): void {
    const client = this.#client;
    const node = client.pickNode();
    const [what, count] = client.prng.pick(Object.entries(COUNTS));
    client.call(
      node,
      CALL_MS,
      (api) => count(api, group),
      (outcome) => {
        if (outcome.type !== 'ok') return;
        this.#reads++;
        if (outcome.value === 0 || outcome.value === KEYS) return;
        const text = `${what} at m${node.id} found ${outcome.value} of the ${KEYS} keys of ${group.prefix}`;
        client.cluster.fail(new Violation('linearizability', `${text}, expected all or none`));
      },
    );
  }
}

/** The calls that count a group's keys. */
const COUNTS: Readonly<Record<string, (api: EtcdApi, group: Group) => Promise<number>>> = {
  range: async (api, group) => (await api.range({ ...rangeOf(group), serializable: true })).kvs.length,
  leaseTimeToLive: async (api, { lease }) =>
    (await api.leaseTimeToLive({ id: lease, keys: true })).keys.length,
};

async function create(api: EtcdApi, prefix: string): Promise<Group> {
  const { id: lease } = await api.leaseGrant({ id: 0n, ttlSeconds: TTL_SECONDS });
  const success = Array.from({ length: KEYS }, (_, i) => ({
    type: 'put' as const,
    put: { key: utf8(prefix + i), lease },
  }));
  await api.txn({ compare: [], success, failure: [] });
  return { prefix, lease };
}

function rangeOf({ prefix }: Group) {
  const key = utf8(prefix);
  return { key, rangeEnd: prefixEnd(key) };
}
