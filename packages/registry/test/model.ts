/**
 * Runs catalogs on three simulated members, and as stand-alone gateways in front of them. Each round has concurrent writes
 * and reads, and a fault after it. Every answer must equal a scan of the store at the answer's revision.
 */
import assert from 'node:assert/strict';
import { type Clock, Prng, utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, ResponseHeader } from '@muster/kv';
import { instanceKey, serviceSpan, servicesPrefix } from '@muster/services';
import { login, withUsers } from '../../member/test/auth-harness.ts';
import { SimCluster, type SimMember } from '../../member/test/sim-cluster.ts';
import { CATALOG_LIMITS, Catalog } from '../src/catalog/catalog.ts';
import { Registry } from '../src/index.ts';
import { assertEqualsScan } from './oracle.ts';
import { remote } from './remote.ts';

const NS = 'default';
const SERVICES = ['a', 'ab', 'c'];
const RAW_NAMES = ['i0', 'i1', 'i2', 'i1/override', 'i9/override', 'i0/junk', '', 'not an id'];
const RAW_VALUES = [
  '',
  '{',
  '[]',
  '{}',
  '{"status":"UP"}',
  '{"weight":0}',
  '{"url":"http://raw","zone":"eu"}',
];
/** Ann may always read service `c`, and sometimes this one. */
const GUARDED = { ...serviceSpan(NS, 'a'), type: 'read' } as const;
const ROUNDS = 25;

/** Rejects at the first wrong answer. Resolves with the number of answers that were compared. */
export async function runModel(seed: number): Promise<number> {
  const model = new Model(seed);
  await model.start();
  for (let round = 0; round < ROUNDS; round++) {
    await model.round();
    await model.fault();
  }
  return model.compared;
}

class Model {
  compared = 0;
  readonly #prng: Prng;
  readonly #cluster: SimCluster;
  readonly #local = new Map<EtcdApi, Catalog>();
  readonly #gateways = new Map<SimMember, Catalog>();
  readonly #digests = new Map<string, unknown>();
  #root: EtcdCallOptions = {};
  #ann: EtcdCallOptions = {};
  #mayRead = false;
  #acknowledged = 0;
  #cutOff: SimMember | undefined;
  #restore: (() => void) | undefined;
  #checks: (() => Promise<void>)[] = [];

  constructor(seed: number) {
    this.#prng = new Prng(`catalog ${seed}`);
    this.#cluster = new SimCluster(3, seed, { logEntriesMax: 10, logCatchUpEntries: 2 });
    const delayMs = () => this.#prng.pick([0, 5, 60]);
    for (const m of this.#cluster.members)
      this.#gateways.set(m, this.#catalogOn(remote(() => m.api, this.#cluster.clock, delayMs)));
  }

  async start(): Promise<void> {
    await withUsers(this.#cluster, [['read', servicesPrefix(NS, 'c'), `${servicesPrefix(NS)}d`]]);
    await this.#login();
  }

  async round(): Promise<void> {
    const writes = Array.from({ length: 4 }, () => this.#soon(() => this.#write().then(() => this.#read())));
    const reads = Array.from({ length: 4 }, () => this.#soon(() => this.#read()));
    await this.#cluster.wait(Promise.all([...writes, ...reads]));
    await this.#cluster.wait(Promise.all(this.#checks.splice(0).map((check) => check())));
  }

  async fault(): Promise<void> {
    const cluster = this.#cluster;
    const faults = [
      // Leases expire.
      () => cluster.run(1000),
      () => this.#compact(),
      () => this.#changePermission(),
      () => this.#cutOrHeal(),
      () => this.#backUpOrRestore(),
      () => this.#catalog().clear(),
    ];
    await this.#prng.pick(faults)();
  }

  #soon(work: () => Promise<void>): Promise<void> {
    return new Promise((resolve) =>
      this.#cluster.clock.schedule(this.#prng.int(0, 60), () => resolve(work())),
    );
  }

  #member(): SimMember {
    return this.#prng.pick(this.#cluster.members.filter((m) => m !== this.#cutOff));
  }

  #context(api: EtcdApi) {
    return {
      api,
      clock: slowClock(this.#cluster.clock, this.#prng),
      prng: this.#prng,
      log: { debug() {}, info() {}, warn() {} },
    };
  }

  #catalogOn(api: EtcdApi): Catalog {
    return new Catalog(this.#context(api), { ...CATALOG_LIMITS, sliceItemsFirst: 2, scanItems: 5 });
  }

  #catalog(m = this.#member()): Catalog {
    if (!this.#local.has(m.api)) this.#local.set(m.api, this.#catalogOn(m.api));
    return this.#prng.pick([this.#local.get(m.api), this.#gateways.get(m)]) as Catalog;
  }

  async #write(): Promise<void> {
    const [prng, call, { api }] = [this.#prng, this.#root, this.#member()];
    const writer = new Registry(this.#context(api));
    const name = { ns: NS, service: prng.pick(SERVICES), id: `i${prng.int(0, 4)}` };
    const put = { url: `http://h${prng.int(0, 9)}`, zone: prng.pick(['eu', 'us']) };
    const raw = (service: string) => ({
      key: instanceKey({ ns: NS, service, id: prng.pick(RAW_NAMES) }),
      value: utf8(prng.pick(RAW_VALUES)),
    });
    const success = [...SERVICES, ''].map((service) => ({ type: 'put', put: raw(service) }) as const);
    const writes: (() => Promise<{ readonly header: ResponseHeader }>)[] = [
      () => writer.register(name, { ...put, ttl: 2 }, call),
      () => writer.register(name, { ...put, ttl: 600 }, call),
      () => writer.heartbeat(name, { health: prng.pick(['passing', 'critical'] as const) }, call),
      () => writer.patchOverride(name, { status: prng.pick(['draining', null] as const) }, call),
      async () => ({ header: await writer.deregister(name, undefined, call) }),
      () => api.put(raw(name.service), call),
      () => api.txn({ compare: [], success, failure: [] }, call),
      () => api.deleteRange({ ...serviceSpan(NS, name.service), key: raw(name.service).key }, call),
      () => api.put({ key: utf8('other') }, call),
    ];
    try {
      const { header } = await prng.pick(writes)();
      this.#acknowledged = Math.max(this.#acknowledged, header.revision ?? 0);
    } catch (error) {
      if (!['NOT_FOUND', 'INSTANCE_EXPIRED', 'CONFLICT'].includes(KvError.from(error).code)) throw error;
    }
  }

  async #read(): Promise<void> {
    const service = this.#prng.pick([...SERVICES, '*']);
    const call = this.#prng.pick([this.#root, this.#root, this.#ann]);
    const least = this.#acknowledged;
    const reading = this.#catalog().read({ ns: NS, service }, call);
    if (call === this.#ann && service !== 'c' && !(service === 'a' && this.#mayRead))
      return assert.rejects(reading, { code: 'PERMISSION_DENIED' }, 'a read needed no permission');
    const { header, snapshot } = await reading;
    const { revision = 0 } = header;
    assert.ok(revision >= least, `a read at revision ${revision} lacks the acknowledged write ${least}`);
    this.#checks.push(async () => {
      const { kvs } = await this.#member().api.range({ ...serviceSpan(NS, service), revision }, this.#root);
      assertEqualsScan(snapshot, NS, kvs, this.#digests);
      this.compared++;
    });
  }

  async #login(): Promise<void> {
    this.#root = await login(this.#cluster, this.#member(), 'root');
    this.#ann = await login(this.#cluster, this.#member(), 'ann');
  }

  /** The watches of the gateways are still behind these writes when their history goes. */
  async #compact(): Promise<void> {
    const { api } = this.#member();
    await this.#cluster.wait(Promise.all([this.#write(), this.#write(), this.#write()]));
    const { revision } = await this.#cluster.wait(api.put({ key: utf8('other') }, this.#root));
    await this.#cluster.wait(api.compact({ revision }, this.#root));
  }

  async #changePermission(): Promise<void> {
    const { api } = this.#member();
    this.#mayRead = !this.#mayRead;
    await this.#cluster.wait(
      this.#mayRead
        ? api.roleGrantPermission({ name: 'r', permission: GUARDED }, this.#root)
        : api.roleRevokePermission({ role: 'r', ...GUARDED }, this.#root),
    );
  }

  /** The member comes back by a snapshot, and its tokens may be gone. */
  async #cutOrHeal(): Promise<void> {
    const { network, members, leader } = this.#cluster;
    network.heal();
    this.#cutOff = this.#cutOff ? undefined : members.find((m) => m !== leader);
    for (const { id } of members) if (this.#cutOff) network.cut(this.#cutOff.id, id);
    if (this.#cutOff) return;
    await this.#cluster.run(500);
    await this.#login();
  }

  /** The gateways keep running, and are not told. Half of the time the new history has overtaken them when they ask. */
  async #backUpOrRestore(): Promise<void> {
    const cluster = this.#cluster;
    if (this.#cutOff) await this.#cutOrHeal();
    if (this.#restore === undefined) {
      const mayRead = this.#mayRead;
      const copies = cluster.members.map(({ disk }) => ({
        engine: disk.engine.crashCopy(),
        log: structuredClone(disk.log),
        snapshots: new Map(disk.snapshots),
      }));
      this.#restore = () => {
        for (const [i, { disk }] of cluster.members.entries()) Object.assign(disk, copies[i]);
        this.#mayRead = mayRead;
      };
      return;
    }
    // What the catalogs have begun in the background ends first, because a crashed member answers nothing.
    await cluster.run(200);
    for (const m of cluster.members) cluster.crash(m);
    await cluster.run(200);
    this.#restore();
    for (const m of cluster.members) cluster.start(m, { isCopy: true });
    const { api } = await cluster.elect();
    await this.#login();
    const length = this.#prng.pick([0, 60]);
    await cluster.wait(
      Promise.all(Array.from({ length }, () => api.put({ key: utf8('other') }, this.#root))),
    );
    await cluster.run(300);
    await this.#login();
    [this.#restore, this.#acknowledged] = [undefined, 0];
    this.#digests.clear();
  }
}

/** Work takes time on this clock, so that it is cut into slices between which other things happen. */
function slowClock(clock: Clock, prng: Prng): Clock {
  let spentMs = 0;
  return {
    nowMs: () => clock.nowMs() + (spentMs += prng.pick([0, 0, 3])),
    wallMs: () => clock.wallMs(),
    schedule: (delayMs, run) => clock.schedule(delayMs, run),
    cancel: (timer) => clock.cancel(timer),
    defer: (run) => void clock.schedule(5, run),
  };
}
