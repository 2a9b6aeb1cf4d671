/** The instances of `orders`, and what happens to them. */
import type { Clock, Prng } from '@muster/base';
import { type Behaviour, FAULTS, type Fault, type Server, type SimNetwork, STRANGER } from './network.ts';
import type { SimRegistry } from './registry.ts';
import { type Declared, registerStarter } from './starter.ts';

export const SERVICE = 'orders';
/** No more than this many instances start in a run, so that a call can try all within its timeout. */
const INSTANCES_MAX = 9;
const DRAIN_MS = 1_000;
/** The time between the deletion of a revoked login's instances and the news for callers. */
const GRACE_MS = 6_000;

export type SimInstance = Server & {
  readonly url: string;
  readonly zone: string | undefined;
  state: 'starting' | 'up' | 'draining' | 'ended';
  declared: Declared;
  loginId: string;
  endedAtMs?: number;
  /** Whether the instance can reach the registry. */
  isLinked: boolean;
  /** The time of the last renewal, and that of the last change of `behaviour`. */
  renewedAtMs: number;
  changedAtMs: number | undefined;
};

export const isHealthy = ({ state, behaviour }: SimInstance): boolean =>
  state === 'up' && behaviour === 'healthy';

type FleetOptions = {
  readonly clock: Clock;
  readonly prng: Prng;
  readonly registry: SimRegistry;
  readonly network: SimNetwork;
  readonly zones: readonly (string | undefined)[];
  readonly note: (line: string) => void;
  /** Makes the caller send a request that crashes each server that gets it. */
  readonly sendKiller: () => void;
  /** Makes the caller send a request that fails at every server. */
  readonly sendBad: (fault: Fault) => void;
};

/** What all instances of a run have in common. */
export type FleetSetting = {
  /** The time to live of their leases, in seconds. */
  readonly ttl: number;
  /** The wait that the instances report to load probes. With 0, they answer none. */
  readonly waitMs: number;
  /** If the instances are behind forwarders, this is how long those take to find that their target is dead. */
  readonly forwardMs: number | undefined;
};

export const drawFleetSetting = (prng: Prng): FleetSetting => ({
  ttl: prng.pick([2, 5, 15, 30]),
  waitMs: prng.pick([0, 0, 20, 500]),
  forwardMs: prng.pick([undefined, undefined, undefined, 1, 400, 3_100]),
});

export class Fleet {
  readonly instances: SimInstance[] = [];
  readonly #parts: FleetOptions;
  readonly #ttl: number;
  readonly #waitMs: number;
  readonly #forwardMs: number | undefined;

  constructor(parts: FleetOptions, { ttl, waitMs, forwardMs }: FleetSetting) {
    this.#parts = parts;
    this.#ttl = ttl;
    this.#waitMs = waitMs;
    this.#forwardMs = forwardMs;
    if (this.#forwardMs) parts.note(`forwarders give up after ${this.#forwardMs} ms`);
  }

  get hasStarters(): boolean {
    return this.instances.some(({ state }) => state === 'starting');
  }

  get running(): SimInstance[] {
    return this.instances.filter(({ state }) => state === 'up');
  }

  /** Starts an instance, unless the run has had its share. */
  startIfRoom(unreadyMs = 0, url?: string): void {
    if (this.instances.length < INSTANCES_MAX) this.start(unreadyMs, url);
  }

  /** Starts an instance, at a new port unless one is given. Its health check fails for `unreadyMs`. */
  start(unreadyMs = 0, url = `http://10.0.0.${this.instances.length}:8080`, zone?: string): SimInstance {
    const { clock, prng, network, zones, note } = this.#parts;
    const instance: SimInstance = {
      ...this.#server(SERVICE, `i${this.instances.length}`),
      url,
      zone: zone ?? prng.pick(zones),
      state: 'up',
      declared: { status: 'up', health: 'passing' },
      loginId: `key of i${this.instances.length}`,
      isLinked: true,
      renewedAtMs: 0,
      changedAtMs: undefined,
    };
    this.instances.push(instance);
    network.ports.set(url, instance);
    note(`${instance.id} starts at ${url} in zone ${instance.zone}`);
    if (unreadyMs > 0) this.#warmUp(instance, unreadyMs);
    const everyMs = (this.#ttl * 1000) / 3;
    const renew = () => {
      if (this.#renew(instance)) clock.schedule(everyMs, renew);
    };
    this.#renew(instance);
    clock.schedule(everyMs * prng.float(), renew);
    return instance;
  }

  /** Mends the servers that still run, and starts an instance if none is left. */
  heal(): void {
    // A revoked server runs on, and a wipe may have kept the caller from hearing of that.
    for (const instance of this.instances)
      if (instance.behaviour !== 'healthy' && instance.endedAtMs === undefined)
        this.behave(instance, 'healthy');
    for (const instance of this.running) if (!instance.isLinked) this.link(instance, true);
    if (this.running.length === 0) this.start();
  }

  #warmUp(instance: SimInstance, unreadyMs: number): void {
    const { clock, note } = this.#parts;
    instance.state = 'starting';
    instance.behaviour = 'unready';
    clock.schedule(unreadyMs, () => (instance.behaviour = 'healthy'));
    registerStarter(
      this.#parts,
      () => instance.behaviour === 'healthy',
      (declared) => {
        note(`${instance.id} is ${declared.status} and ${declared.health}`);
        instance.declared = declared;
        if (declared.health === 'passing') instance.state = 'up';
        this.#put(instance);
      },
    );
  }

  /** Replaces all instances by a new one. */
  #deploy(old: readonly SimInstance[]): void {
    const { clock, prng } = this.#parts;
    this.startIfRoom(prng.pick([0, 0, 4_000]));
    const how = prng.pick(['drains', 'dies', 'dies', 'vanishes'] as const);
    clock.schedule(prng.int(0, 2_000), () => {
      for (const one of old.filter(({ state }) => state === 'up'))
        if (how === 'drains') this.drain(one);
        else this.end(one, how);
    });
  }

  /** Lets one thing go wrong, or come right again. Most faults strike several instances at once. */
  disturb(): void {
    const { clock, prng, registry, note } = this.#parts;
    const up = prng.shuffle(this.running);
    const some = up.slice(0, prng.chance(0.5) ? 1 : prng.int(1, Math.max(1, up.length)));
    const each = (act: (instance: SimInstance) => void) => () => some.forEach(act);
    const behave = (behaviour: Behaviour) => each((one) => this.behave(one, behaviour));
    prng.pick([
      () => this.startIfRoom(),
      () => this.startIfRoom(prng.int(0, 10_000)),
      () => this.#deploy(up),
      () => {
        const member = registry.freeze(prng.int(1_000, 40_000));
        if (member) note(`${member} is frozen`);
        if (prng.chance(0.7)) this.#deploy(up);
      },
      this.#parts.sendKiller,
      ...FAULTS.map((fault) => () => this.repeatBad(fault, prng.int(5, 60), prng.pick([0, 5, 100, 500]))),
      each((one) => this.drain(one)),
      each((one) => this.end(one, 'dies')),
      each((one) => this.end(one, 'vanishes')),
      each((one) => this.#bequeath(one)),
      each((one) => this.link(one, false)),
      each((one) => this.link(one, false)),
      each((one) => this.link(one, true)),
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

  /** Revokes the logins of some instances, or refuses the caller's own login for a while. */
  disturbLogins(): void {
    const { clock, prng, registry, note } = this.#parts;
    if (prng.chance(0.5)) {
      for (const instance of this.instances)
        if (instance.state === 'up' && prng.chance(0.6))
          this.revoke(instance, instance.isLinked && prng.chance(0.4));
      return;
    }

    const cause = prng.pick(['a withdrawn permission', 'an expired login', 'a wipe'] as const);
    note(`the caller is refused because of ${cause}`);
    if (cause === 'a wipe') registry.wipe();
    registry.setRefusal(cause === 'an expired login' ? 'INVALID_AUTH_TOKEN' : 'PERMISSION_DENIED');
    clock.schedule(prng.int(100, 30_000), () => registry.setRefusal(undefined));
  }

  /** The rightful owner registers again with a new key. Any other server keeps listening. */
  revoke(instance: SimInstance, hasNewKey: boolean): void {
    const { clock, prng, registry, note } = this.#parts;
    note(`the ${instance.loginId} is revoked${hasNewKey ? ' and replaced' : ''}`);
    registry.delete(instance.id);
    registry.revoke(SERVICE, instance.loginId, GRACE_MS);

    if (hasNewKey) {
      instance.loginId = `new ${instance.loginId}`;
      clock.schedule(prng.int(0, GRACE_MS / 2), () => instance.state === 'up' && this.#put(instance));
    } else instance.state = 'ended';
  }

  /** Kills some instances, which may have expired by then, and gives their ports to programs that accept any request. */
  admitStrangers(): void {
    const { clock, prng, network, note } = this.#parts;
    for (const instance of this.instances.filter(({ state }) => state === 'up' && prng.chance(0.6))) {
      const takePort = () => {
        if (instance.state !== 'up') return;
        this.end(instance, 'dies');
        note(`a stranger listens at ${instance.url}`);
        network.ports.set(instance.url, this.#server(STRANGER, 's'));
      };
      if (prng.chance(0.5)) this.link(instance, false);
      clock.schedule(prng.pick([0, 3_000, 40_000]), takePort);
    }
  }

  /** Whether an earlier instance had the same port. */
  isHeir(instance: SimInstance): boolean {
    return this.instances.find(({ url }) => url === instance.url) !== instance;
  }

  /** Returns when the last instance at a URL ended. */
  findEndMs(url: string): number {
    return this.instances.findLast((instance) => instance.url === url)?.endedAtMs as number;
  }

  repeatBad(fault: Fault, count: number, everyMs: number): void {
    const { clock, note, sendBad } = this.#parts;
    note(`${count} requests, ${everyMs} ms apart, are ${fault} everywhere`);
    for (let i = 0; i < count; i++) clock.schedule(i * everyMs, () => sendBad(fault));
  }

  #server(service: string, id: string): Server {
    const latencyMs = this.#parts.prng.pick([2, 10, 40]);
    return {
      service,
      id,
      latencyMs,
      waitMs: this.#waitMs,
      behaviour: 'healthy',
      requests: 0,
      resets: new Set(),
      confirms: service !== STRANGER,
      questions: new Set(),
      unanswered: [],
    };
  }

  /** Renews the lease, registers again, or lets the lease expire. Returns whether there is more to do later. */
  #renew(instance: SimInstance): boolean {
    const { clock, registry, note } = this.#parts;
    if (instance.isLinked && (instance.state === 'up' || instance.state === 'starting')) {
      instance.renewedAtMs = clock.nowMs();
      if (!registry.has(instance.id) && instance.state === 'up') this.#put(instance);
    } else if (registry.has(instance.id) && clock.nowMs() - instance.renewedAtMs >= this.#ttl * 1000) {
      note(`${instance.id} expires`);
      registry.delete(instance.id);
    }
    return instance.state !== 'ended' || registry.has(instance.id);
  }

  #put({ id, url, zone, declared, loginId }: SimInstance, status = declared.status): void {
    const rest = {
      loginId,
      health: declared.health,
      weight: 1,
      metadata: {},
      ttl: this.#ttl,
      loadProbes: this.#waitMs > 0,
    } as const;
    this.#parts.registry.put({ service: SERVICE, id, url, status, ...rest, tags: [], ...(zone && { zone }) });
  }

  behave(instance: SimInstance, behaviour: Behaviour): void {
    this.#parts.note(`${instance.id} is ${behaviour}`);
    instance.behaviour = behaviour;
    instance.changedAtMs = this.#parts.clock.nowMs();
    for (const answer of instance.unanswered.splice(0)) answer();
  }

  #flap(instance: SimInstance, times: number): void {
    const { clock, prng } = this.#parts;
    this.behave(instance, times % 2 === 1 ? 'healthy' : prng.pick(['hung', 'failing']));
    this.link(instance, times % 2 === 1);
    if (times > 1) clock.schedule(prng.int(200, 8_000), () => this.#flap(instance, times - 1));
  }

  link(instance: SimInstance, isLinked: boolean): void {
    this.#parts.note(`${instance.id} ${isLinked ? 'reaches' : 'loses'} the registry`);
    instance.isLinked = isLinked;
  }

  /** The instance keeps listening after it has deregistered, so that only the registry tells callers to stop. */
  drain(instance: SimInstance): void {
    const { clock, registry, note } = this.#parts;
    if (!instance.isLinked) return this.end(instance, 'dies');
    note(`${instance.id} drains`);
    instance.state = 'draining';
    instance.confirms = false;
    for (const hangUp of instance.questions) hangUp();
    this.#put(instance, 'draining');
    clock.schedule(DRAIN_MS, () => {
      instance.state = 'ended';
      registry.delete(instance.id);
    });
  }

  end(instance: SimInstance, how: 'dies' | 'vanishes'): void {
    const { network, note } = this.#parts;
    note(`${instance.id} ${how}`);
    instance.state = 'ended';
    instance.endedAtMs = this.#parts.clock.nowMs();
    if (how === 'vanishes') return void network.ports.set(instance.url, 'vanished');
    if (this.#forwardMs) network.ports.set(instance.url, { closesAfterMs: this.#forwardMs });
    else network.ports.delete(instance.url);
    for (const reset of [...instance.resets, ...instance.questions]) reset();
  }

  /** Kills the instance, and gives its port to another service or to a new instance. */
  #bequeath(instance: SimInstance): void {
    const { clock, prng, network, note } = this.#parts;
    this.end(instance, 'dies');
    clock.schedule(prng.pick([0, 50, 3_000, 40_000]), () => {
      if (prng.chance(0.3)) return this.startIfRoom(0, instance.url);
      note(`billing listens at ${instance.url}`);
      network.ports.set(instance.url, this.#server('billing', 'b'));
    });
  }
}
