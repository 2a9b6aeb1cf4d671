/** One seed: operators change configurations among faults, then everything heals, and one more change must succeed. */
import { utf8, utf8Text } from '@muster/base';
import { type ConfigRollout, KvError, toRolloutExitStatus } from '@muster/contract';
import { Tally } from '../calls/tally.ts';
import { Cluster, type Server } from './cluster.ts';
import { Fleet } from './fleet.ts';
import { Oracle } from './oracle.ts';
import { type Invariant, type Poison, World } from './world.ts';

const LAYERS = [
  { name: 'shared', ns: 'default' },
  { name: 'orders', ns: 'default' },
  { name: 'orders', ns: 'prod' },
] as const;
const POISONS: readonly Poison[] = [
  'refused',
  'refused',
  'failing',
  'crashing',
  'hanging',
  'exiting',
  'erring',
];

/** Faults last at most this long. */
const FAULT_MS = 25_000;
/** After the last fault, all changes end within this time. */
const SETTLE_MS = 300_000;
const RUN_MS = 1_000_000;
const WAIT = { until: 'done', ms: SETTLE_MS } as const;

type Layer = (typeof LAYERS)[number];

class Run {
  readonly #world: World;
  readonly #oracle: Oracle;
  readonly #cluster: Cluster;
  readonly #fleet: Fleet;
  readonly #ends: Map<string, number>;
  #number = 0;
  #backup: ReturnType<Cluster['store']['backUp']> = [];

  constructor(world: World, counts: Counts) {
    this.#world = world;
    this.#ends = counts.ends;
    this.#oracle = new Oracle(world, counts.tally);
    this.#cluster = new Cluster(world, this.#oracle);
    this.#fleet = new Fleet(world, this.#cluster, this.#oracle);
  }

  async tell(): Promise<void> {
    const world = this.#world;
    await this.#writeAll();
    this.#backup = this.#cluster.store.backUp();
    this.#fleet.start();
    this.#watchLeases();
    await world.sleep(1000);

    // Each seed has its own mixture, because some faults hide the effects of others.
    const faults = this.#listFaults().filter(() => world.prng.chance(0.5));
    const acts = [...this.#listChanges(), ...faults, ...faults];
    for (let left = world.prng.int(4, 12); left > 0; left--) {
      world.prng.pick(acts)();
      await world.sleep(world.prng.pick([0, 3, 10, 300, 1500, 4000, 12_000]));
    }

    await this.#heal();
    await this.#checkAgreement(true);
    await this.#checkCopies();
    await this.#writeAll();
    await this.#checkAgreement(false);
  }

  #watchLeases(): void {
    this.#oracle.checkLeases();
    this.#world.after(1000, () => this.#watchLeases());
  }

  #listChanges(): (() => void)[] {
    const { prng } = this.#world;
    const drawOptions = () => ({
      force: prng.chance(0.1),
      ...prng.pick([{ now: true }, { every: 1 }, { every: 2 }, { every: 1, steps: [25, 50] }]),
      wait: WAIT,
    });
    const set = () => {
      const [layer, options] = [prng.pick(LAYERS), drawOptions()];
      const text = this.#drawText(layer, true);
      this.#command(`set ${text}`, layer, ({ configs }) =>
        configs.set({ ...layer, format: 'json', text }, options, {}),
      );
    };

    const apply = () => {
      const options = drawOptions();
      const files = [LAYERS[0], LAYERS[2]].map(
        (layer) => ({ ...layer, format: 'json', text: this.#drawText(layer, true) }) as const,
      );
      const what = `apply ${files.map(({ text }) => text)}`;
      this.#command(what, LAYERS[2], ({ configs }) => configs.apply({ files, overwrite: true }, options, {}));
    };

    const rollBack = () => {
      const layer = prng.pick(LAYERS);
      this.#command('rollback', layer, ({ configs }) =>
        configs.rollback(layer, undefined, { wait: WAIT }, {}),
      );
    };

    const remove = () => {
      const options = drawOptions();
      this.#command('delete', LAYERS[2], ({ configs }) => configs.delete(LAYERS[2], options, {}));
    };

    const promote = () => {
      const layer = prng.pick(LAYERS);
      const id = this.#cluster.leader?.configs.table.findOpen(layer)?.id;
      if (id === undefined) return;

      const patch = { id, state: 'promoted' } as const;
      this.#command('promote', layer, ({ configs }) => configs.endRollout(layer, patch, { wait: WAIT }, {}));
    };
    return [set, set, set, set, set, set, apply, rollBack, remove, promote];
  }

  #listFaults(): (() => void)[] {
    const { prng } = this.#world;
    const [cluster, fleet] = [this.#cluster, this.#fleet];
    const drawMs = () => prng.pick([200, 2000, 6000, FAULT_MS]);

    const writePastServers = () => {
      const layer = prng.pick([LAYERS[0], LAYERS[1]]);
      const text = this.#drawText(layer, false);
      this.#world.note(`${text} is put past the servers`);
      void cluster.store.model.put({ key: utf8(`config/${layer.name}`), value: utf8(text) });
    };
    const backUpOrRestore = () => {
      if (prng.chance(0.4)) {
        this.#backup = cluster.store.backUp();
        return;
      }
      cluster.restore(this.#backup);
      fleet.registerAll();
    };

    return [
      () => cluster.crash(cluster.pickVictim(), drawMs()),
      () => cluster.cutOff(cluster.pickVictim(), drawMs()),
      // Some readers of that member cannot move for a while.
      () => {
        const server = cluster.pickVictim();
        for (const reader of server.readers) if (prng.chance(0.3)) fleet.disconnect(FAULT_MS, reader);
        cluster.crash(server, FAULT_MS);
      },
      // A reader stops in order when its server can no longer hear that.
      () => {
        const reader = fleet.pick();
        const server = reader?.lastServer;
        if (!server) return;

        cluster[prng.pick(['crash', 'cutOff'] as const)](server, drawMs());
        server.dropReaders();
        reader.end('left');
      },
      () => cluster.restartAll(drawMs()),
      () => cluster.fill(drawMs()),
      backUpOrRestore,
      writePastServers,
      () => fleet.pick()?.end(prng.pick(['left', 'lost'])),
      () => fleet.hang(drawMs()),
      () => fleet.disconnect(drawMs()),
      () => fleet.add(),
    ];
  }

  #drawText({ name }: Layer, mayBePoisoned: boolean): string {
    const { prng, poisons } = this.#world;
    const number = ++this.#number;
    if (mayBePoisoned && prng.chance(0.4)) poisons.set(number, prng.pick(POISONS));
    if (poisons.has(number)) this.#world.note(`${number} is ${poisons.get(number)}`);
    return JSON.stringify({ [name]: number });
  }

  #command(what: string, layer: Layer, send: (server: Server) => Promise<ConfigRollout>): void {
    const server = this.#world.prng.pick(this.#cluster.servers);
    if (!server.isAlive) return;

    this.#world.note(`${what} for ${layer.name}@${layer.ns} at ${server.name}`);
    // Any other error is a fault of the product, and ends the process.
    const noteFailure = (error: unknown) => {
      if (!(error instanceof KvError)) throw error;
      this.#world.note(`${what} fails: ${error.code} ${error.detail ?? ''}`);
    };
    void send(server).then((rollout) => this.#conclude(what, rollout), noteFailure);
  }

  #conclude(what: string, rollout: ConfigRollout): number {
    const status = toRolloutExitStatus(rollout);
    const end = `${rollout.state} with status ${status}`;
    this.#world.note(`${what} ends: ${end} ${JSON.stringify([rollout.readers, rollout.unknown])}`);
    this.#ends.set(end, (this.#ends.get(end) ?? 0) + 1);

    if (status === 0) this.#oracle.checkConfirmation(rollout);
    return status;
  }

  /** Gives every layer a harmless value, which must succeed. */
  async #writeAll(): Promise<void> {
    const files = LAYERS.map(
      (layer) => ({ ...layer, format: 'json', text: this.#drawText(layer, false) }) as const,
    );
    const { configs } = this.#world.prng.pick(this.#cluster.servers);
    const rollout = await configs.apply({ files, overwrite: true }, { every: 1, wait: WAIT }, {});

    const status = this.#conclude('the harmless change', rollout);
    if (status !== 0)
      this.#world.fail('settled', `a harmless change ends with status ${status}: ${rollout.reason}`);
  }

  async #heal(): Promise<void> {
    const world = this.#world;
    const listOpen = () => (this.#cluster.servers[0] as Server).configs.table.listPending();
    const isCalm = () => this.#cluster.isHealthy && listOpen().length === 0 && this.#fleet.isCalm;

    // A server remembers a reader that has crashed for a while, and rightly reports it as silent.
    for (let calmMs = 0, waitedMs = 0; calmMs < 12_000; waitedMs += 1000) {
      if (waitedMs > SETTLE_MS) return world.fail('settled', `${listOpen().length} changes have not ended`);
      await world.sleep(1000);
      const wasTidy = !(await this.#deletePlainKeys());
      calmMs = wasTidy && isCalm() ? calmMs + 1000 : 0;
    }
    world.note('healed');
  }

  /** A write past the servers makes a plain key of a name whose default layer is deleted. Resolves with whether there was any. */
  async #deletePlainKeys(): Promise<boolean> {
    if (!this.#cluster.isHealthy) return false;

    const { table } = (this.#cluster.servers[0] as Server).configs;
    let deleted = 0;
    for (const { name } of [LAYERS[0], LAYERS[1]].filter((layer) => !table.getCurrent(layer)))
      deleted += (await this.#cluster.store.model.deleteRange({ key: utf8(`config/${name}`) })).deleted;
    return deleted > 0;
  }

  async #checkCopies(): Promise<void> {
    const { configs } = this.#world.prng.pick(this.#cluster.servers);
    for (const { name, ns } of [LAYERS[0], LAYERS[1]]) {
      const { value } = await configs.read({ names: [name], ns }, {});
      const [kv] = (await this.#cluster.store.model.range({ key: utf8(`config/${name}`) })).kvs;
      const copy = kv && utf8Text(kv.value);
      if (copy !== value.json)
        this.#world.fail('copy', `config/${name} holds ${copy}, and not ${value.json}`);
    }
  }

  async #checkAgreement(isExcusable: boolean): Promise<void> {
    const { configs } = this.#world.prng.pick(this.#cluster.servers);
    for (const reader of this.#oracle.living) {
      const { value } = await configs.read(reader.program.selection, {});
      this.#oracle.checkAgreement(reader, value.json, isExcusable);
    }
  }
}

/** How the commands of one run or of many have ended, and which excuses they have needed. */
export type Counts = { readonly ends: Map<string, number>; readonly tally: Tally };

export const createCounts = (): Counts => ({ ends: new Map(), tally: new Tally() });

export async function runConfigsSeed(seed: number, counts = createCounts(), only?: Invariant) {
  const world = new World(seed, only);
  await world.play(new Run(world, counts).tell(), RUN_MS);
  return { violation: world.violation, timeline: world.timeline };
}
