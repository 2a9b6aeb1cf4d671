/** What a fleet of clients costs the members when it starts, when it is idle, and after all members have restarted. */
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure, Row, Size } from '../scenarios.ts';
import { type Cluster, cpuSeconds, residentBytes } from '../servers.ts';
import { type Fleet, forkFleet } from './fleet-clients.ts';

const listRestartRows = (id: string, title: string): Row[] => [
  { id: `${id}.restart`, title, unit: 's', target: { most: 0.6 }, against: `${id}.start` },
  { id: `${id}.restart.time`, title: '- until every client has recovered', unit: 's', target: undefined },
  { id: `${id}.restart.revisions`, title: '- revisions written meanwhile', unit: '', target: undefined },
];

export const FLEET_ROWS: readonly Row[] = [
  { id: 'fleet.idle', title: 'Idle fleet, CPU of the members', unit: 's', target: { most: 0.5 } },
  { id: 'fleet.start', title: 'Start of the fleet, CPU of the members', unit: 's', target: { most: 0.7 } },
  { id: 'fleet.memory', title: 'Memory that the fleet adds', unit: 'MB', target: { most: 0.4 } },
  ...listRestartRows('fleet', "Restart of all members, their CPU, to the fleet's start"),
  {
    id: 'large-fleet.start',
    title: 'Start of a large fleet, CPU of the members',
    unit: 's',
    target: undefined,
  },
  ...listRestartRows('large-fleet', "Restart of all members, their CPU, to the large fleet's start"),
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
  return forkFleet({ connection, clients, ttlSeconds: size.fleet.ttlSeconds, hasV1: program.hasV1 });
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
    ...(cluster.program.hasV1 ? await measureRestart('fleet', cluster, fleet, size) : []),
  ];
}

/** Only Muster runs this stage. */
export async function measureLargeFleet(cluster: Cluster, size: Size): Promise<Figure[]> {
  if (!cluster.program.hasV1) return [];
  const { manyClients } = size.fleet;
  await using fleet = await forkOnCluster(cluster, manyClients, size);
  const empty = readUsage(cluster);
  await fleet.start();
  return [
    { id: 'large-fleet.start', value: readUsage(cluster).cpu - empty.cpu, note: `${manyClients} clients` },
    ...(await measureRestart('large-fleet', cluster, fleet, size)),
  ];
}

/** Kills all members and starts them again. Throws if a live instance is lost, then or in the two TTLs afterwards. */
async function measureRestart(id: string, cluster: Cluster, fleet: Fleet, size: Size): Promise<Figure[]> {
  const revisions = await fleet.countRevisions();
  await Promise.all(cluster.nodes.map((node) => node.stop('SIGKILL')));
  await sleep(size.fleet.outageSeconds * 1000);
  const startMs = performance.now();
  for (const node of cluster.nodes) node.start();
  await fleet.awaitRecovery();
  const figures = [
    { id: `${id}.restart.time`, value: (performance.now() - startMs) / 1000 },
    { id: `${id}.restart`, value: readUsage(cluster).cpu },
    { id: `${id}.restart.revisions`, value: (await fleet.countRevisions()) - revisions },
  ];
  await sleep(2 * size.fleet.ttlSeconds * 1000);
  await fleet.check();
  return figures;
}
