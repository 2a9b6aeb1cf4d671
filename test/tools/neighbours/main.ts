/**
 * `npm run neighbours -- [--only name[,name]] [--no-etcd] [--members n] [--seconds n] [--first-port n]`
 *
 * Plays each scenario on three fresh members of Muster and then of etcd, while a victim puts small keys, and prints a
 * table. It exits with 1 if a scenario could not be played on Muster, or cost its leader the lead.
 */
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { goProgram } from '../../support/go.ts';
import {
  type Cluster,
  etcdProgram,
  leaderOf,
  type Program,
  post,
  residentBytes,
  startCluster,
} from '../bench/servers.ts';
import { FULL, ROOT, users } from './data.ts';
import { measuredMuster } from './iterations.ts';
import { SCENARIOS, type Scenario } from './scenarios.ts';
import { Stage } from './stage.ts';
import type { Victim, Waits } from './victim.worker.ts';

const MEMORY_EVERY_MS = 50;
const LEADER_CHANGES = /^etcd_server_leader_changes_seen_total\S* (\S+)/m;

type Options = { readonly members: number; readonly seconds: number; readonly firstPort: number };

type Figures = {
  readonly waits: Waits;
  /** Only Muster has a main thread whose turns can be measured. */
  readonly turnMs: number | undefined;
  readonly peakBytes: number;
  readonly leaderChanges: number;
};

/** Starts the victim. The returned function stops it. */
async function startVictim(victim: Victim): Promise<() => Promise<Waits>> {
  const worker = new Worker(new URL('./victim.worker.ts', import.meta.url), { workerData: victim });
  await once(worker, 'message');
  return async () => {
    worker.postMessage('stop');
    return (await once(worker, 'message'))[0] as Waits;
  };
}

/** Samples the members' resident memory. The returned function stops that, and returns the most that one had. */
function watchMemory({ nodes }: Cluster): () => number {
  let peakBytes = 0;
  const timer = setInterval(() => {
    try {
      for (const { pid } of nodes) peakBytes = Math.max(peakBytes, residentBytes(pid).all);
    } catch {
      // A member has ended, which `leaderChanges` reports.
    }
  }, MEMORY_EVERY_MS);
  return () => {
    clearInterval(timer);
    return peakBytes;
  };
}

/** Returns the most changes of leader that a member has seen. Rejects if a member has ended. */
async function leaderChanges({ nodes }: Cluster): Promise<number> {
  const pages = await Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
  return Math.max(...pages.map((page) => Number(LEADER_CHANGES.exec(page)?.[1])));
}

async function measure(program: Program, scenario: Scenario, options: Options): Promise<Figures> {
  const cluster = await startCluster(program, options.members, options.firstPort);
  try {
    const stage = new Stage(cluster, FULL);
    const { url } = await leaderOf(cluster);
    await stage.prepare(scenario);
    const login: { token?: string } =
      scenario.needs === users ? await post(url, '/v3/auth/authenticate', ROOT) : {};
    const changesBefore = await leaderChanges(cluster);
    const stopVictim = await startVictim({ url, token: login.token });
    const stopWatching = watchMemory(cluster);
    const [played] = await Promise.allSettled([stage.play(scenario, options.seconds * 1000)]);
    const peakBytes = stopWatching();
    const waits = await stopVictim();
    if (played.status === 'rejected') throw played.reason;
    const turnMs = played.value?.cpuMs;
    return { waits, turnMs, peakBytes, leaderChanges: (await leaderChanges(cluster)) - changesBefore };
  } finally {
    await cluster.close();
  }
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

function formatWait({ waits, leaderChanges }: Figures): string {
  const failed = waits.failed > 0 ? ` (${waits.failed} failed)` : '';
  const changes = leaderChanges > 0 ? ` (changes of leader: ${leaderChanges})` : '';
  return whole(waits.longestMs) + failed + changes;
}

const formatTurn = ({ turnMs }: Figures): string => whole(turnMs ?? 0);
const formatMemory = ({ peakBytes }: Figures): string => whole(peakBytes / 1e6);

function printRow(cells: readonly string[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

/** Resolves with `undefined` if the scenario could not be played. */
async function tryToMeasure(
  program: Program,
  scenario: Scenario,
  options: Options,
): Promise<Figures | undefined> {
  try {
    return await measure(program, scenario, options);
  } catch (error) {
    console.error(`${scenario.name} failed at ${program.name}: ${(error as Error).message}`);
    return undefined;
  }
}

function named(name: string): Scenario {
  const scenario = SCENARIOS.find((each) => each.name === name);
  if (scenario) return scenario;
  throw new Error(`no scenario ${name}; there are: ${SCENARIOS.map((each) => each.name).join(', ')}`);
}

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    'no-etcd': { type: 'boolean', default: false },
    members: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '12' },
    'first-port': { type: 'string', default: '21400' },
  },
});
const options = {
  members: Number(values.members),
  seconds: Number(values.seconds),
  firstPort: Number(values['first-port']),
};
const scenarios = values.only?.split(',').map(named) ?? SCENARIOS;
const muster = measuredMuster();
const etcdPath = values['no-etcd'] ? undefined : goProgram('etcd-3.7.5');
const etcd = etcdPath === undefined ? undefined : etcdProgram(etcdPath);
const heads = [
  'scenario',
  'longest wait, ms',
  "etcd's",
  'longest iteration, ms of CPU',
  'peak memory, MB',
  "etcd's",
];
printRow(heads);
printRow(heads.map(() => '---'));
for (const scenario of scenarios) {
  const own = await tryToMeasure(muster, scenario, options);
  if (own?.leaderChanges !== 0) process.exitCode = 1;
  const hasPeer = etcd !== undefined && !scenario.onlyMuster;
  const peer = hasPeer ? await tryToMeasure(etcd, scenario, options) : undefined;

  const ownCell = (format: (figures: Figures) => string): string => (own ? format(own) : 'failed');
  const peerCell = (format: (figures: Figures) => string): string =>
    peer ? format(peer) : hasPeer ? 'failed' : '-';
  const waits = [ownCell(formatWait), peerCell(formatWait)];
  const memory = [ownCell(formatMemory), peerCell(formatMemory)];
  printRow([`\`${scenario.name}\``, ...waits, ownCell(formatTurn), ...memory]);
}
