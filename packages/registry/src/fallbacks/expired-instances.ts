/**
 * Keeps the expired instances that still run, by the rule of the SDK's callers. A single watch covers all namespaces, so
 * this server also knows the expired instances of a service that nobody has asked it for yet.
 */
import { getScheduler } from '@muster/admission';
import { EMPTY_BYTES, repeat, type Steps, sleep, toSpan, utf8, utf8TextOrUndefined } from '@muster/base';
import { formatEpoch, KvError, socketAddress } from '@muster/contract';
import type { Event, WatchBatch } from '@muster/kv';
import {
  type Confirm,
  EXPIRED_KEY,
  instanceOfKey,
  isServing,
  isSuccessor,
  type KnownInstance,
  type PortProbe,
  PROBE_INTERVAL_MS,
  parseRoutingKey,
  REGISTRY_PREFIX,
  RetainingSource,
  type SourceChange,
  shownInstance,
} from '@muster/services';
import type { Sources } from '../cache/overlay.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { isSameList } from '../catalog/sorted-list.ts';
import type { ServerSession } from '../election/session.ts';
import { Reflector, type StorePosition } from '../reflector/reflector.ts';
import type { RoutingTable } from '../routing/routing-table.ts';
import { decodeChange } from '../store/instances.ts';

/** A service that has suspects, which are expired instances that may still run, or in which an instance is just expiring. */
type Followed = {
  readonly ns: string;
  readonly service: string;
  readonly retaining: RetainingSource;
  /** Passes a change of the registered instances to `retaining`. */
  readonly emit: (change: SourceChange) => void;
  /** The suspects that readers get. */
  published: readonly KnownInstance[];
};

/** The ways to learn whether an expired instance answers, and whether it is still that instance. */
type Checks = { readonly probe: PortProbe; readonly confirm: Confirm };

type InstanceEvent = { readonly ns: string; readonly service: string; readonly event: Event };

const SUSPECTS_MAX = 100_000;
const RETRY_MS = 1000;
/** The results of probes are published at most this often. */
const ANNOUNCE_MS = 50;
const NO_CHANGE: SourceChange = { added: [], changed: [], removed: [] };

export class ExpiredInstances {
  readonly #session: ServerSession;
  readonly #catalog: Catalog;
  readonly #routing: RoutingTable;
  readonly #checks: Checks;
  readonly #reflector: Reflector;
  readonly #closed = new AbortController();
  readonly #onChange: (ns: string, service: string) => void;
  /** The services that have suspects, by namespace and service. */
  readonly #followed = new Map<string, Map<string, Followed>>();
  /** The services whose probes have a result that is not published yet. */
  readonly #probed = new Set<Followed>();
  #count = 0;
  #isAnnouncing = false;

  /** Follows the store from now until `close`. */
  constructor(
    session: ServerSession,
    { catalog, routing }: Sources,
    checks: Checks,
    onChange: (ns: string, service: string) => void,
  ) {
    this.#session = session;
    this.#catalog = catalog;
    this.#routing = routing;
    this.#checks = checks;
    this.#onChange = onChange;
    this.#reflector = new Reflector(session, {
      request: { ...toSpan(REGISTRY_PREFIX), prevKv: true },
      list: (previous) => this.#resume(previous),
      apply: (batch) => this.#apply(batch),
    });
    void this.#reflector.run('cannot follow expiring instances', this.#closed.signal);
  }

  /** Lists the suspects of a service, or of each service for `*`. An array stays the same object while its content does. */
  list(ns: string, service: string): (readonly KnownInstance[])[] {
    const services = this.#followed.get(ns);
    const selected = service === '*' ? [...(services?.values() ?? [])] : [services?.get(service)];
    return selected.flatMap((followed) => (followed?.published.length ? [followed.published] : []));
  }

  /**
   * Returns a promise of the watch's next advance, or `undefined` if the expiries up to `revision` are known or no watch
   * is open.
   */
  awaitRevision(revision: number): Promise<void> | undefined {
    const reflector = this.#reflector;
    if (!reflector.watch || reflector.revision >= revision) return undefined;
    if (!reflector.isApplying) reflector.watch.requestProgress();
    return reflector.advanced;
  }

  /** Ends the watch, and checks before the next watch whether the store is still the same. */
  unwatch(): void {
    this.#reflector.restart();
  }

  close(): void {
    this.#closed.abort();
    for (const followed of this.#listFollowed()) void followed.retaining.close();
    this.#followed.clear();
  }

  #listFollowed(): Followed[] {
    return [...this.#followed.values()].flatMap((services) => [...services.values()]);
  }

  /**
   * Returns where the watch continues. After a compaction, a wipe or a restore, the services are read anew, and keep
   * their suspects.
   */
  async #resume(previous: StorePosition | undefined): Promise<StorePosition> {
    const { header } = await this.#session.range({ key: utf8(EXPIRED_KEY) });
    const epoch = formatEpoch(header);
    const revision = header.revision ?? 0;
    // etcd has no epoch. A revision that has gone back shows that etcd was wiped or restored.
    if (previous?.epoch === epoch && previous.revision <= revision) return previous;
    for (const old of this.#listFollowed()) {
      const followed = await this.#open(old.ns, old.service);
      for (const suspect of old.retaining.suspects) followed.retaining.retain(suspect);
      void old.retaining.close();
      followed.published = old.published;
      this.#publish(followed);
    }
    return { epoch, revision };
  }

  async #apply({ events }: WatchBatch): Promise<void> {
    const scheduler = getScheduler(this.#session.context.clock);
    const relevant = await scheduler.run(this.#select(events));
    const missing = relevant.filter(({ ns, service }) => !this.#followed.get(ns)?.has(service));
    const distinct = new Map(missing.map((change) => [`${change.ns}/${change.service}`, change]));
    for (const { ns, service } of distinct.values()) await this.#open(ns, service);
    await scheduler.run(this.#emit(relevant));
  }

  /** Returns the events of the services that are followed, or in which a serving instance has expired. */
  *#select(events: readonly Event[]): Steps<InstanceEvent[]> {
    const relevant: InstanceEvent[] = [];
    const expiring = new Set<string>();
    for (const event of events) {
      yield;
      const key = utf8TextOrUndefined(event.kv.key) ?? '';
      const inLane = parseRoutingKey(key);
      if (inLane?.kind === 'instance' && event.type === 'put')
        for (const followed of this.#followed.get(inLane.ns)?.values() ?? [])
          dropAt(followed, [shownInstance(inLane, event.kv)]);
      const { namespace: ns, service } = instanceOfKey(key) ?? {};
      if (inLane || ns === undefined || service === undefined) continue;
      const before = event.type === 'delete' && event.prevKv && decodeChange(event.prevKv, ns);
      if (before && isServing(before) && before.leaseId && this.#count < SUSPECTS_MAX)
        expiring.add(`${ns}/${service}`);
      if (this.#followed.get(ns)?.has(service) || expiring.has(`${ns}/${service}`))
        relevant.push({ ns, service, event });
    }
    return relevant;
  }

  *#emit(events: readonly InstanceEvent[]): Steps<undefined> {
    const touched = new Set<Followed>();
    for (const { ns, service, event } of events) {
      const followed = this.#followed.get(ns)?.get(service);
      const kv = event.type === 'put' ? event.kv : event.prevKv;
      const instance = kv && decodeChange(kv, ns);
      if (!followed || !instance) continue;
      // A deregistration sets `draining` first.
      const hasExpired = instance.status === 'up' && instance.leaseId && this.#count < SUSPECTS_MAX;
      const removed = [{ instance, reason: hasExpired ? 'expired' : 'deregistered' } as const];
      followed.emit(event.type === 'put' ? { ...NO_CHANGE, added: [instance] } : { ...NO_CHANGE, removed });
      touched.add(followed);
      yield;
    }
    for (const followed of touched) this.#publish(followed);
    return undefined;
  }

  /** Begins to follow a service. The catalog's list may be ahead of the watch, whose events then lead to the same state. */
  async #open(ns: string, service: string): Promise<Followed> {
    const { clock, prng } = this.#session.context;
    const { snapshot } = await this.#session.call((call) => this.#catalog.read({ ns, service }, call));
    if (this.#closed.signal.aborted) throw new KvError('CANCELED');
    const applyRevoked = () => retaining.setRevoked(this.#routing.get({ ns, service })?.revoked);
    const unsubscribe = this.#routing.subscribe({ ns, service }, applyRevoked);
    let emit = (_: SourceChange): void => {};
    const source = {
      all: snapshot.states.flatMap(({ instances }) => instances.map(({ value }) => value)),
      on(_: 'change', listener: (change: SourceChange) => void) {
        emit = listener;
        return () => {};
      },
      close: async () => unsubscribe(),
    };
    const probe: PortProbe = (url, done) => {
      const check = () => void this.#dropIfTaken(followed, url);
      check();
      const stopChecks = repeat(clock, PROBE_INTERVAL_MS, check);
      const cancel = this.#checks.probe(url, (result) => {
        stopChecks();
        done(result);
      });
      return () => {
        stopChecks();
        cancel();
      };
    };
    const retaining = new RetainingSource(source, { ...this.#checks, clock, prng, probe, namespace: ns });
    applyRevoked();
    const followed: Followed = { ns, service, retaining, emit, published: [] };
    retaining.suspectsChanged.add(() => void this.#announce(followed));
    this.#followed.set(ns, (this.#followed.get(ns) ?? new Map()).set(service, followed));
    return followed;
  }

  /** A probe cannot tell that another service has taken the address, because the other service answers too. */
  async #dropIfTaken(followed: Followed, url: string): Promise<void> {
    const { ns, retaining } = followed;
    const query = { ns, service: '*', serializable: true };
    const read = await this.#session.call((call) => this.#catalog.read(query, call)).catch(() => undefined);
    const others = read?.snapshot.at(new Set([socketAddress(url) ?? ''])).entries ?? [];
    const suspect = others.length > 0 && retaining.suspects.find((instance) => instance.url === url);
    if (suspect && others.some(({ value }) => !value.cluster && isSuccessor(value, suspect)))
      retaining.reportConnectionRefused(suspect);
    else dropAt(followed, this.#routing.listLaneInstances(ns), url);
  }

  #publish(followed: Followed): void {
    const { ns, service, retaining, published } = followed;
    const services = this.#followed.get(ns);
    if (services?.get(service) !== followed) return;
    const { suspects } = retaining;
    if (retaining.isIdle) {
      void retaining.close();
      services.delete(service);
      if (services.size === 0) this.#followed.delete(ns);
    }
    if (isSameList(suspects, published)) return;
    this.#count += suspects.length - published.length;
    followed.published = suspects;
    this.#onChange(ns, service);
  }

  /** Consul's clients notice a change only by a higher revision, so the result of a probe is published after a write. */
  async #announce(probed: Followed): Promise<void> {
    const { api, clock } = this.#session.context;
    const { retaining, published } = probed;
    if (retaining.isIdle || !isSameList(retaining.suspects, published)) this.#probed.add(probed);
    if (this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    while (this.#probed.size > 0 && !this.#closed.signal.aborted) {
      const due = [...this.#probed];
      this.#probed.clear();
      const put = { key: utf8(EXPIRED_KEY), value: EMPTY_BYTES };
      await this.#session.call((call) => api.put(put, call), RETRY_MS).catch(() => {});
      // A batch that is being applied counts on its services to stay.
      while (this.#reflector.isApplying) await this.#reflector.advanced;
      for (const followed of due) this.#publish(followed);
      await sleep(clock, ANNOUNCE_MS);
    }
    this.#isAnnouncing = false;
  }
}

/**
 * An instance in a lane must get no other calls, so it displaces the suspects at its address. `url` narrows these to the
 * suspects with that URL.
 */
function dropAt({ retaining }: Followed, inLanes: readonly KnownInstance[], url?: string): void {
  if (inLanes.length === 0) return;
  const taken = new Set(inLanes.flatMap((instance) => socketAddress(instance.url ?? '') ?? []));
  for (const suspect of [...retaining.suspects])
    if (suspect.url === (url ?? suspect.url) && taken.has(socketAddress(suspect.url ?? '') ?? ''))
      retaining.reportConnectionRefused(suspect);
}
