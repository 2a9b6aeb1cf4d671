/** What a fleet of clients costs the members. Each client registers one instance and follows five services. */
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure, Row, Size } from '../scenarios.ts';
import { type Cluster, cpuSeconds, residentBytes } from '../servers.ts';
import { forkClients } from './clients.ts';

export type FleetSettings = {
  readonly endpoints: readonly string[];
  readonly clients: number;
  readonly hasV1: boolean;
};

export const FLEET_ROWS: readonly Row[] = [
  { id: 'fleet.idle', title: 'Idle fleet, CPU of the members', unit: 's', target: { most: 0.5 } },
  { id: 'fleet.start', title: 'Start of the fleet, CPU of the members', unit: 's', target: { most: 1 } },
  { id: 'fleet.memory', title: 'Memory that the fleet adds', unit: 'MB', target: { most: 0.7 } },
];

/** Muster's clients are its SDK, and etcd's are the npm package `etcd3`. Throws if any of them loses an instance. */
export async function fleet({ nodes, program }: Cluster, size: Size): Promise<Figure[]> {
  const { clients, idleSeconds } = size.fleet;
  const sum = (of: (pid: number) => number) => nodes.reduce((total, { pid }) => total + of(pid), 0);
  const usage = () => ({
    cpu: sum(cpuSeconds),
    bytes: sum((pid) => residentBytes(pid).all),
    descriptors: sum((pid) => readdirSync(`/proc/${pid}/fd`).length),
  });
  const settings: FleetSettings = { endpoints: nodes.map(({ url }) => url), clients, hasV1: program.hasV1 };
  await using child = await forkClients(new URL('fleet.child.ts', import.meta.url), settings);
  const empty = usage();
  await child.ask('start');
  const started = usage();
  await sleep(idleSeconds * 1000);
  const idle = usage();
  const removed = await child.ask<number>('removed');
  if (removed > 0) throw new Error(`${program.name}: clients saw ${removed} removals of live instances`);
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
