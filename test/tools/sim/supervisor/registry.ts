import type {
  DrainPolicy,
  InstanceListing,
  ListingState,
  RolloutProgress,
  ServiceEdge,
  ServiceSpec,
  SupervisorRegistry,
} from '../../../../packages/supervisor/src/index.ts';
import type { Version } from './scenario.ts';
import type { World } from './world.ts';

/** A registry that answers late, and not at all while it is away. */
export class SimulatedRegistry implements Omit<SupervisorRegistry, 'followConfig' | 'requestChangeLock'> {
  /** Runs when the registry is back. */
  onReturn = () => {};
  /** The latest listing with each id. */
  readonly listings = new Map<string, SimulatedListing>();
  readonly #world: World;
  readonly #verdictsAtMs = new Map<ServiceSpec, number>();
  readonly #held: (() => void)[] = [];
  #awayUntilMs = Number.NEGATIVE_INFINITY;
  #state: 'up' | 'refusing' | 'hanging' = 'up';

  constructor(world: World) {
    this.#world = world;
  }

  setState(state: 'up' | 'refusing' | 'hanging'): void {
    this.#state = state;
    if (state === 'up') for (const resume of this.#held.splice(0)) resume();
    this.#awayUntilMs = state === 'up' ? this.#world.nowMs : Number.POSITIVE_INFINITY;
    if (state === 'up') this.onReturn();
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** Tells whether the registry has been away at or after a time, or has refused a request. */
  wasAwaySince(atMs: number): boolean {
    return this.#awayUntilMs >= atMs;
  }

  /** Now and then the registry refuses a write, as a full store does. */
  drawRefusal(): boolean {
    if (!this.#world.prng.chance(0.005)) return false;
    this.#awayUntilMs = Math.max(this.#awayUntilMs, this.#world.nowMs + 5_000);
    return true;
  }

  /** Resolves when a request has been served. */
  async serve(): Promise<void> {
    await this.#world.answer(undefined);
    if (this.#state !== 'up') await new Promise<void>((resolve) => this.#held.push(resolve));
  }

  async prepare(spec: ServiceSpec): Promise<void> {
    await this.#world.answer(undefined, this.#state === 'hanging' ? 5_000 : undefined);
    if ((spec as Version).isRefused) throw new Error('its login is refused');
  }

  isReachable(): Promise<boolean> {
    return this.#world.answer(this.#state !== 'refusing');
  }

  takesInstances(): Promise<boolean> {
    return this.#world.answer(this.isUp);
  }

  createListing(_: ServiceSpec, id: string): InstanceListing {
    this.#world.check(this.listings.get(id)?.isClosed !== false, 'exclusive', `${id} is listed twice`);
    const listing = new SimulatedListing(this.#world, this, id);
    this.listings.set(id, listing);
    return listing;
  }

  async listCalls(): Promise<readonly ServiceEdge[]> {
    await this.serve();
    const drawName = () => `s${this.#world.prng.int(0, 4)}`;
    return Array.from({ length: 4 }, () => ({ from: drawName(), to: drawName() }));
  }

  disconnect(): void {}

  /** The simulated clients do not call through the supervisor's proxy. */
  isAwaited(): boolean {
    return false;
  }

  expectCut(): void {}

  async readRollout(spec: ServiceSpec): Promise<RolloutProgress | undefined> {
    await this.serve();
    const { rollout, behaviour } = spec as Version;
    if (!rollout) return undefined;
    if (rollout === 'running' && !this.#verdictsAtMs.has(spec))
      this.#verdictsAtMs.set(spec, this.#world.nowMs + this.#world.prng.int(1, 20_000));

    const verdict = rollout === 'running' && behaviour.flaw === 'none' ? 'promoted' : 'rolled-back';
    const state = this.#world.nowMs < (this.#verdictsAtMs.get(spec) ?? 0) ? 'running' : verdict;
    return { version: spec.fields.version ?? '', state, share: 50, reason: state, changedAt: '' };
  }

  rollBack(): Promise<void> {
    return this.serve();
  }
}

export class SimulatedListing implements InstanceListing {
  /** What callers see. */
  status: ListingState['status'] | 'draining' | undefined;
  /** Whether callers have ever seen the instance `up`. */
  wasOffered = false;
  /** When callers had stopped calling. */
  drainedAtMs: number | undefined;
  /** Whether the supervisor has asked for the drain or the removal. */
  isLeaving = false;
  /** When it has first asked for either. */
  leftAtMs = Number.POSITIVE_INFINITY;
  isClosed = false;
  onUpdate = (_: ListingState) => {};
  onDrain = () => {};

  readonly #world: World;
  readonly #registry: SimulatedRegistry;
  readonly #id: string;
  #writing = Promise.resolve();

  constructor(world: World, registry: SimulatedRegistry, id: string) {
    this.#world = world;
    this.#registry = registry;
    this.#id = id;
  }

  update(state: ListingState): Promise<void> {
    this.onUpdate(state);
    if (this.#registry.drawRefusal()) return Promise.reject(new Error('the store is full'));
    return this.#write(state.status);
  }

  async drain({ timeoutMs, lingerMs = 0 }: DrainPolicy): Promise<void> {
    this.onDrain();
    this.isLeaving = true;
    this.leftAtMs = Math.min(this.leftAtMs, this.#world.nowMs);
    await this.#write('draining');
    await this.#world.answer(undefined, Math.max(lingerMs, this.#world.prng.int(0, timeoutMs / 2)));
    this.drainedAtMs = this.#world.nowMs;
  }

  async announceCut(): Promise<void> {}

  close(): Promise<void> {
    this.isLeaving = true;
    this.leftAtMs = Math.min(this.leftAtMs, this.#world.nowMs);
    this.isClosed = true;
    return this.#write(undefined);
  }

  #write(status: SimulatedListing['status']): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      await this.#registry.serve();
      this.status = status;
      this.wasOffered ||= status === 'up';
      this.#world.log(`  ${this.#id} is ${status ?? 'deregistered'}`);
    });
    return this.#writing;
  }
}
