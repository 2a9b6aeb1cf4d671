/** The instances of `orders`, and what happens to them. */
import type { Clock, Prng } from '@muster/base';
import type { Behaviour, Server, SimNetwork } from './network.ts';
import type { SimRegistry } from './registry.ts';

export const SERVICE = 'orders';
/** No more than this many instances start in a run, so that a call can try all within its timeout. */
const INSTANCES_MAX = 9;
const DRAIN_MS = 1_000;

export type SimInstance = Server & {
  readonly url: string;
  readonly zone: string | undefined;
  state: 'up' | 'draining' | 'ended';
  /** Whether the instance can reach the registry. */
  isLinked: boolean;
  /** The time of the last renewal, and that of the last change of `behaviour`. */
  renewedAtMs: number;
  changedAtMs: number | undefined;
};

type FleetOptions = {
  readonly clock: Clock;
  readonly prng: Prng;
  readonly registry: SimRegistry;
  readonly network: SimNetwork;
  readonly zones: readonly (string | undefined)[];
  readonly note: (line: string) => void;
};

export class Fleet {
  readonly instances: SimInstance[] = [];
  readonly #parts: FleetOptions;
  readonly #ttl: number;

  constructor(parts: FleetOptions) {
    this.#parts = parts;
    this.#ttl = parts.prng.pick([2, 5, 15, 30]);
  }

  /** Starts an instance, at a new port unless one is given. */
  start(url = `http://10.0.0.${this.instances.length}:8080`): void {
    if (this.instances.length >= INSTANCES_MAX) return;
    const { clock, prng, network, zones, note } = this.#parts;
    const instance: SimInstance = {
      ...this.#server(SERVICE, `i${this.instances.length}`),
      url,
      zone: prng.pick(zones),
      state: 'up',
      isLinked: true,
      renewedAtMs: 0,
      changedAtMs: undefined,
    };
    this.instances.push(instance);
    network.ports.set(url, instance);
    note(`${instance.id} starts at ${url} in zone ${instance.zone}`);
    const everyMs = (this.#ttl * 1000) / 3;
    const renew = () => {
      if (this.#renew(instance)) clock.schedule(everyMs, renew);
    };
    this.#renew(instance);
    clock.schedule(everyMs * prng.float(), renew);
  }

  /** Lets one thing go wrong, or come right again. Most faults strike several instances at once. */
  disturb(): void {
    const { clock, prng, registry, note } = this.#parts;
    const up = prng.shuffle(this.instances.filter(({ state }) => state === 'up'));
    const some = up.slice(0, prng.chance(0.5) ? 1 : prng.int(1, Math.max(1, up.length)));
    const each = (act: (instance: SimInstance) => void) => () => some.forEach(act);
    const behave = (behaviour: Behaviour) => each((one) => this.#behave(one, behaviour));
    prng.pick([
      () => this.start(),
      () => this.start(),
      each((one) => this.#drain(one)),
      each((one) => this.#end(one, 'dies')),
      each((one) => this.#end(one, 'vanishes')),
      each((one) => this.#bequeath(one)),
      each((one) => this.#link(one, false)),
      each((one) => this.#link(one, false)),
      each((one) => this.#link(one, true)),
      each((one) => this.#flap(one, prng.int(2, 6))),
      ...(['hung', 'failing', 'flaky', 'healthy'] as const).map(behave),
      () => {
        note('the registry is wiped');
        registry.wipe();
      },
      () => {
        note('the caller loses the registry');
        registry.setReachable(false);
        clock.schedule(prng.int(100, 40_000), () => registry.setReachable(true));
      },
    ])();
  }

  #server(service: string, id: string): Server {
    const latencyMs = this.#parts.prng.pick([2, 10, 40]);
    return { service, id, latencyMs, behaviour: 'healthy', requests: 0, resets: new Set() };
  }

  /** Renews the lease, registers again, or lets the lease expire. Returns whether there is more to do later. */
  #renew(instance: SimInstance): boolean {
    const { clock, registry, note } = this.#parts;
    if (instance.isLinked && instance.state === 'up') {
      instance.renewedAtMs = clock.nowMs();
      if (!registry.has(instance.id)) this.#put(instance, 'up');
    } else if (registry.has(instance.id) && clock.nowMs() - instance.renewedAtMs >= this.#ttl * 1000) {
      note(`${instance.id} expires`);
      registry.delete(instance.id);
    }
    return instance.state !== 'ended' || registry.has(instance.id);
  }

  #put({ id, url, zone }: SimInstance, status: 'up' | 'draining'): void {
    const rest = { health: 'passing', weight: 1, metadata: {}, ttl: this.#ttl } as const;
    this.#parts.registry.put({ service: SERVICE, id, url, status, ...rest, tags: [], ...(zone && { zone }) });
  }

  #behave(instance: SimInstance, behaviour: Behaviour): void {
    this.#parts.note(`${instance.id} is ${behaviour}`);
    instance.behaviour = behaviour;
    instance.changedAtMs = this.#parts.clock.nowMs();
  }

  #flap(instance: SimInstance, times: number): void {
    const { clock, prng } = this.#parts;
    this.#behave(instance, times % 2 === 1 ? 'healthy' : prng.pick(['hung', 'failing']));
    this.#link(instance, times % 2 === 1);
    if (times > 1) clock.schedule(prng.int(200, 8_000), () => this.#flap(instance, times - 1));
  }

  #link(instance: SimInstance, isLinked: boolean): void {
    this.#parts.note(`${instance.id} ${isLinked ? 'reaches' : 'loses'} the registry`);
    instance.isLinked = isLinked;
  }

  /** The instance keeps listening after it has deregistered, so that only the registry tells callers to stop. */
  #drain(instance: SimInstance): void {
    const { clock, registry, note } = this.#parts;
    if (!instance.isLinked) return this.#end(instance, 'dies');
    note(`${instance.id} drains`);
    instance.state = 'draining';
    this.#put(instance, 'draining');
    clock.schedule(DRAIN_MS, () => {
      instance.state = 'ended';
      registry.delete(instance.id);
    });
  }

  #end(instance: SimInstance, how: 'dies' | 'vanishes'): void {
    const { network, note } = this.#parts;
    note(`${instance.id} ${how}`);
    instance.state = 'ended';
    if (how === 'vanishes') return void network.ports.set(instance.url, 'vanished');
    network.ports.delete(instance.url);
    for (const reset of [...instance.resets]) reset();
  }

  /** Kills the instance, and gives its port to another service or to a new instance. */
  #bequeath(instance: SimInstance): void {
    const { clock, prng, network, note } = this.#parts;
    this.#end(instance, 'dies');
    clock.schedule(prng.pick([0, 50, 3_000, 40_000]), () => {
      if (prng.chance(0.3)) return this.start(instance.url);
      note(`billing listens at ${instance.url}`);
      network.ports.set(instance.url, this.#server('billing', 'b'));
    });
  }
}
