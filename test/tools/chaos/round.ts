/** One round: clients and faults together, then none of the faults, and then everything is checked. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Prng } from '@muster/base';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import { request } from 'undici';
import { checkHistory } from '../../suites/linearizability/checker.ts';
import { putKey } from '../../support/etcd-json.ts';
import type { Cluster } from './cluster.ts';
import type { Door } from './doors/door.ts';
import { GrpcDoor } from './doors/grpc-door.ts';
import { JsonDoor } from './doors/json-door.ts';
import { RestDoor } from './doors/rest-door.ts';
import { SdkDoor } from './doors/sdk-door.ts';
import { KnownRevisions } from './oracles/known-revisions.ts';
import { checkRegisters } from './oracles/registers.ts';
import { checkHashes, checkLiveness, checkMemory } from './oracles/store.ts';
import { checkWatches } from './oracles/watch.ts';
import { AckLog } from './workloads/ack-log.ts';
import { GrpcWatcher, SdkWatcher } from './workloads/client-watchers.ts';
import { LeaseKeepers } from './workloads/lease-keepers.ts';
import { Lockers } from './workloads/lockers.ts';
import { wait } from './workloads/pace.ts';
import { Registers } from './workloads/registers.ts';
import type { Registrations } from './workloads/registrations.ts';
import { EventStreamWatcher, SocketWatcher, type WatcherOptions } from './workloads/v1-watchers.ts';
import type { Watcher } from './workloads/watch-record.ts';

/** From the last fault on. */
const LIVE_BOUND_MS = 30_000;
const WATCH_BOUND_MS = 30_000;
const REGISTERED_BOUND_MS = 45_000;
/** Of each oracle in a round; one cause shows in many places. */
const TOLD = 12;
const LATE_WATCHER_MS = [500, 8_000] as const;

type RoundOptions = {
  readonly cluster: Cluster;
  readonly number: number;
  readonly dir: string;
  readonly prng: Prng;
  readonly registrations: Registrations;
  /** Resolves when everything is taken back. */
  readonly faults: () => Promise<void>;
};

/** Answers what was acknowledged in it, for later rounds to look at again. */
export async function runRound(options: RoundOptions): Promise<AckLog> {
  const { cluster, number, prng } = options;
  const { report } = cluster;
  const prefix = `r${number}/`;
  const clients = await Clients.start(cluster, prefix, prng);
  const acks = new AckLog(cluster, `d${number}/`, 2);
  try {
    await options.faults();
    report.note('the faults are over');
    await cluster.restore();
    report.peak('longest recovery, ms', await checkLiveness(cluster, LIVE_BOUND_MS));
    await Promise.all([
      clients.settle(prefix),
      acks.stop(),
      options.registrations.allBack(REGISTERED_BOUND_MS),
    ]);
  } finally {
    await Promise.all([clients.close(), acks.stop()]);
  }
  await acks.check();
  await checkHashes(cluster, clients.newestRevision);
  checkMemory(cluster);
  checkHistories(options, clients);
  return acks;
}

function checkHistories({ cluster: { report }, number, dir }: RoundOptions, clients: Clients): void {
  const histories = [...clients.registers.histories];
  const records = clients.watchers.map(({ record }) => record);
  const before = report.violations.length;
  const history = histories.flatMap(([, operations]) => operations);
  const known = new KnownRevisions(records, history);
  report.count('operations checked', history.length);
  if (!known.isWholeUpTo(clients.newestRevision)) report.count('rounds with history that no watcher saw');
  for (const text of checkRegisters(history, known).slice(0, TOLD)) report.violated('linearizability', text);
  for (const [group, operations] of histories) {
    const result = checkHistory(operations, { attemptsMax: 100_000 });
    report.count(`histories by the search for an order: ${result.verdict}`);
    if (result.verdict === 'violation') {
      report.violated('linearizability', `${group}: ${result.explanation}`);
    }
  }
  for (const text of checkWatches(records, known).slice(0, TOLD)) report.violated('watch', text);
  for (const { segments, resumes, gaps } of records) {
    const deliveries = segments.flatMap((segment) => segment.deliveries);
    report.count('watch revisions delivered', deliveries.filter(({ type }) => type === 'events').length);
    report.count('watch progress messages', deliveries.filter(({ type }) => type === 'progress').length);
    report.count('watch connections lost or given up', resumes);
    report.count('watch gaps by compaction', gaps);
  }
  if (report.violations.length === before) return;
  writeFileSync(join(dir, `histories-${number}.json`), JSON.stringify({ histories, records }));
}

class Clients {
  readonly registers: Registers;
  readonly watchers: Watcher[] = [];
  newestRevision = 0;
  readonly #cluster: Cluster;
  readonly #doors: readonly Door[];
  readonly #readers: readonly Door[];
  readonly #leases: LeaseKeepers;
  readonly #lockers: Lockers;
  readonly #remotes: readonly RemoteEtcd[];
  readonly #late: Promise<void>;
  #closed = false;

  private constructor(cluster: Cluster, prefix: string, prng: Prng, options: WatcherOptions) {
    const { report } = cluster;
    const { endpoints } = options;
    this.#cluster = cluster;
    this.#doors = doorsTo(endpoints);
    this.#readers = endpoints.map((url) => new JsonDoor(url));
    this.#remotes = [endpoints, endpoints, ...endpoints.slice(0, 2).map((url) => [url])].map((urls) =>
      connectEtcd({
        endpoints: urls,
        dialTimeoutMs: 1_500,
        keepaliveTimeMs: 5_000,
        keepaliveTimeoutMs: 2_000,
      }),
    );
    this.watchers.push(...watchersOf('', options));
    this.registers = new Registers({ prefix, doors: this.#doors, readers: this.#readers, prng, report });
    const [first] = this.#remotes as [RemoteEtcd];
    this.#leases = new LeaseKeepers({ api: first.api, prefix: `l${prefix}`, width: 4, prng, report });
    this.#lockers = new Lockers({ prefix: `k${prefix}`, paths: this.#remotes, prng, report });
    this.#late = this.#addLateWatchers(options);
  }

  static async start(cluster: Cluster, prefix: string, prng: Prng): Promise<Clients> {
    const endpoints = cluster.machines.map(({ clientUrl }) => clientUrl);
    const start = (await putKey(endpoints[0] as string, 'round', prefix)) + 1;
    const { headers, body } = await request(`${endpoints[0]}/v1/kv?key=round`);
    await body.dump();
    return new Clients(cluster, prefix, prng, {
      endpoints,
      prefix,
      start,
      epoch: String(headers['x-store-epoch']),
      prng,
    });
  }

  /** What goes on is ended, and everything under way comes to its end, within bounds. */
  async settle(prefix: string): Promise<void> {
    await Promise.all([this.registers.stop(), this.#lockers.stop(), this.#leases.stop(), this.#late]);
    const [url] = this.watchers.length > 0 ? this.#cluster.machines.map(({ clientUrl }) => clientUrl) : [];
    this.newestRevision = await putKey(url as string, `${prefix}end`, 'end');
    await Promise.all(this.watchers.map((watcher) => this.#reach(watcher)));
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.registers.stop(), this.#lockers.stop(), this.#leases.stop(), this.#late]);
    await Promise.all(this.watchers.map((watcher) => watcher.stop()));
    await Promise.all([...this.#doors, ...this.#readers].map((door) => door.close()));
    for (const remote of this.#remotes) remote.close();
  }

  async #reach({ record }: Watcher): Promise<void> {
    const reached = record.reach(this.newestRevision).then(() => true);
    if (await Promise.race([reached, wait(WATCH_BOUND_MS).then(() => false)])) return;
    const words = `is at ${record.position} of ${this.newestRevision}, ${WATCH_BOUND_MS} ms after the last write`;
    this.#cluster.report.violated('liveness', `the watcher ${record.watcher} ${words}`);
  }

  /** They ask for history from the round's beginning on. */
  async #addLateWatchers(options: WatcherOptions): Promise<void> {
    await wait(options.prng.int(...LATE_WATCHER_MS));
    if (!this.#closed) this.watchers.push(...watchersOf(' late', options));
  }
}

function doorsTo(endpoints: readonly string[]): Door[] {
  const [one, two, three] = endpoints as [string, string, string];
  return [
    ...endpoints.map((url) => new JsonDoor(url)),
    ...[one, two].map((url) => new RestDoor(url)),
    new RestDoor(three),
    ...[[two], [three], endpoints].map((urls) => new GrpcDoor(urls)),
    new SdkDoor(endpoints),
    new SdkDoor(endpoints),
  ];
}

function watchersOf(kind: string, options: WatcherOptions): Watcher[] {
  return [
    new SocketWatcher(`websocket${kind}`, options),
    new EventStreamWatcher(`event stream${kind}`, options),
    new GrpcWatcher(`gRPC${kind}`, options),
    new SdkWatcher(`SDK${kind}`, options),
  ];
}
