/** The requests of a registry on one member. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'undici';
import { median } from '../median.ts';
import type { Figure, Row, Size } from '../scenarios.ts';
import { type Cluster, type Node, post, residentBytes, restartSeconds } from '../servers.ts';
import { load, writeReplay } from '../wrk.ts';
import { base64, ETCD, MUSTER, PER_SERVICE, type Request, type Workload } from './workload.ts';

const rate = (id: string, title: string, least: number): Row => ({
  id,
  title,
  unit: '/s',
  target: { least },
});

export const REQUEST_ROWS: readonly Row[] = [
  rate('lookup', 'Lookups of a service with 100 instances', 7),
  { ...rate('lookup.users', '- with users on, against the plain rate', 0.7), against: 'lookup' },
  {
    ...rate('lookup.changes', '- with 100 changes a second, against the plain rate', 0.7),
    against: 'lookup',
  },
  rate('pick', "Pick an instance, against etcd's read of one key", 1.5),
  { id: 'services', title: 'List all services just after a change', unit: 'ms', target: { most: 0.05 } },
  rate('heartbeat', 'Heartbeats', 1.5),
  rate('register', 'Registrations', 2),
  { id: 'get', title: '`GET /v1/kv/key`', unit: '/s', target: undefined },
  { id: 'put', title: '`PUT /v1/kv/key`', unit: '/s', target: undefined },
];

export const LARGE_ROWS: readonly Row[] = [
  {
    ...rate('large.lookup', '250,000 instances: lookups, against the rate with 20,000', 0.8),
    against: 'lookup',
  },
  { id: 'large.services', title: '- list all services just after a change', unit: 'ms', target: undefined },
  {
    id: 'large.memory',
    title: '- resident memory without pages of files',
    unit: 'MB',
    target: { limit: 1000 },
  },
  { id: 'large.restart', title: '- restart, to the first read of a key', unit: 's', target: undefined },
  { id: 'large.first', title: '- then the first lookup', unit: 'ms', target: undefined },
  { id: 'large.loaded', title: '- then the first list of all services', unit: 's', target: undefined },
];

const KEYS = 1000;
const CHANGE_EVERY_MS = 10;

export async function requests(cluster: Cluster, size: Size, wrk: string): Promise<Figure[]> {
  const { services } = size.registry;
  await using client = new Client(cluster, size, wrk);
  const { work } = client;
  const values: Record<string, number> = { register: await client.fill(services) };
  values.heartbeat = await client.rate(work.heartbeat, services * PER_SERVICE);
  values.pick = await client.rate(work.pick, services);
  values.services = await client.listMs(services);
  values.lookup = await client.rate(work.lookup, services);
  if (cluster.program.hasV1) {
    // The stage `put and range` has etcd's figures for single keys.
    await client.sendEach(work.put, KEYS);
    values.put = await client.rate(work.put, KEYS);
    values.get = await client.rate(work.get, KEYS);
    values['lookup.changes'] = await client.besideChanges(services, client.rate(work.lookup, services));
    values['lookup.users'] = await client.rate(work.lookup, services, await enableUsers(client.node));
  }
  return Object.entries(values).map(([id, value]) => ({ id, value }));
}

export async function largeRegistry(cluster: Cluster, size: Size, wrk: string): Promise<Figure[]> {
  if (!cluster.program.hasV1) return [];
  const services = size.registry.manyServices;
  await using client = new Client(cluster, size, wrk);
  const { work, node } = client;
  await client.fill(services);
  const values = {
    services: await client.listMs(services),
    lookup: await client.rate(work.lookup, services),
    memory: residentBytes(node.pid).anonymous / 1e6,
    restart: await restartSeconds(node),
    first: await client.timeMs(work.lookup(services - 1)),
    loaded: (await client.timeMs(work.services)) / 1000,
  };
  for (const request of [work.pick(0), work.heartbeat(0), ['GET', '/v1/overrides'] as const])
    await client.send(request);
  assert.equal(JSON.parse(await client.send(work.services)).services.length, services + 1);
  return Object.entries(values).map(([id, value]) => ({ id: `large.${id}`, value }));
}

/** Returns the token of a user who may read the services and nothing else. */
async function enableUsers({ url }: Node): Promise<string> {
  for (const name of ['root', 'reader']) {
    await post(url, '/v3/auth/user/add', { name, password: name });
    await post(url, '/v3/auth/role/add', { name });
    await post(url, '/v3/auth/user/grant', { user: name, role: name });
  }
  const perm = { key: base64('/muster/default/services/'), range_end: base64('/muster/default/services0') };
  await post(url, '/v3/auth/role/grant', { name: 'reader', perm });
  await post(url, '/v3/auth/enable', {});
  const { token } = await post(url, '/v3/auth/authenticate', { name: 'reader', password: 'reader' });
  return token;
}

/** Any refused request fails the measurement. */
class Client {
  readonly node: Node;
  readonly work: Workload;
  readonly #size: Size;
  readonly #wrk: string;
  readonly #pool: Pool;

  constructor({ nodes, program }: Cluster, size: Size, wrk: string) {
    this.node = nodes[0] as Node;
    this.work = program.hasV1 ? MUSTER : ETCD;
    this.#size = size;
    this.#wrk = wrk;
    this.#pool = new Pool(this.node.url);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool.destroy();
  }

  async send([method, path, body]: Request): Promise<string> {
    const headers = { 'content-type': 'application/json' };
    const response = await this.#pool.request({ method, path, headers, body: JSON.stringify(body) });
    const text = await response.body.text();
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${text.slice(0, 300)}`);
    return text;
  }

  /** Sends `count` different requests, each once. */
  async sendEach(request: (i: number) => Request, count: number): Promise<void> {
    let next = 0;
    const send = async (): Promise<void> => {
      while (next < count) await this.send(request(next++));
    };
    await Promise.all(Array.from({ length: this.#size.connections }, send));
  }

  async timeMs(request: Request): Promise<number> {
    const began = performance.now();
    await this.send(request);
    return performance.now() - began;
  }

  /** Registers all instances, going round the services, while the catalog is in use. Returns their number a second. */
  async fill(services: number): Promise<number> {
    await this.send(this.work.services);
    const total = services * PER_SERVICE;
    const began = performance.now();
    let next = 0;
    const register = async () => {
      for (let n = next++; n < total; n = next++) await this.#register(spread(n, services));
    };
    await Promise.all(Array.from({ length: this.#size.connections }, register));
    const seconds = (performance.now() - began) / 1000;
    for (let i = 0; i < services; i++) {
      const { instances, kvs } = JSON.parse(await this.send(this.work.lookup(i)));
      assert.equal((instances ?? kvs).length, PER_SERVICE);
    }
    return total / seconds;
  }

  /** Returns the requests a second, which go round `count` different ones. */
  async rate(request: (i: number) => Request, count: number, ...token: string[]): Promise<number> {
    const file = writeReplay(Array.from({ length: count }, (_, i) => request(i)));
    const { connections, threads, registry } = this.#size;
    const options = { wrk: this.#wrk, url: this.node.url, connections, threads, args: [file, ...token] };
    if (registry.warmUpSeconds > 0)
      await load({ ...options, script: 'replay', seconds: registry.warmUpSeconds });
    return (await load({ ...options, script: 'replay', seconds: registry.seconds })).perSecond;
  }

  /** Each list follows a registration in one more service. */
  async listMs(services: number): Promise<number> {
    const times = [];
    for (let i = 0; i < 9; i++) {
      await this.#register(services * PER_SERVICE + i);
      times.push(await this.timeMs(this.work.services));
    }
    return median(times);
  }

  /** Changes the health of one instance after another until `measuring` ends, without waiting for the responses. */
  async besideChanges(services: number, measuring: Promise<number>): Promise<number> {
    const began = performance.now();
    const changes: Promise<unknown>[] = [];
    const due = () => sleep(Math.max(0, began + changes.length * CHANGE_EVERY_MS - performance.now()));
    while ((await Promise.race([measuring, due()])) === undefined) {
      const [method, path] = this.work.heartbeat(spread(changes.length, services));
      changes.push(this.send([method, path, { health: 'warning' }]));
    }
    await Promise.all(changes);
    return measuring;
  }

  async #register(i: number): Promise<void> {
    for (const request of this.work.register(i)) await this.send(request);
  }
}

/** The instance that is `n`-th if the services take turns. */
const spread = (n: number, services: number): number =>
  (n % services) * PER_SERVICE + Math.floor(n / services);
