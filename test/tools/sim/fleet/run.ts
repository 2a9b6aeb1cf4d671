/** One run: a fleet of real clients starts, all three members are killed and started again, and the fleet returns. */
import { Prng } from '@muster/base';
import { DEFAULT_LIMITS } from '../../../../packages/member/src/host/limits.ts';
import { SimNetwork } from '../../../../packages/member/test/sim-ports.ts';
import { createClient } from '../../../../packages/sdk/src/client.ts';
import type { ServiceView } from '../../../../packages/sdk/src/services/service-view.ts';
import type { Registration } from '../../../../packages/sdk/src/services/services.ts';
import { Port } from './port.ts';
import { COSTS, createDisks, ENDPOINTS, makeUrl, startServer } from './server.ts';
import { VirtualTime } from './time.ts';
import { CLIENT_COSTS, ClientProcess, type Network, SimTransport } from './transport.ts';

export type FleetOptions = {
  /** This is a multiple of 5, the instances of one service. */
  readonly clients: number;
  /** Each client registers one instance and follows this many services. */
  readonly follows: number;
  /** Each client stands for this many, in its handshakes, its own work and its lease. So a small fleet can overload the members. */
  readonly scale: number;
  /** The clients share this many processes. With 0, each client has its own. */
  readonly processes: number;
  /** The parts of their usual speed that the members and the clients' processes have from the outage on. */
  readonly speeds: { readonly members: number; readonly clients: number };
  /** One client in this many dies during the outage. */
  readonly deadEvery: number;
  readonly outageMs: number;
  /** The members are frozen and thawed, instead of killed and started. */
  readonly freezes: boolean;
  readonly hasUsers: boolean;
  readonly seed: number;
  /** Receives a line on the state of the fleet every five seconds. */
  readonly log?: ((line: string) => void) | undefined;
};

/**
 * - `lost`: a live instance was removed.
 * - `attempts`: a client was opening several connections at a time, although it had seen that the registry was away. A client
 *   does not see that if the members freeze, or if its process is slow, and may then hedge.
 * - `snapshots`, `writes`: the recovery needed these, although the clients had missed nothing.
 * - `slow`: the fleet did not recover in a time that is proportional to its size.
 * - `kept`: a dead instance was still there two TTLs after the recovery, and after the grace period that the dead give each other.
 */
export type Invariant = 'lost' | 'attempts' | 'snapshots' | 'writes' | 'slow' | 'kept';

const TTL_MS = 15_000;
const INSTANCES_OF_SERVICE = 5;
/** The fleet starts over the time between two renewals, so that those are spread evenly. */
const START_MS = TTL_MS / 3;
/** After this time every client has had a bookmark. */
const SETTLE_MS = 11_000;
const STEP_MS = 250;
/** The recovery may take a fixed time, and so many times each client's handshake and its own work, on one thread. */
const RECOVERY = { baseMs: 20_000, times: 2 };
const USER = { name: 'root', password: 'secret' };
const SILENT = { info() {}, warn() {} };

type Client = { readonly transport: SimTransport; registration?: Registration; views: ServiceView[] };

const isRecovered = ({ registration, views }: Client) =>
  registration?.state === 'registered' && views.length > 0 && views.every(({ stale }) => !stale);

/** Draws a fleet that stands for up to 8,000 clients, and the speeds of its members and clients. */
export function drawFleet(seed: number): FleetOptions {
  const prng = new Prng(`fleet ${seed}`);
  const drawSpeed = () => 4 ** -prng.float();
  return {
    clients: 20,
    follows: 1,
    scale: prng.int(50, 400),
    processes: prng.pick([0, 1, 4]),
    speeds: { members: drawSpeed(), clients: drawSpeed() },
    deadEvery: prng.pick([2, 101, 101, 101]),
    outageMs: prng.pick([1000, 5000, 20_000]),
    hasUsers: prng.float() < 0.3,
    freezes: prng.float() < 0.25,
    seed,
  };
}

/** The times of the result count from the restart. A run ends early when an instance is lost. */
export async function runFleet(options: FleetOptions) {
  const { clients: count, scale, speeds, log } = options;
  const handshakeMs = COSTS.handshake * scale;
  const time = new VirtualTime();
  const prng = new Prng(options.seed);
  const cluster = { time, prng, scale, peers: new SimNetwork(time, prng), disks: createDisks() };
  // Every message then takes one millisecond, which keeps them in order.
  cluster.peers.options.delayMs = 0;
  const network: Network = { time, ports: new Map(), attemptsMax: 0 };
  const listPorts = () => [...network.ports.values()];
  const sum = (read: (port: Port) => number) => listPorts().reduce((total, port) => total + read(port), 0);
  const readRevision = () =>
    Math.max(...listPorts().map(({ server }) => server.member.machine.currentRevision));
  const startServers = (speed: number) => {
    for (const id of cluster.disks.keys())
      network.ports.set(makeUrl(id), new Port(startServer(id, speed, cluster), time, handshakeMs));
  };

  // The first start is not the subject, so it takes no CPU time.
  startServers(Number.POSITIVE_INFINITY);
  await time.advance(3000);
  if (options.hasUsers) await Promise.all([enableUsers(listPorts()[0] as Port), time.advance(2000)]);
  const removed = new Set<number>();
  const processes = Array.from({ length: options.processes }, () => new ClientProcess(time, scale));
  const clients = Array.from({ length: count }, (_, index) =>
    startClient(index, options, processes[index % processes.length], { network, prng, removed }),
  );
  await time.advance(START_MS + SETTLE_MS);
  if (!clients.every(isRecovered)) throw new Error('the fleet did not start');
  const revision = readRevision();

  for (const port of listPorts())
    if (options.freezes) port.freeze(options.outageMs, speeds.members);
    else port.kill();
  if (!options.freezes) network.ports.clear();
  network.attemptsMax = 0;
  for (const process of processes) process.speed = speeds.clients / scale;
  const isDead = (index: number) => index % options.deadEvery === 0;
  for (const [index, { transport }] of clients.entries()) transport.isDead = isDead(index);
  const live = clients.filter(({ transport }) => !transport.isDead);
  const dead = count - live.length;
  await time.advance(options.outageMs);

  if (!options.freezes) startServers(speeds.members);
  const startMs = time.nowMs();
  const clientMs = (scale * (CLIENT_COSTS.connect + CLIENT_COSTS.upgrade)) / speeds.clients;
  const limitMs = RECOVERY.baseMs + RECOVERY.times * count * (handshakeMs / speeds.members + clientMs);
  const graceMs = Math.min((dead - 1) * scale * DEFAULT_LIMITS.leaseGraceMs, 10 * TTL_MS);
  const countLost = () => [...removed].filter((index) => !isDead(index)).length;
  const readCounts = () => ({
    cpuSeconds: Math.round(sum(({ server }) => server.thread.busyMs()) / 100) / 10,
    handshakes: sum(({ counts }) => counts.handshakes),
    requests: sum(({ counts }) => counts.requests),
    refusals: sum(({ counts }) => counts.refusals),
  });
  /** Returns the time at which `isDone` holds, or `undefined` if that is too late or an instance is lost. */
  const advanceUntil = async (isDone: () => boolean, untilMs: number) => {
    for (let ms = time.nowMs() - startMs; ms <= untilMs && countLost() === 0; ms += STEP_MS) {
      if (isDone()) return ms;
      if (log && ms % 5000 === 0) {
        const recovered = live.filter(isRecovered).length;
        log(
          JSON.stringify({
            seconds: ms / 1000,
            recovered,
            ...readCounts(),
            revisions: readRevision() - revision,
          }),
        );
      }
      await time.advance(STEP_MS);
    }
    return undefined;
  };
  const recoveredMs = await advanceUntil(() => live.every(isRecovered), limitMs);
  const counts = readCounts();
  const expiredMs =
    recoveredMs && (await advanceUntil(() => removed.size >= dead, recoveredMs + 2 * TTL_MS + graceMs));
  // A live instance that was not renewed would expire with the dead ones.
  if (expiredMs) await time.advance(2000);

  const figures = {
    clients: count,
    recoveredMs,
    expiredMs,
    ...counts,
    lost: countLost(),
    attempts: network.attemptsMax,
    snapshots: sum((port) => port.counts.snapshots),
    writes: Math.max(0, readRevision() - revision - dead),
  };
  const broken: Record<Invariant, boolean> = {
    lost: figures.lost > 0,
    attempts: figures.attempts > 1 && processes.length === 0 && !options.freezes,
    snapshots: figures.snapshots > 0,
    writes: figures.writes > 0,
    slow: figures.lost === 0 && recoveredMs === undefined,
    kept: figures.lost === 0 && recoveredMs !== undefined && expiredMs === undefined,
  };
  return { figures, violations: (Object.keys(broken) as Invariant[]).filter((name) => broken[name]) };
}

async function enableUsers({ server: { api } }: Port): Promise<void> {
  await api.userAdd(USER);
  await api.roleAdd({ name: 'root' });
  await api.userGrantRole({ user: 'root', role: 'root' });
  await api.authEnable();
}

/** Adds to `removed` the index of every instance that leaves one of the client's views. */
function startClient(
  index: number,
  { clients, follows, hasUsers }: FleetOptions,
  process: ClientProcess | undefined,
  {
    network,
    prng,
    removed,
  }: { readonly network: Network; readonly prng: Prng; readonly removed: Set<number> },
): Client {
  const address = `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
  const transport = new SimTransport(network, address, process);
  const client: Client = { transport, views: [] };
  const nameService = (offset: number) =>
    `s${(Math.floor(index / INSTANCES_OF_SERVICE) + offset) % (clients / INSTANCES_OF_SERVICE)}`;
  network.time.schedule((index / clients) * START_MS, async () => {
    const { services } = createClient(
      { endpoints: ENDPOINTS, logger: SILENT, ...(hasUsers && { auth: USER, allowCleartextPassword: true }) },
      {
        clock: process ?? network.time,
        prng,
        transport,
        randomId: () => prng.uint64() >> 1n,
        shuffle: (urls) => prng.shuffle(urls),
        defaultEndpoints: () => '',
        explain: () => ({ cause: '', remedy: '' }),
      },
    ).client;
    client.registration = await services.register({
      name: nameService(0),
      id: `${index}`,
      address,
      port: 80,
      ttl: `${TTL_MS}ms`,
    });
    const names = Array.from({ length: follows }, (_, offset) => nameService(-1 - offset + clients));
    client.views = await Promise.all(names.map((name) => services.discover(name, { calls: true })));
    for (const view of client.views) {
      view.on('change', (change) => {
        for (const { instance } of change.removed) removed.add(Number(instance.id));
      });
    }
  });
  return client;
}
