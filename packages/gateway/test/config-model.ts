/**
 * Clients of two servers follow two configurations in four layers, while those are written together, the history is compacted, and
 * connections break. Each value that a client gets must be that of one revision, and no older than its last.
 */
import assert from 'node:assert/strict';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { Prng, utf8 } from '@muster/base';
import type { ConfigFrame } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { RealClock } from '../../../test/support/real-clock.ts';
import { until } from '../../../test/support/until.ts';
import { StoreApi } from '../../kv/test/store-api.ts';
import { putJson, serveV1, type TestServer, Watcher } from './v1-harness.ts';

const WRITES = 30;
const NAMES = ['a', 'b'];
/** Each layer has one field, which is named after it and holds the number of the write. */
const LAYERS = NAMES.flatMap((name) =>
  ['default', 'prod'].map((ns) => ({ name, ns, field: `${name}@${ns}` })),
);
const VALUE_PATH = '/v1/configs/b?over=a&ns=prod';

type Value = Readonly<Record<string, number>>;

const identify = (value: Value) => LAYERS.map(({ field }) => value[field]).join();

async function send(
  server: TestServer,
  path: string,
  method: string,
  body: object,
): Promise<{ id?: string }> {
  const response = await server.ask(path, putJson(body, method, { prefer: 'respond-async' }));
  const text = await response.text();
  assert.ok(response.ok, text);
  return JSON.parse(text);
}

class Run {
  readonly prng: Prng;
  readonly store = new StoreApi(new RealClock());
  readonly servers: TestServer[] = [];
  readonly over = new AbortController();
  /** The number of the write that has led to each value. A value is entered before it is written. */
  readonly history = new Map<string, number>();
  /** The number of the write whose value each client has. */
  readonly positions = new Map<string, number>();
  readonly violations: string[] = [];
  #value: Value = {};

  constructor(seed: number) {
    this.prng = new Prng(seed);
  }

  async addServer(): Promise<void> {
    // Servers with one seed would give two changes the same id.
    const prng = new Prng(this.prng.uint32());
    const server = await serveV1({ wrap: () => this.#delayReads(), deps: { prng } });
    server.configs.follow(() => true, this.over.signal);
    this.servers.push(server);
  }

  /** Writes some layers together. The first write has them all. */
  async write(number: number): Promise<void> {
    const chosen = LAYERS.filter(() => number === 0 || this.prng.chance(0.7));
    if (chosen.length === 0) return;

    this.#value = { ...this.#value, ...Object.fromEntries(chosen.map(({ field }) => [field, number])) };
    this.history.set(identify(this.#value), number);

    const files = chosen.map(({ name, ns, field }) => ({
      name,
      ns,
      format: 'json',
      text: `{"${field}":${number}}`,
    }));
    await this.#apply(this.prng.pick(this.servers), files);
  }

  /** A server that has just listed the store waits seconds for readers to return, so the change is promoted by hand if need be. */
  async #apply(server: TestServer, files: readonly { name: string; ns: string }[]): Promise<void> {
    const { id } = await send(server, '/v1/configs?now=true', 'POST', { files, overwrite: true });
    await setTimeout(this.prng.int(0, 10));

    const { name, ns } = files[0] as { name: string; ns: string };
    await send(server, `/v1/configs/${name}/rollout?ns=${ns}&id=${id}`, 'PATCH', { state: 'promoted' });
  }

  async disturb(): Promise<void> {
    const { configs } = this.prng.pick(this.servers);
    if (this.prng.chance(0.15)) configs.reconnected();
    if (!this.prng.chance(0.3)) return;

    const { header } = await this.store.range({ key: utf8('-') });
    await this.store.compact({ revision: header.revision ?? 0 }).catch(() => {});
  }

  see(client: string, value: Value): void {
    const position = this.history.get(identify(value));
    const last = this.positions.get(client) ?? 0;
    if (position === undefined)
      this.violations.push(`${client} got ${JSON.stringify(value)}, which no revision had`);
    else if (position < last) this.violations.push(`${client} went back from write ${last} to ${position}`);
    else this.positions.set(client, position);
  }

  /** Reads take a while, so that a server's merges overlap with later writes. */
  #delayReads(): EtcdApi {
    const { store, prng } = this;
    const delay = () => (prng.chance(0.3) ? setTimeout(prng.int(1, 3)) : setImmediate());
    return new Proxy(store, {
      get(_, name: keyof StoreApi) {
        const member = store[name];
        if (typeof member !== 'function') return member;

        const call = (member as (...args: unknown[]) => unknown).bind(store);
        return name === 'range' ? (...args: unknown[]) => delay().then(() => call(...args)) : call;
      },
    });
  }
}

/** Follows on a socket, which it breaks now and then. A reader answers, and so gets most values only once, as an offer. */
async function followSocket(run: Run, client: string, isReader: boolean): Promise<void> {
  let current: { tag?: string; value?: unknown } = {};
  while (!run.over.signal.aborted) {
    const watcher = await Watcher.open(run.prng.pick(run.servers).port);
    let offered: unknown;
    watcher.ws.on('message', (data) => {
      const frame = JSON.parse(String(data)) as ConfigFrame | { t: 'end' };
      if (frame.t === 'end') watcher.ws.terminate();
      if (frame.t !== 'config') return;

      const { step, tag, reuse } = frame;
      const value = reuse === undefined ? frame.value : reuse === 'offer' ? offered : current.value;
      if (step === 'offer') offered = value;
      else current = { tag, value };
      if (step !== 'offer') run.see(client, (value ?? {}) as Value);
      watcher.send({ t: 'answer', id: 'c', tag, state: step === 'offer' ? 'accepted' : 'taken' });
    });

    const config = {
      names: NAMES,
      ns: 'prod',
      tag: current.tag,
      ...(isReader && { reader: { id: client } }),
    };
    watcher.send({ t: 'sub', id: 'c', sel: { config } });
    await setTimeout(run.prng.int(5, 80));
    watcher.ws.close(1000);
    await watcher.closed;
  }
}

/** `query` makes the requests long polls. */
async function followRequests(run: Run, client: string, query: string): Promise<void> {
  let headers = {};
  while (!run.over.signal.aborted) {
    const response = await run.prng.pick(run.servers).ask(VALUE_PATH + query, { headers });
    if (response.status === 200) {
      headers = { 'if-none-match': response.headers.get('etag') };
      run.see(client, (await response.json()) as Value);
    }
    await setTimeout(1);
  }
}

/** Rejects with an AssertionError if a client gets a wrong value, or never gets the last one. */
export async function runConfigModel(seed: number): Promise<void> {
  const run = new Run(seed);
  await run.addServer();
  await run.addServer();
  await run.write(0);

  const clients = [
    followSocket(run, 'page', false),
    followSocket(run, 'reader1', true),
    followSocket(run, 'reader2', true),
    // Each request brings its server up to date, which would hide a fault of its watch.
    ...(seed % 2 === 0
      ? []
      : [followRequests(run, 'getter', ''), followRequests(run, 'poller', '&wait=20ms')]),
  ];
  try {
    for (let number = 1; number <= WRITES && run.violations.length === 0; number++) {
      await run.write(number);
      await run.disturb();
    }

    const last = Math.max(...run.history.values());
    const countCurrent = () => [...run.positions.values()].filter((position) => position === last).length;
    await until(() => run.violations.length > 0 || countCurrent() === clients.length);
    assert.deepEqual(run.violations, [], `seed ${seed}: a client has seen a wrong value`);
  } finally {
    run.over.abort();
    await Promise.all(clients);
    await Promise.all(run.servers.map((server) => server.stop()));
  }
}
