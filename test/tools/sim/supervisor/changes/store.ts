/** The registry's side of configurations: values, rollouts, and the lock by which hosts take turns. */
import type {
  ChangeLock,
  ConfigAnswer,
  ConfigSubscription,
  EntryValue,
  FailedAttempt,
  FollowOptions,
} from '../../../../../packages/supervisor/src/index.ts';
import type { SimulatedRegistry } from '../registry.ts';
import type { World } from '../world.ts';
import type { Write } from './scenario.ts';

const TRIAL_MS = 10_000;
const LEASE_MS = 8_000;
const ROLLOUT_LIMIT_MS = 150_000;
/** A change goes on without a reader that has not answered its offer for this long, and is not taking a value. */
const SILENCE_MS = 12_000;
const NOTHING: EntryValue = { text: undefined, versions: '', isTrial: false, isSecret: false };

type Rollout = {
  readonly way: Write['way'];
  readonly values: ReadonlyMap<string, EntryValue>;
  readonly sinceMs: number;
  /** The id of the reader that is on trial, and since when it has had the values. */
  trial?: string | undefined;
  takenAtMs?: number | undefined;
};

export class SimulatedSubscription implements ConfigSubscription {
  readonly name: string;
  readonly following: FollowOptions;
  instanceId: string | undefined;
  /** What was last sent. Each sending has an object of its own. */
  take: EntryValue | undefined;
  offer: EntryValue | undefined;
  isClosed = false;
  /** Runs for each answer, even one that the registry never gets. */
  onAnswer = (_value: EntryValue, _answer: ConfigAnswer) => {};

  readonly #store: SimulatedStore;
  /** The answers by `versions`, for offers and for takes. */
  readonly #answers = new Map<string, ConfigAnswer['state']>();

  constructor(store: SimulatedStore, name: string, following: FollowOptions) {
    this.#store = store;
    this.name = name;
    this.following = following;
    this.instanceId = following.reader?.instanceId;
  }

  findAnswer(value: EntryValue | undefined): ConfigAnswer['state'] | undefined {
    return value && this.#answers.get(value.versions);
  }

  answer(value: EntryValue, answer: ConfigAnswer): void {
    this.onAnswer(value, answer);
    this.#answers.set(value.versions, answer.state);
  }

  nameInstance(id: string): void {
    this.instanceId = id;
    this.take = undefined;
    this.#store.publish();
  }

  close(): void {
    this.isClosed = true;
  }
}

export class SimulatedStore {
  readonly promoted = new Map<string, EntryValue>();
  /** The `versions` of all values that have ever been promoted. */
  readonly everPromoted = new Set<string>();
  /** The names that each write has had. */
  readonly writes: { readonly atMs: number; readonly flaws: Write['flaws'] }[] = [];

  readonly #world: World;
  readonly #registry: SimulatedRegistry;
  readonly #failedAttempts: FailedAttempt[] = [];
  /** The holder of the turn is first. */
  readonly #queue: (() => void)[] = [];
  #subscriptions: SimulatedSubscription[] = [];
  #rollout: Rollout | undefined;
  #lastDeliveryAtMs = 0;

  constructor(world: World, registry: SimulatedRegistry) {
    this.#world = world;
    this.#registry = registry;
    registry.onReturn = () => {
      for (const subscription of this.#subscriptions) subscription.take = undefined;
      this.publish();
    };
    this.#watchLeases(world.nowMs);
  }

  subscribe(name: string, following: FollowOptions): SimulatedSubscription {
    const subscription = new SimulatedSubscription(this, name, following);
    this.#subscriptions.push(subscription);
    this.publish();
    return subscription;
  }

  write({ way, flaws }: Write): void {
    const write = this.writes.push({ atMs: this.#world.nowMs, flaws }) - 1;
    const values = new Map<string, EntryValue>();
    for (const [name, flaw] of Object.entries(flaws))
      values.set(name, { ...NOTHING, text: JSON.stringify({ write, flaw }), versions: `${name} v${write}` });

    const rollout = { way, values, sinceMs: this.#world.nowMs };
    this.#rollout = rollout;
    if (way === 'direct') this.#promote(rollout);
    else this.#drive(rollout);
  }

  rollBack(): void {
    if (this.#rollout) this.#world.log('the change is rolled back');
    this.#rollout = undefined;
    this.publish();
  }

  /** Sends each subscription what it should have now. */
  publish(): void {
    this.#subscriptions = this.#subscriptions.filter(({ isClosed }) => !isClosed);
    if (this.#registry.isUp) for (const subscription of this.#subscriptions) this.#instruct(subscription);
  }

  requestChangeLock(): ChangeLock {
    const granted = Promise.withResolvers<readonly FailedAttempt[]>();
    const grant = () => void this.#registry.serve().then(() => granted.resolve([...this.#failedAttempts]));
    if (this.#queue.push(grant) === 1) grant();

    const end = async (failedAttempt: FailedAttempt | undefined) => {
      await this.#registry.serve();
      if (failedAttempt) this.#failedAttempts.push(failedAttempt);
      const position = this.#queue.indexOf(grant);
      if (position >= 0) this.#queue.splice(position, 1);
      if (position === 0) this.#queue[0]?.();
    };
    return { granted: granted.promise, end };
  }

  #instruct(subscription: SimulatedSubscription): void {
    const { name, following } = subscription;
    const candidate = following.reader && this.#rollout?.values.get(name);
    const isTrial = candidate !== undefined && this.#rollout?.trial === following.reader?.id;
    const take = { ...((isTrial ? candidate : this.promoted.get(name)) ?? NOTHING), isTrial };
    const offer = isTrial || !candidate ? undefined : { ...candidate };

    const isTold = subscription.take?.versions === take.versions && subscription.take.isTrial === isTrial;
    if (!isTold || (subscription.offer && !offer)) {
      Object.assign(subscription, { take, offer: undefined });
      this.#deliver(subscription, () => following.onTake(take));
    }
    if (!offer || subscription.offer?.versions === offer.versions) return;
    subscription.offer = offer;
    this.#deliver(subscription, () => following.onOffer(offer));
  }

  /** Frames keep their order. */
  #deliver(subscription: SimulatedSubscription, receive: () => void): void {
    const { nowMs, prng, clock } = this.#world;
    this.#lastDeliveryAtMs = Math.max(this.#lastDeliveryAtMs + 0.125, nowMs + prng.int(1, 40));
    clock.schedule(this.#lastDeliveryAtMs - nowMs, () => subscription.isClosed || receive());
  }

  /** Does what the SDK does for a reader on trial that hears nothing from the registry. */
  #watchLeases(upAtMs: number): void {
    const { nowMs, clock } = this.#world;
    const hasLapsed = !this.#registry.isUp && nowMs - upAtMs >= LEASE_MS;
    for (const subscription of this.#subscriptions) {
      if (!hasLapsed || !subscription.take?.isTrial) continue;

      const take = { ...(this.promoted.get(subscription.name) ?? NOTHING) };
      subscription.take = take;
      this.#deliver(subscription, () => subscription.following.onTake(take));
    }
    clock.schedule(1000, () => this.#watchLeases(this.#registry.isUp ? nowMs : upAtMs));
  }

  #drive(rollout: Rollout): void {
    if (this.#rollout !== rollout) return;
    this.publish();
    this.#world.clock.schedule(500, () => {
      if (this.#rollout === rollout && this.#registry.isUp) this.#decide(rollout);
      this.#drive(rollout);
    });
  }

  #decide(rollout: Rollout): void {
    const readers = this.#subscriptions.filter(
      ({ name, following, isClosed }) => following.reader && !isClosed && rollout.values.has(name),
    );
    const judged = readers.filter(
      ({ following }) => !rollout.trial || following.reader?.id === rollout.trial,
    );
    const answers = judged.map((reader) => reader.findAnswer(rollout.values.get(reader.name)));
    const isRefused = answers.includes('refused') || answers.includes('failed');
    const isOverdue = this.#world.nowMs > rollout.sinceMs + ROLLOUT_LIMIT_MS;
    if (isRefused && rollout.way === 'force') return this.#promote(rollout);
    if (isRefused || isOverdue || (rollout.way === 'rollout' && judged.length === 0)) return this.rollBack();

    if (!rollout.trial) {
      const accepting = readers.filter((_, index) => answers[index] === 'accepted');
      const isPassedOver = (reader: SimulatedSubscription, index: number) =>
        answers[index] === undefined &&
        reader.findAnswer(reader.take) === 'refused' &&
        this.#world.nowMs > rollout.sinceMs + SILENCE_MS;
      if (!readers.every((reader, index) => accepting.includes(reader) || isPassedOver(reader, index)))
        return;
      if (rollout.way !== 'rollout' || accepting.length === 0) return this.#promote(rollout);
      rollout.trial = this.#world.prng.pick(accepting).following.reader?.id;
      return this.#world.log(`the reader ${rollout.trial} is on trial`);
    }

    rollout.takenAtMs = answers.every((answer) => answer === 'taken')
      ? (rollout.takenAtMs ?? this.#world.nowMs)
      : undefined;
    if (this.#world.nowMs >= (rollout.takenAtMs ?? Number.POSITIVE_INFINITY) + TRIAL_MS)
      this.#promote(rollout);
  }

  #promote({ values }: Rollout): void {
    for (const [name, value] of values) {
      this.#world.log(`${value.versions} is promoted`);
      this.promoted.set(name, value);
      this.everPromoted.add(value.versions);
    }
    this.#rollout = undefined;
    this.publish();
  }
}
