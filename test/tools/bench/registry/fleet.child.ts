/** The clients of `fleet.ts`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { Etcd3 } from 'etcd3';
import { answerParent } from './clients.ts';
import type { FleetSettings } from './fleet.ts';

const INSTANCES_OF_SERVICE = 20;
const STARTING_AT_ONCE = 100;
const TTL_SECONDS = 15;
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

type View = { readonly instances: readonly unknown[] };

const { endpoints, clients, hasV1 }: FleetSettings = JSON.parse(process.argv[2] as string);
const serviceOf = (i: number) => `s${i % (clients / INSTANCES_OF_SERVICE)}`;
const followedBy = (i: number) => [1, 2, 3, 4, 5].map((k) => serviceOf(i + k));
const urlOf = (i: number) => `http://127.0.0.1:${40_000 + i}/`;
let removed = 0;

async function joinMuster(i: number): Promise<View[]> {
  const { services } = connect({ endpoints, logger: QUIET });
  await services.register({ name: serviceOf(i), url: urlOf(i), ttl: `${TTL_SECONDS}s`, shutdown: false });
  const views = await Promise.all(followedBy(i).map((name) => services.discover(name)));
  for (const view of views) view.on('change', (change) => (removed += change.removed.length));
  return views;
}

async function joinEtcd(i: number): Promise<View[]> {
  // grpc-js shares a connection among clients with equal options.
  const grpcOptions = { 'grpc.own_connection': i };
  const client = new Etcd3({ hosts: endpoints[i % endpoints.length] as string, grpcOptions });
  const document = JSON.stringify({ url: urlOf(i), rest: 'x'.repeat(150) });
  await client
    .lease(TTL_SECONDS)
    .put(`${serviceOf(i)}/${i}`)
    .value(document);
  const follow = async (name: string): Promise<View> => {
    const { kvs, header } = await client.getAll().prefix(`${name}/`).exec();
    const from = String(Number(header.revision) + 1);
    const watcher = client.watch().prefix(`${name}/`).startRevision(from).watcher();
    watcher.on('put', (kv) => kvs.push(kv));
    watcher.on('delete', () => removed++);
    return { instances: kvs };
  };
  return Promise.all(followedBy(i).map(follow));
}

/** Resolves when every view is complete. */
async function start(): Promise<void> {
  const views: View[] = [];
  let next = 0;
  const joinInTurn = async (): Promise<void> => {
    while (next < clients) views.push(...(await (hasV1 ? joinMuster : joinEtcd)(next++)));
  };
  await Promise.all(Array.from({ length: STARTING_AT_ONCE }, joinInTurn));
  while (views.some(({ instances }) => instances.length < INSTANCES_OF_SERVICE)) await sleep(50);
}

answerParent(async (message) => {
  if (message === 'start') await start();
  return removed;
});
