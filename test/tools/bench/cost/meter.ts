/** Gives a cluster work, and reads from /proc what the work has cost its members. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { installed } from '../../../support/packed.ts';
import {
  type Cluster,
  cpuSeconds,
  leaderOf,
  musterProgram,
  type Program,
  post,
  residentBytes,
} from '../servers.ts';
import { connect, type Operation } from './operations.ts';

/** Members flush and record after their last answer. What they do in this time counts as well. */
const AFTERMATH_MS = 2000;

/** Installs a tarball of musterd, and returns its command `musterd server`. */
export async function installMusterd(tarball: string): Promise<Program> {
  const musterd = join(await installed(tarball), 'node_modules/.bin/musterd');
  return { ...musterProgram(musterd), args: [musterd, 'server', '--log-level=error'] };
}

type Load = {
  /** The number of the first instance or key. Default: 0. */
  readonly first?: number;
  /** The number of connections, each of which has one operation in flight. Default: 64. */
  readonly inFlight?: number;
};

/** Runs an operation `count` times at the leader. Resolves with the CPU time of all members for one, in µs. */
export async function perform(
  cluster: Cluster,
  operation: Operation,
  count: number,
  { first = 0, inFlight = 64 }: Load = {},
): Promise<number> {
  const leader = await leaderOf(cluster);
  const connections = Array.from({ length: inFlight }, () => connect(cluster.program, leader));
  const sumCpuSeconds = () => cluster.nodes.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
  const before = sumCpuSeconds();

  let next = first;
  try {
    await Promise.all(
      connections.map(async (connection) => {
        while (next < first + count) await connection[operation](next++);
      }),
    );
    await sleep(AFTERMATH_MS);
    return (1e6 * (sumCpuSeconds() - before)) / count;
  } finally {
    await Promise.all(connections.map((connection) => connection.close()));
  }
}

/** Removes all history. */
export async function compact(cluster: Cluster): Promise<void> {
  const { url } = await leaderOf(cluster);
  const status: { header: { revision: string } } = await post(url, '/v3/maintenance/status', {});
  await post(url, '/v3/kv/compaction', { revision: status.header.revision, physical: true }, 300_000);
}

/** Returns each member's resident memory without the pages of files, in MiB. */
export const listMemory = ({ nodes }: Cluster): number[] =>
  nodes.map(({ pid }) => residentBytes(pid).anonymous / 2 ** 20);
