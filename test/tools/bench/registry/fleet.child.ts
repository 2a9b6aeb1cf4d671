/** The clients of `fleet-clients.ts`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { WebSocket } from '../../../../packages/calls/src/undici/web.ts';
import { answerParent } from './clients.ts';
import { type FleetCounts, type FleetSettings, INSTANCES_OF_SERVICE, QUIET } from './fleet-clients.ts';

/** A small fleet starts fewer at once, one for each service, so that it keeps its leases on a busy machine too. */
const STARTING_AT_ONCE = 100;
/** The ids of the instances whose process will be killed begin with this. */
const DOOMED = 'doomed-';

type View = { readonly instances: readonly object[]; readonly stale?: unknown };

const settings: FleetSettings & { readonly isDoomed?: boolean; readonly first?: number } = JSON.parse(
  process.argv[2] as string,
);
const {
  connection,
  clients,
  ttlSeconds,
  doomedPerService = 0,
  hasV1 = true,
  processes = 1,
  first = 0,
} = settings;
const { connect }: typeof import('@muster/sdk') = await import(settings.sdk ?? '@muster/sdk');
const services = clients / INSTANCES_OF_SERVICE;
const nameService = (i: number) => `s${i % services}`;
const listFollowed = (i: number) => [1, 2, 3, 4, 5].map((k) => nameService(i + k));
const makeUrl = (i: number) => `http://127.0.0.1:${40_000 + i}/`;
const views: View[] = [];
const registrations: { readonly state: string }[] = [];
const counts = { removals: 0, snapshots: 0 };

// The SDK does not tell a snapshot that changes nothing from a resumption, so the frames are counted.
const { dispatchEvent } = WebSocket.prototype;
WebSocket.prototype.dispatchEvent = function (event: Event & { data?: unknown }) {
  if (typeof event.data === 'string' && event.data.includes('"t":"snap"')) counts.snapshots++;
  return dispatchEvent.call(this, event);
};

async function register(i: number, id: string) {
  const client = connect({ ...connection, logger: QUIET });
  const instance = { name: nameService(i), id, url: makeUrl(i), ttl: `${ttlSeconds}s` as const };
  registrations.push(await client.services.register({ ...instance, shutdown: false }));
  return client;
}

async function joinMuster(i: number): Promise<void> {
  const client = await register(i, `instance-${i}`);
  for (const view of await Promise.all(listFollowed(i).map((name) => client.services.discover(name)))) {
    views.push(view);
    view.on('change', ({ removed }) => {
      counts.removals += removed.filter(({ instance }) => !instance.id.startsWith(DOOMED)).length;
    });
  }
}

async function joinEtcd(i: number): Promise<void> {
  const { endpoints } = connection;
  // grpc-js shares a connection among clients with equal options.
  const grpcOptions = { 'grpc.own_connection': i };
  const client = new Etcd3({ hosts: endpoints[i % endpoints.length] as string, grpcOptions });
  const document = JSON.stringify({ url: makeUrl(i), rest: 'x'.repeat(150) });
  await client
    .lease(ttlSeconds)
    .put(`${nameService(i)}/${i}`)
    .value(document);
  const follow = async (name: string): Promise<void> => {
    const { kvs, header } = await client.getAll().prefix(`${name}/`).exec();
    const from = String(Number(header.revision) + 1);
    const watcher = client.watch().prefix(`${name}/`).startRevision(from).watcher();
    watcher.on('put', (kv) => kvs.push(kv));
    watcher.on('delete', () => counts.removals++);
    views.push({ instances: kvs });
  };
  await Promise.all(listFollowed(i).map(follow));
}

async function joinAll(count: number, join: (i: number) => Promise<unknown>): Promise<void> {
  let next = first;
  const joinInTurn = async (): Promise<void> => {
    while (next < count) await join((next += processes) - processes);
  };
  await Promise.all(
    Array.from({ length: Math.ceil(Math.min(STARTING_AT_ONCE, services) / processes) }, joinInTurn),
  );
}

/** Waits until every registration is confirmed, and every view is fresh and fits. A lost instance ends the wait. */
async function settle(fits: (instances: number) => boolean): Promise<void> {
  const isSettled = () =>
    views.every((view) => !view.stale && fits(view.instances.length)) &&
    registrations.every(({ state }) => state === 'registered');
  while (counts.removals === 0 && !isSettled()) await sleep(50);
}

answerParent(async (message): Promise<FleetCounts> => {
  if (message === 'start' && settings.isDoomed) {
    await joinAll(services * doomedPerService, (i) => register(i, DOOMED + i));
  } else if (message === 'start') {
    await joinAll(clients, hasV1 ? joinMuster : joinEtcd);
    await settle((instances) => instances === INSTANCES_OF_SERVICE + doomedPerService);
  }
  if (message === 'recovered') await settle((instances) => instances >= INSTANCES_OF_SERVICE);
  if (message === 'expired') await settle((instances) => instances === INSTANCES_OF_SERVICE);
  return counts;
});
