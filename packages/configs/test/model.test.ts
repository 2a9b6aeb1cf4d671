/** Three servers write two configurations together while others write their keys, members crash and the store is compacted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { RequestOp } from '@muster/kv';
import { SimCluster, type SimMember } from '../../member/test/sim-cluster.ts';
import type { Value } from '../src/index.ts';
import { OWN, type Server, startServer, toId } from './servers.ts';

const SEEDS = Number(process.env.MUSTER_MODEL_SEEDS ?? 1);
const ROUNDS = 40;
const NAMES = ['a', 'b'];
const SELECTION = { names: NAMES, ns: 'default' };

class Model {
  readonly #cluster: SimCluster;
  readonly #servers = new Map<SimMember, Server>();
  /** The hash of the value that each number of a layer has meant. */
  readonly #meanings = new Map<string, string | undefined>();
  readonly #faults: unknown[] = [];
  #written = 0;
  reads = 0;

  constructor(seed: number) {
    this.#cluster = new SimCluster(3, seed);
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.elect();
    for (const member of cluster.members) this.#serve(member);
    const files = NAMES.map((name) => ({ name, format: 'json', text: `{"${name}":0}` }) as const);
    await cluster.wait(
      (this.#servers.values().next().value as Server).configs.apply({ files }, {}, OWN),
      120_000,
    );

    for (let round = 0; round < ROUNDS; round++) {
      for (let count = cluster.prng.int(1, 4); count > 0; count--) this.#act();
      if (cluster.prng.int(0, 12) === 0) this.#restart(cluster.prng.pick(cluster.members));
      await cluster.run(cluster.prng.pick([5, 20, 300]));
    }

    await cluster.run(15_000);
    await this.#checkAgreement();
    assert.deepEqual(this.#faults, []);
  }

  #serve(member: SimMember): void {
    const server = startServer(this.#cluster, member);
    const { table, values } = server.configs;
    this.#servers.set(member, server);
    table.onChange(() => this.#attempt(async () => this.#check(await values.merge(table.select(SELECTION)))));
  }

  #restart(member: SimMember): void {
    this.#cluster.crash(member);
    this.#cluster.start(member);
    this.#serve(member);
  }

  #act(): void {
    const { prng } = this.#cluster;
    const { configs, api, member } = prng.pick([...this.#servers.values()]);
    const number = ++this.#written;
    const toText = (name: string, pad = '') => JSON.stringify({ [name]: number, pad });
    const apply = (pad: string) => {
      const files = NAMES.map((name) => ({ name, format: 'json', text: toText(name, pad) }) as const);
      return configs.apply({ files, overwrite: true }, {}, OWN);
    };
    const success = NAMES.map(
      (name): RequestOp => ({ type: 'put', put: { key: utf8(`config/${name}`), value: utf8(toText(name)) } }),
    );
    const compact = async () => {
      const { revision } = await api.range({ key: utf8('-') });
      await api.compact({ revision });
    };

    const actions = [
      () => apply(''),
      // This is too large to be settled in one transaction.
      () => (prng.int(0, 3) === 0 ? apply('x'.repeat(340_000)) : apply('')),
      () => api.txn({ compare: [], success, failure: [] }),
      () => member.api.txn({ compare: [], success, failure: [] }),
      async () => this.#check((await configs.read(SELECTION, OWN)).value),
      compact,
    ];
    this.#attempt(prng.pick<() => Promise<unknown>>(actions));
  }

  #attempt(action: () => Promise<unknown>): void {
    action().catch((error) => KvError.from(error).code === 'INTERNAL' && this.#faults.push(error));
  }

  #check({ json = '{}', layers }: Value): void {
    const { a, b } = JSON.parse(json);
    assert.equal(a, b, 'a reader got half of a change');
    for (const { name, version, hash } of layers) {
      assert.equal(this.#meanings.get(`${name}@${version}`) ?? hash, hash, 'a number means two values');
      this.#meanings.set(`${name}@${version}`, hash);
    }
    this.reads++;
  }

  async #checkAgreement(): Promise<void> {
    for (const { configs, keys, versions, wait } of this.#servers.values()) {
      const copies = await keys('config/');
      for (const name of NAMES) {
        const { json } = await wait(configs.values.resolve({ names: [name], ns: 'default' }));
        assert.ok(json === copies[`config/${name}`], `the key of ${name} differs from its value`);
        assert.equal((await versions(name)).length, configs.table.getHead(toId(name))?.kept.count);
      }
      assert.deepEqual(configs.table.records.marker?.unsettled, []);
    }
  }
}

for (let seed = 1; seed <= SEEDS; seed++)
  test(`no reader sees half of a change, and the keys end with the servers' values (seed ${seed})`, async () => {
    const model = new Model(seed);
    await model.run();
    assert.ok(model.reads > 10);
  });
