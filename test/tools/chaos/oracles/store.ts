/** What must hold of the members once the faults are over. */
import { post, putKey } from '../../../support/etcd-json.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { wait } from '../workloads/pace.ts';

const RETRY_MS = 100;
const MEMORY_MIB_MAX = 700;
/** Revisions, counted back from the newest, at which hashes are compared. */
const BACK = [0, 1, 50, 400];

/** Every member takes a write and serves a linearizable read within the bound. Answers how long it took, in ms. */
export async function checkLiveness(cluster: Cluster, boundMs: number): Promise<number> {
  const started = performance.now();
  await Promise.all(cluster.machines.map((machine) => serves(cluster, machine, started + boundMs)));
  return performance.now() - started;
}

async function serves(cluster: Cluster, machine: Machine, end: number): Promise<void> {
  let last: unknown;
  while (performance.now() < end) {
    try {
      await putKey(machine.clientUrl, 'alive', machine.member, 2_000);
      await post(machine.clientUrl, '/v3/kv/range', { key: 'AA==' }, 2_000);
      return;
    } catch (error) {
      last = error;
      await wait(RETRY_MS);
    }
  }
  cluster.report.violated(
    'liveness',
    `${machine.member} does not serve after the faults: ${last}\n${machine.tail}`,
  );
}

/** Members that have applied the same have the same. */
export async function checkHashes(cluster: Cluster, newest: number): Promise<void> {
  for (const back of BACK) {
    const revision = newest - back;
    if (revision < 2) continue;
    const hashes = await Promise.all(cluster.machines.map((machine) => hashAt(machine, revision)));
    const differ = new Set(hashes.filter((hash) => hash !== 'compacted')).size > 1;
    cluster.report.count('hashes compared', hashes.length);
    if (!differ) continue;
    const words = cluster.machines.map(({ member }, i) => `${member} ${hashes[i]}`);
    cluster.report.violated('store-hash', `members disagree at revision ${revision}: ${words.join(', ')}`);
  }
}

async function hashAt(machine: Machine, revision: number): Promise<string> {
  try {
    // Linearizable: afterwards it has applied everything up to now.
    await post(machine.clientUrl, '/v3/kv/range', { key: 'AA==' });
    const answer = (await post(machine.clientUrl, '/v3/maintenance/hashkv', { revision })) as {
      hash: number;
      compact_revision?: string;
    };
    return `${answer.hash} (compacted at ${answer.compact_revision ?? 'none'})`;
  } catch (error) {
    return String(error).includes('compacted') ? 'compacted' : String(error);
  }
}

export function checkMemory(cluster: Cluster): void {
  for (const machine of cluster.machines) {
    const mib = machine.memoryMib();
    if (mib <= MEMORY_MIB_MAX) continue;
    cluster.report.violated(
      'memory',
      `${machine.member} holds ${mib.toFixed(0)} MiB, at most ${MEMORY_MIB_MAX}`,
    );
  }
}
