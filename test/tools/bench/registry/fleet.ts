/** What a fleet of clients costs the members when it starts, when it is idle, and after all members have restarted. */
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure, Row, Size } from '../scenarios.ts';
import { type Cluster, cpuSeconds, residentBytes } from '../servers.ts';
import { throttle } from '../throttle.ts';
import { type Fleet, forkFleet } from './fleet-clients.ts';

const SLOWED = ['members', 'clients'] as const;

const listRestartRows = (id: string, title: string): Row[] => [
  { id: `${id}.restart`, title, unit: 's', target: { most: 0.5 }, against: `${id}.start` },
  { id: `${id}.restart.time`, title: '- until every client has recovered', unit: 's', target: undefined },
  { id: `${id}.restart.revisions`, title: '- revisions written meanwhile', unit: '', target: undefined },
];

export const FLEET_ROWS: readonly Row[] = [
  { id: 'fleet.start', title: 'CPU of the members while 2,000 clients start', unit: 's', target: undefined },
  { id: 'fleet.idle', title: '- in 10 s while the fleet is idle', unit: 's', target: undefined },
  { id: 'fleet.memory', title: 'Memory that the fleet adds', unit: 'MB', target: undefined },
  ...listRestartRows('fleet', "Restart of all members, their CPU, to the fleet's start"),
  {
    id: 'large-fleet.start',
    title: 'CPU of the members while 5,000 clients start',
    unit: 's',
    target: undefined,
  },
  ...listRestartRows('large-fleet', "Restart of all members, their CPU, to the large fleet's start"),
  ...SLOWED.map(
    (slowed): Row => ({
      id: `slow-${slowed}.restart.time`,
      title: `- until every client has recovered, with slowed ${slowed}, to full speed`,
      unit: 's',
      target: { most: 3 },
      against: 'large-fleet.restart.time',
    }),
  ),
];

function readUsage({ nodes }: Cluster) {
  const sum = (read: (pid: number) => number) => nodes.reduce((total, { pid }) => total + read(pid), 0);
  return {
    cpu: sum(cpuSeconds),
    bytes: sum((pid) => residentBytes(pid).all),
    descriptors: sum((pid) => readdirSync(`/proc/${pid}/fd`).length),
  };
}

function forkOnCluster({ nodes, program }: Cluster, clients: number, size: Size): Promise<Fleet> {
  const connection = { endpoints: nodes.map(({ url }) => url) };
  const { ttlSeconds, processes } = size.fleet;
  return forkFleet({ connection, clients, ttlSeconds, processes, hasV1: program.hasV1 });
}

/** Muster's clients are its SDK, and etcd's are the npm package `etcd3`. Throws if any of them loses an instance. */
export async function measureFleet(cluster: Cluster, size: Size): Promise<Figure[]> {
  const { clients, idleSeconds } = size.fleet;
  await using fleet = await forkOnCluster(cluster, clients, size);
  const empty = readUsage(cluster);
  await fleet.start();
  const started = readUsage(cluster);
  await sleep(idleSeconds * 1000);
  const idle = readUsage(cluster);
  await fleet.check();
  const connections = ((idle.descriptors - empty.descriptors) / clients).toFixed(1);
  return [
    { id: 'fleet.idle', value: idle.cpu - started.cpu, note: `${clients} clients, ${idleSeconds} s` },
    { id: 'fleet.start', value: started.cpu - empty.cpu },
    {
      id: 'fleet.memory',
      value: (idle.bytes - empty.bytes) / 1e6,
      note: `${connections} connections for each client`,
    },
  ];
}

/** Only Muster runs this stage. */
export async function measureFleetRestart(cluster: Cluster, size: Size): Promise<Figure[]> {
  if (!cluster.program.hasV1) return [];
  await using fleet = await forkOnCluster(cluster, size.fleet.clients, size);
  await fleet.start();
  return await measureRestart('fleet', cluster, fleet, size);
}

/** Only Muster runs this stage. */
export async function measureLargeFleet(cluster: Cluster, size: Size): Promise<Figure[]> {
  if (!cluster.program.hasV1) return [];
  const { manyClients } = size.fleet;
  await using fleet = await forkOnCluster(cluster, manyClients, size);
  const empty = readUsage(cluster);
  await fleet.start();
  const figures: Figure[] = [
    { id: 'large-fleet.start', value: readUsage(cluster).cpu - empty.cpu, note: `${manyClients} clients` },
    ...(await measureRestart('large-fleet', cluster, fleet, size)),
  ];
  for (const slowed of SLOWED)
    figures.push(...(await measureRestart(`slow-${slowed}`, cluster, fleet, size, slowed)));
  return figures;
}

/** Kills all members and starts them again. Throws if a live instance is lost, then or in the two TTLs afterwards. */
async function measureRestart(
  id: string,
  cluster: Cluster,
  fleet: Fleet,
  size: Size,
  slowed?: (typeof SLOWED)[number],
): Promise<Figure[]> {
  const { cpuShare } = size.fleet;
  const revisions = await fleet.countRevisions();
  await using _clients = await throttle(fleet.pids, slowed === 'clients' ? cpuShare : 1);
  await Promise.all(cluster.nodes.map((node) => node.stop('SIGKILL')));
  await sleep(size.fleet.outageSeconds * 1000);
  const startMs = performance.now();
  for (const node of cluster.nodes) node.start();
  const pids = cluster.nodes.map(({ pid }) => pid);
  await using _members = await throttle(pids, slowed === 'members' ? cpuShare : 1);
  await fleet.awaitRecovery();
  const figures = [
    {
      id: `${id}.restart.time`,
      value: (performance.now() - startMs) / 1000,
      ...(slowed && { note: `${cpuShare} of their CPU` }),
    },
    { id: `${id}.restart`, value: readUsage(cluster).cpu },
    { id: `${id}.restart.revisions`, value: (await fleet.countRevisions()) - revisions },
  ];
  await sleep(2 * size.fleet.ttlSeconds * 1000);
  await fleet.check();
  return figures;
}
