/** Changes of configurations over REST, with logins on, and with readers at three servers. The tests of each kind of server run in order. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { ConfigReaderList, ConfigRollout, LoginResult } from '@muster/contract';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth, PASSWORD } from '../../support/users.ts';

const ETCD = goProgram('etcd-3.7.5');
const PATH = '/v1/configs/orders';
const GATEWAYS = { key: btoa('/muster-secrets/gateways/'), range_end: btoa('/muster-secrets/gateways0') };

type Servers = {
  readonly urls: readonly string[];
  /** Kills the server that drives the changes, and resolves with its index. */
  killElected(token: string): Promise<number>;
  stop(): Promise<unknown>;
};

async function addLogins(url: string): Promise<void> {
  await addUser(url, 'orders', PASSWORD, { 'config/orders': 'READ', '/muster/': 'READWRITE' });
  await addUser(url, 'outsider', PASSWORD, { 'config/other': 'READWRITE' });
  await enableAuth(url, PASSWORD);
}

async function startMembers(): Promise<Servers> {
  const cluster = await startMuster(3, { flags: ['--bcrypt-cost=4'] });
  const leader = await cluster.leader();
  await addLogins(cluster.endpoints[0] as string);

  const killElected = async () => {
    await cluster.members[leader]?.stop('SIGKILL');
    return leader;
  };
  return { urls: cluster.endpoints, killElected, stop: () => cluster.close() };
}

async function startGateways(): Promise<Servers> {
  const etcd = await startEtcd(ETCD as string, ['--bcrypt-cost=4']);
  await addLogins(etcd.url);

  const ports = await freePorts(6);
  const addresses = ports.splice(3).map((port) => `127.0.0.1:${port}`);
  const gateways = ports.map((port, at) =>
    makeGateway(
      port,
      [etcd.url],
      [`--token-user=root:${PASSWORD}`, `--listen-peer-address=${addresses[at]}`],
    ),
  );
  await Promise.all(gateways.map((gateway) => gateway.start()));

  const killElected = async (token: string) => {
    const body = JSON.stringify({ ...GATEWAYS, sort_target: 'CREATE', sort_order: 'ASCEND' });
    const init = { method: 'POST', headers: { authorization: token }, body };
    const { kvs } = (await (await fetch(`${etcd.url}/v3/kv/range`, init)).json()) as {
      kvs: [{ value: string }];
    };

    const elected = addresses.indexOf(JSON.parse(atob(kvs[0].value)).address);
    await gateways[elected]?.stop('SIGKILL');
    return elected;
  };
  const stop = () => Promise.all([etcd.stop(), ...gateways.map((gateway) => gateway.stop('SIGKILL'))]);
  return { urls: gateways.map(({ url }) => url), killElected, stop };
}

async function logIn(url: string, name: string): Promise<string> {
  const login = { name, password: PASSWORD };
  return (await callRest<LoginResult>(`${url}/v1/auth/login`, undefined, 'POST', login)).token;
}

/** An instance of `orders` that follows its configuration by long polls, and refuses a rate that is no number. */
class Poller {
  /** The rates that it has used, in order. */
  readonly rates: unknown[] = [];
  readonly #stopped = new AbortController();
  readonly #id: string;
  readonly #urls: readonly string[];
  #at: number;
  #token = '';

  constructor(urls: readonly string[], at: number) {
    this.#id = `orders-${at}`;
    this.#urls = urls;
    this.#at = at;
  }

  get #url(): string {
    return this.#urls[this.#at % this.#urls.length] as string;
  }

  async start(): Promise<void> {
    this.#token = await logIn(this.#url, 'orders');
    const instance = { url: `http://10.0.0.${this.#at + 1}`, ttl: '10m' };
    await callRest(`${this.#url}/v1/services/orders/instances/${this.#id}`, this.#token, 'PUT', instance);
    void this.#follow();
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #follow(): Promise<void> {
    let last = { tag: '', refusal: '' };
    while (!this.#stopped.signal.aborted) {
      try {
        last = (await this.#poll(last.tag, last.refusal)) ?? last;
      } catch {
        this.#at++;
        this.#token = await logIn(this.#url, 'orders').catch(() => this.#token);
      }
    }
  }

  async #poll(tag: string, refusal: string) {
    const query = `reader=${this.#id}&service=orders&wait=20s${refusal && `&refused=${refusal}`}`;
    const headers = { authorization: `Bearer ${this.#token}`, ...(tag && { 'if-none-match': tag }) };
    const response = await fetch(`${this.#url}${PATH}?${query}`, { headers, signal: this.#stopped.signal });
    if (response.status === 304) return undefined;
    assert.equal(response.status, 200);

    const { rate } = (await response.json()) as { rate: unknown };
    const isValid = typeof rate === 'number';
    if (isValid && !response.headers.has('muster-offer') && rate !== this.rates.at(-1)) this.rates.push(rate);
    return { tag: response.headers.get('etag') ?? '', refusal: isValid ? '' : 'rate is no number' };
  }
}

/** The servers, their readers and an admin's calls. */
class Fleet {
  servers!: Servers;
  pollers: Poller[] = [];
  url = '';
  token = '';

  async start(servers: Servers): Promise<void> {
    this.servers = servers;
    await this.useServer(0);
    assert.equal((await this.set(1, '')).rollout.state, 'promoted');

    this.pollers = [0, 1, 2, 3].map((at) => new Poller(servers.urls, at));
    await Promise.all(this.pollers.map((poller) => poller.start()));
    await until(async () => {
      const { counts } = await callRest<ConfigReaderList>(`${this.url}${PATH}/readers`, this.token);
      return counts.taken === 4;
    });
  }

  async useServer(at: number): Promise<void> {
    this.url = this.servers.urls[at % 3] as string;
    this.token = await until(() => logIn(this.url, 'root'));
  }

  async send(method: string, path: string, body?: object, prefer = 'wait', token = this.token) {
    const headers = {
      authorization: `Bearer ${token}`,
      prefer,
      ...(body && { 'content-type': 'application/json' }),
    };
    const init = { method, headers, ...(body && { body: JSON.stringify(body) }) };
    const response = await fetch(`${this.url}${PATH}${path}`, init);

    const answer = (await response.json()) as ConfigRollout & { rollout?: ConfigRollout; detail?: string };
    return { status: response.status, detail: answer.detail, rollout: answer.rollout ?? answer };
  }

  set(rate: unknown, query: string, prefer?: string) {
    return this.send('PUT', query, { rate }, prefer);
  }

  /** Begins a trial that does not end by itself, and waits until a reader uses the rate. */
  async beginTrial(rate: number, every = '1h'): Promise<ConfigRollout> {
    const { status, rollout } = await this.set(rate, `?every=${every}`, 'respond-async');
    assert.equal(status, 202);
    await until(() => this.listRates().includes(rate));
    return rollout;
  }

  awaitDone(id: string): Promise<ConfigRollout> {
    return until(async () => {
      const rollout = await callRest<ConfigRollout>(`${this.url}${PATH}/rollout?id=${id}`, this.token);
      return rollout.done && rollout;
    });
  }

  listRates(): unknown[] {
    return this.pollers.map(({ rates }) => rates.at(-1));
  }

  countEver(rate: unknown): number {
    return this.pollers.filter(({ rates }) => rates.includes(rate)).length;
  }
}

function testOffers(fleet: Fleet): void {
  test('a value that the readers refuse changes nothing', async () => {
    const { status, detail, rollout } = await fleet.set('fast', '');
    assert.deepEqual([status, rollout.state, rollout.done], [422, 'refused', true]);
    assert.match(detail ?? '', /orders\/orders-\d.*rate is no number/);
    assert.deepEqual(await callRest(`${fleet.url}${PATH}`, fleet.token), { rate: 1 });
  });

  test('a good value is tried on one instance, and all have it when the answer comes', async () => {
    const { status, rollout } = await fleet.set(2, '?every=1s');
    assert.deepEqual([status, rollout.state, rollout.unknown], [200, 'promoted', undefined]);
    assert.deepEqual([rollout.readers.taken, rollout.services?.[0]?.trial.length], [4, 1]);
    assert.deepEqual(fleet.listRates(), [2, 2, 2, 2]);
  });

  test('a login that may not read the configuration cannot answer for it, see its change or end it', async () => {
    const outsider = await logIn(fleet.url, 'outsider');
    const reader = await logIn(fleet.url, 'orders');
    const end = { state: 'rolled-back' };

    assert.equal((await fleet.send('GET', '?reader=intruder', undefined, '', outsider)).status, 403);
    assert.equal((await fleet.send('GET', '/rollout', undefined, '', outsider)).status, 403);
    assert.equal((await fleet.send('PATCH', '/rollout', end, '', outsider)).status, 403);
    assert.equal((await fleet.send('PATCH', '/rollout', end, '', reader)).status, 403);
  });
}

function testTrials(fleet: Fleet): void {
  test('a rollback ends a trial, and answers when its reader is back', async () => {
    const { id } = await fleet.beginTrial(3);
    assert.deepEqual(await callRest(`${fleet.url}${PATH}`, fleet.token), { rate: 2 });

    const { status, rollout } = await fleet.send('POST', '/rollback');
    assert.deepEqual([status, rollout.done], [200, true]);
    assert.deepEqual([fleet.listRates(), fleet.countEver(3)], [[2, 2, 2, 2], 1]);
    assert.equal((await fleet.awaitDone(id)).state, 'rolled-back');
  });

  test('a second change replaces the first, and can be promoted by hand', async () => {
    const first = await fleet.beginTrial(4);
    const second = await fleet.beginTrial(5);
    assert.deepEqual(second.replaces, [first.id]);
    assert.equal((await fleet.awaitDone(first.id)).state, 'replaced');

    await fleet.send('PATCH', '/rollout', { state: 'promoted' });
    assert.equal((await fleet.awaitDone(second.id)).state, 'promoted');
    assert.deepEqual([fleet.listRates(), fleet.countEver(4)], [[5, 5, 5, 5], 1]);
  });

  test('a change goes on when the server that drives it dies', async () => {
    const { id } = await fleet.beginTrial(6, '3s');
    await fleet.useServer((await fleet.servers.killElected(fleet.token)) + 1);

    assert.equal((await fleet.awaitDone(id)).state, 'promoted');
    assert.deepEqual(fleet.listRates(), [6, 6, 6, 6]);
  });

  test('a later change succeeds although that server is still down', async () => {
    const { rollout } = await fleet.set(7, '?now=true');
    assert.deepEqual([rollout.state, rollout.readers.taken, rollout.unknown], ['promoted', 4, undefined]);
  });
}

describe('changes of configurations', { concurrency: true }, () => {
  const KINDS = [
    { kind: 'three members', start: startMembers, skip: false },
    { kind: 'three gateways in front of etcd 3.7.5', start: startGateways, skip: ETCD === undefined },
  ];
  for (const { kind, start, skip } of KINDS)
    describe(`on ${kind}`, { skip, concurrency: false }, () => {
      const fleet = new Fleet();
      before(async () => fleet.start(await start()));
      after(async () => {
        for (const poller of fleet.pollers) poller.stop();
        await fleet.servers.stop();
      });

      testOffers(fleet);
      testTrials(fleet);
    });
});
