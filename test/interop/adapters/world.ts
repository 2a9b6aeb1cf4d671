/** Three members with an adapter, and the service `orders`, which the adapter's real consumers must follow. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { Prng } from '@muster/base';
import { type Client, connect, type RegisterOptions, type Registration } from '@muster/sdk';
import { CutProxy } from '../../support/cut-proxy.ts';
import { putImported } from '../../support/imported.ts';
import { type MusterCluster, type MusterMember, startMuster, statusOf } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

/** The server of one instance. `stop` lets running calls finish, and `kill` does not. */
export type Served = {
  readonly port: number;
  stop(): Promise<void>;
  kill(): void;
  /** Returns the number of open connections. */
  countConnections?(): number;
};

export type Instance = Served & {
  readonly id: string;
  /** Each instance has a loopback address of its own. */
  readonly host: string;
  readonly registration: Registration;
  /** Ends the heartbeats, so that the lease expires while the server runs. */
  cutOff(): void;
  /** Ends the server and the heartbeats, so that the lease expires. */
  die(): void;
};

export type Consumer = {
  readonly name: string;
  /** Resolves with the instances that it uses now, each as its id, its host or `host:port`. Repeats do not matter. */
  sees(): Promise<readonly string[]>;
  /** Set this if it rightly keeps an instance that drains, as a scraper does. */
  readonly keepsDraining?: boolean;
};

type Options = {
  /** Returns the flags of a member, for which `port` is free. */
  readonly flags: (port: number) => readonly string[];
  /** Starts an instance's server. By default it answers every HTTP request with the id. */
  readonly serve?: (id: string, host: string) => Promise<Served>;
  /** The rest of each registration. */
  readonly register?: Partial<RegisterOptions>;
};

/** gunicorn closes an idle connection after this time, and Node after 6 s. A POST that a proxy sends just then fails. */
export const SERVER_IDLE_MS = 2000;
const QUIET = { info() {}, warn() {} };
const CALLERS = 4;
const CALLS_PER_STEP = 50;

export class World implements AsyncDisposable {
  readonly cluster: MusterCluster;
  /** The member that consumers ask. It is never killed. */
  readonly member: MusterMember;
  /** The port that `flags` got for each member. */
  readonly ports: readonly number[];
  readonly #options: Options;
  readonly #instances: Instance[] = [];
  readonly #clients: Client[] = [];
  readonly #relays: CutProxy[] = [];

  private constructor(options: Options, cluster: MusterCluster, ports: readonly number[]) {
    this.#options = options;
    this.cluster = cluster;
    this.member = cluster.members[0] as MusterMember;
    this.ports = ports;
  }

  static async start(options: Options): Promise<World> {
    const ports = await freePorts(3);
    const cluster = await startMuster(3, { listFlags: (i) => options.flags(ports[i] as number) });
    return new World(options, cluster, ports);
  }

  /** The port that `flags` got for `member`. */
  get port(): number {
    return this.ports[0] as number;
  }

  /** Starts an instance of `orders`, and registers it with the SDK. */
  async add(id: string, more: Partial<RegisterOptions> = {}): Promise<Instance> {
    const host = `127.0.0.${10 + this.#relays.length}`;
    const relay = await CutProxy.start(this.member.clientUrl, new Prng(1), 1);
    this.#relays.push(relay);
    const served = await (this.#options.serve ?? serveId)(id, host);
    const client = connect({ endpoints: relay.url, logger: QUIET });
    this.#clients.push(client);
    const options = { name: 'orders', id, url: `http://${host}:${served.port}`, shutdown: false as const };
    const registration = await client.services.register({ ...options, ...this.#options.register, ...more });
    const cutOff = () => {
      relay.target = 'http://127.0.0.1:1';
      relay.cutAll();
    };
    const die = () => {
      cutOff();
      served.kill();
    };
    const instance = { ...served, id, host, registration, cutOff, die };
    this.#instances.push(instance);
    return instance;
  }

  /** Waits until every consumer uses exactly these instances. */
  async untilSeen(consumers: readonly Consumer[], expected: readonly Instance[]): Promise<void> {
    await Promise.all(consumers.map((consumer) => until(() => this.#assertSees(consumer, expected))));
  }

  /** Resolves with the milliseconds for which a proxy keeps its idle connections to an instance. Rejects after the time limit of `until`. */
  async measureIdleTimeout(proxy: Consumer): Promise<number> {
    const { registration, countConnections } = await this.add('idle');
    assert.ok(countConnections, 'only the default server counts its connections');

    await until(async () => (await proxy.sees()).includes('idle'));
    const idleSinceMs = performance.now();
    await until(() => assert.equal(countConnections(), 0, `${proxy.name} keeps its idle connections`));
    const idleMs = performance.now() - idleSinceMs;

    await registration.close();
    await this.untilSeen([proxy], []);
    return idleMs;
  }

  /** Instances come, drain, die, reach zero and return, and the leader is killed on the way. It leaves none, and three members. */
  async follow(consumers: readonly Consumer[]): Promise<void> {
    const [a, b] = [await this.add('a'), await this.add('b')];
    await this.untilSeen(consumers, [a, b]);
    const c = await this.add('c', { ttl: '3s' });
    await this.untilSeen(consumers, [a, b, c]);
    await a.registration.update({ status: 'draining' });
    await Promise.all(consumers.map((one) => this.untilSeen([one], one.keepsDraining ? [a, b, c] : [b, c])));
    await a.registration.close();
    await this.untilSeen(consumers, [b, c]);
    c.die();
    await this.#untilRegistered(1);
    await this.untilSeen(consumers, [b]);
    const killed = await this.#killLeader(() =>
      Promise.all(consumers.map((one) => this.#assertSees(one, [b]))),
    );
    await b.registration.close();
    await this.untilSeen(consumers, []);
    const d = await this.add('d');
    await Promise.all([this.untilSeen(consumers, [d]), killed.start()]);
    await d.registration.close();
    await this.untilSeen(consumers, []);
  }

  /** Two instances lose the registry, and keep their calls. The service must be empty. */
  async outlastRegistry(consumers: readonly Consumer[]): Promise<void> {
    const lost = [await this.add('lost1', { ttl: '2s' }), await this.add('lost2', { ttl: '2s' })];
    for (const { cutOff } of lost) cutOff();
    await this.#untilRegistered(0);
    // A consumer that has the new one has also heard of the expiries.
    await this.untilSeen(consumers, [...lost, await this.add('later')]);
  }

  /**
   * Calls go to another cluster while the local instances are dead or drained, and for a rule's share. `onDeath` runs as soon as
   * the last one is dead. The service must be empty, and its leases must be long.
   */
  async failOver(consumers: readonly Consumer[], onDeath?: () => Promise<void>): Promise<void> {
    const { clientUrl } = this.member;
    const [a, b] = [await this.add('a'), await this.add('b')];
    const edge = await this.add('edge', { name: 'edge' });
    for (const [i, { host, port }] of [edge, edge, a].entries())
      await putImported(clientUrl, `orders/${i}@eu`, `http://${host}:${port}`);
    // A consumer that has this one has the remote ones too.
    const c = await this.add('c');
    await this.untilSeen(consumers, [a, b, c]);
    for (const { kill } of [a, b]) kill();
    await this.untilSeen(consumers, [c]);
    for (let i = 0; i < 5; i++) await Promise.all(consumers.map((one) => this.#assertSees(one, [c])));
    c.kill();
    await onDeath?.();
    await this.untilSeen(consumers, [edge]);
    const d = await this.add('d');
    await this.untilSeen(consumers, [d]);
    for (const { registration } of [a, b, c, d]) await registration.update({ status: 'draining' });
    await this.untilSeen(consumers, [edge]);
    const e = await this.add('e');
    await this.untilSeen(consumers, [e]);
    const body = JSON.stringify({ routes: [{ to: [{ weight: 1 }, { cluster: 'eu' }] }] });
    await fetch(`${clientUrl}/v1/services/orders/rules`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body,
    });
    await this.untilSeen(consumers, [e, edge]);
  }

  /** A rule sends all calls to another cluster, which dies while it is registered. `onDeath` runs at that moment. */
  async outlastCluster(consumers: readonly Consumer[], onDeath?: () => Promise<void>): Promise<void> {
    const { clientUrl } = this.member;
    const local = await this.add('local');
    const [eu, us] = [await this.add('eu', { name: 'edge' }), await this.add('us', { name: 'edge' })];
    for (const { id, host, port } of [eu, us])
      await putImported(clientUrl, `orders/0@${id}`, `http://${host}:${port}`);
    await this.untilSeen(consumers, [local]);
    await callRest(`${clientUrl}/v1/services/orders/rules`, undefined, 'PUT', {
      routes: [{ to: [{ cluster: 'eu' }] }],
    });
    await this.untilSeen(consumers, [eu]);
    eu.kill();
    await onDeath?.();
    await this.untilSeen(consumers, [local]);
    local.kill();
    await this.untilSeen(consumers, [us]);
  }

  /**
   * Replaces three instances one by one under constant calls, of which none may fail. Each call resolves with the id of the
   * instance that answered. An instance drains, lingers and stops, as it does at SIGTERM.
   */
  async rollingRestart(calls: readonly (() => Promise<string>)[]): Promise<void> {
    const old = [await this.add('old1'), await this.add('old2'), await this.add('old3')];
    const answers = calls.map(() => new Set<string>());
    await Promise.all(
      calls.map((call, i) => until(async () => (answers[i] as Set<string>).add(await call()).size === 3)),
    );
    const failures: string[] = [];
    let [made, isCalling] = [0, true];
    const keepCalling = async (call: () => Promise<string>, i: number) => {
      for (; isCalling; made++) {
        await call().then(
          (id) => answers[i]?.add(id),
          (error) => failures.push(`caller ${i}: ${error}`),
        );
        // The calls leave the machine to the programs under test.
        await delay(10);
      }
    };
    const callers = Array.from({ length: CALLERS }, () => calls.map(keepCalling)).flat();
    try {
      for (const [i, { registration, stop }] of old.entries()) {
        await registration.drain({ waitForObservers: true, stop });
        const { id } = await this.add(`new${i + 1}`);
        const enough = made + CALLS_PER_STEP;
        await until(() => failures.length > 0 || (made >= enough && answers.every((ids) => ids.has(id))));
      }
    } finally {
      isCalling = false;
      await Promise.all(callers);
    }
    assert.deepEqual(failures, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { kill } of this.#instances) kill();
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#relays.map((relay) => relay.close()));
    await this.cluster.close();
  }

  async #assertSees({ name, sees }: Consumer, expected: readonly Instance[]): Promise<void> {
    const idOf = (seen: string) =>
      this.#instances.find(({ host, port }) => seen === host || seen === `${host}:${port}`)?.id ?? seen;
    const ids = [...new Set((await sees()).map(idOf))].sort();
    assert.deepEqual({ [name]: ids }, { [name]: expected.map(({ id }) => id).sort() });
  }

  #untilRegistered(count: number): Promise<unknown> {
    return until(async () => {
      const response = await fetch(`${this.member.clientUrl}/v1/services/orders/instances`);
      return ((await response.json()) as { instances: unknown[] }).instances.length === count;
    });
  }

  /** Repeats `check` until there is a new leader. Resolves with the member that was killed. */
  async #killLeader(check: () => Promise<unknown>): Promise<MusterMember> {
    const { members } = this.cluster;
    const leader = await until(async () => {
      const found = members[await this.cluster.leader()] as MusterMember;
      if (found !== this.member) return found;
      const targetID = (await statusOf(members[1]?.clientUrl as string))?.header.member_id;
      const body = JSON.stringify({ targetID });
      await fetch(`${found.clientUrl}/v3/maintenance/transfer-leadership`, { method: 'POST', body });
      return false;
    });
    let isElected = false;
    const elected = leader
      .stop('SIGKILL')
      .then(() => this.cluster.leader())
      .finally(() => (isElected = true));
    do await Promise.all([check(), delay(20)]);
    while (!isElected);
    await Promise.all([elected, check()]);
    return leader;
  }
}

async function serveId(id: string, host: string): Promise<Served> {
  const server = createServer((_, response) => response.end(id)).listen(0, host);
  // Closing an idle connection could cross a proxy's next request on it.
  server.keepAliveTimeout = 0;
  const sockets: Socket[] = [];
  await once(
    server.on('connection', (socket) => sockets.push(socket)),
    'listening',
  );
  return {
    port: (server.address() as AddressInfo).port,
    async stop() {
      // A proxy keeps spare connections, which `close` would wait for until their first request is overdue.
      for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy();
      await once(server.close(), 'close');
    },
    kill: () => server.close().closeAllConnections(),
    countConnections: () => sockets.filter((socket) => !socket.closed).length,
  };
}
