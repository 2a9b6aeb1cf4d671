/** The programs of one run, and the supervisor that starts them again. */
import { instanceKey } from '@muster/services';
import type { Cluster } from './cluster.ts';
import type { Oracle } from './oracle.ts';
import { type Program, type ReaderEvents, SimReader } from './reader.ts';
import type { World } from './world.ts';

/** An instance that has crashed stays registered for this long. */
const LEASE_MS = 10_000;

const KINDS = [
  { service: 'orders', selection: { names: ['shared', 'orders'], ns: 'default' } },
  { service: 'orders', selection: { names: ['shared', 'orders'], ns: 'prod' } },
  { service: 'web', selection: { names: ['shared'], ns: 'default' } },
  { service: undefined, selection: { names: ['orders'], ns: 'default' } },
];

export class Fleet {
  readonly #world: World;
  readonly #cluster: Cluster;
  readonly #oracle: Oracle;
  readonly #events: ReaderEvents;
  readonly #kinds: Omit<Program, 'name'>[];
  #programs = 0;
  #restarting = 0;

  constructor(world: World, cluster: Cluster, oracle: Oracle) {
    const { prng } = world;
    this.#world = world;
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#events = {
      onTake: (reader, value) => oracle.onTake(reader, value),
      onRefuseOffer: (reader, value) => oracle.onRefuseOffer(reader, value),
      onHarm: (reader, value, poison) => oracle.onHarm(reader, value, poison),
      onEnd: ({ program }) => this.#restart(program),
    };

    const kinds = prng.shuffle([...KINDS]).slice(0, prng.int(1, 3));
    const drawWorkMs = () => prng.pick([0, 0, 0, 0, 0, 300, 300, 12_000]);
    this.#kinds = kinds.map((kind) => ({ ...kind, isProne: prng.chance(0.7), workMs: drawWorkMs() }));
  }

  /** Whether all programs run, are connected and have nothing to do. */
  get isCalm(): boolean {
    return this.#restarting === 0 && this.#oracle.living.every((reader) => reader.isCalm);
  }

  start(): void {
    for (const kind of this.#kinds)
      for (let left = this.#world.prng.pick([1, 2, 3, 4, 8]); left > 0; left--) this.add(kind);
  }

  /** An instance that is added may have newer code, which is prone where the others are not. */
  add(kind = { ...this.#world.prng.pick(this.#kinds), isProne: true }): void {
    this.#run({ ...kind, name: `${kind.service ?? 'job'}-${this.#programs++}` });
  }

  /** Registers all instances again, as their SDKs do after a restore. */
  registerAll(): void {
    for (const { program } of this.#oracle.readers) this.#register(program);
  }

  /** Prefers the readers that are on trial. */
  pick(): SimReader | undefined {
    const { living } = this.#oracle;
    const trying = living.filter(({ used }) => used?.tag.startsWith('t'));
    return this.#world.prng.pick([...living, ...trying, ...trying]);
  }

  hang(ms: number): void {
    const reader = this.pick();
    if (!reader) return;

    this.#world.note(`${reader.id} hangs for ${ms} ms`);
    reader.hungUntilMs = Math.max(reader.hungUntilMs, this.#world.nowMs + ms);
  }

  disconnect(ms: number, reader = this.pick()): void {
    if (!reader) return;

    this.#world.note(`${reader.id} is offline for ${ms} ms`);
    reader.offlineUntilMs = this.#world.nowMs + ms;
    reader.loseConnection('lost');
  }

  #run(program: Program): void {
    const { readers } = this.#oracle;
    const id = `${program.name}.${readers.length}`;
    readers.push(new SimReader(this.#world, this.#cluster, program, id, this.#events));
    this.#register(program);
  }

  /** Makes the store list an instance, or drop it unless it runs. */
  #register({ name, service, selection }: Program): void {
    if (service === undefined) return;

    const { model } = this.#cluster.store;
    const key = instanceKey({ ns: selection.ns, service, id: name });
    const isRunning = this.#oracle.living.some(({ program }) => program.name === name);
    void (isRunning ? model.put({ key }) : model.deleteRange({ key }));
  }

  #restart(program: Program): void {
    this.#world.after(LEASE_MS, () => this.#register(program));
    this.#restarting++;
    this.#world.after(this.#world.prng.pick([100, 1000, 15_000]), () => {
      this.#restarting--;
      this.#run(program);
    });
  }
}
