/**
 * Keeps the expired instances that still run, by the rule of the SDK's callers. It follows all namespaces with one watch, so
 * it also knows those of a service that this server has not been asked for yet.
 */
import { getScheduler } from '@muster/admission';
import {
  deferred,
  EMPTY_BYTES,
  type Steps,
  sleep,
  type Timer,
  utf8,
  utf8TextOrUndefined,
} from '@muster/base';
import {
  type Change,
  type Instance,
  isSuccessor,
  PROBE_INTERVAL_MS,
  type Probe,
  RetainingSource,
} from '@muster/calls/retaining';
import {
  formatEpoch,
  instanceOfKey,
  isServing,
  KvError,
  shownInstance,
  socketAddress,
} from '@muster/contract';
import type { Event, WatchBatch, WatchHandle, WatchResponse } from '@muster/kv';
import type { Sources } from '../cache/overlay.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { isSameList } from '../catalog/sorted-list.ts';
import type { Session } from '../election/session.ts';
import { parseRoutingKey } from '../routing/keys.ts';
import type { RoutingTable } from '../routing/routing-table.ts';
import { EXPIRED_KEY, REGISTRY_PREFIX, toSpan } from '../store/check-keys.ts';
import { decodeChange } from '../store/instances.ts';

/** A service that has suspects, or is about to. */
type Followed = {
  readonly ns: string;
  readonly service: string;
  readonly retaining: RetainingSource;
  /** Passes a change of the registered instances to `retaining`. */
  readonly emit: (change: Change) => void;
  /** What readers are given. */
  published: readonly Instance[];
};

type InstanceEvent = { readonly ns: string; readonly service: string; readonly event: Event };

const SUSPECTS_MAX = 100_000;
const RETRY_MS = 1000;
/** What probes find is published at most this often. */
const ANNOUNCE_MS = 50;
const NO_CHANGE: Change = { added: [], changed: [], removed: [] };

export class ExpiredInstances {
  readonly #session: Session;
  readonly #catalog: Catalog;
  readonly #routing: RoutingTable;
  readonly #probe: Probe;
  readonly #onChange: (ns: string, service: string) => void;
  /** By namespace and service. */
  readonly #followed = new Map<string, Map<string, Followed>>();
  /** The services whose probes have found something that is not published yet. */
  readonly #probed = new Set<Followed>();
  #count = 0;
  #isAnnouncing = false;
  #epoch = '';
  /** All changes up to this revision have been applied. It is 0 if some were missed. */
  #revision = 0;
  #watch: WatchHandle | undefined;
  #applying: Promise<void> | undefined;
  #advanced = deferred<void>();
  #end = (): void => {};
  #isClosed = false;

  constructor(
    session: Session,
    { catalog, routing }: Sources,
    probe: Probe,
    onChange: (ns: string, service: string) => void,
  ) {
    this.#session = session;
    this.#catalog = catalog;
    this.#routing = routing;
    this.#probe = probe;
    this.#onChange = onChange;
  }

  /** Lists the suspects of a service, or of each service for `*`. An array stays the same object while its content does. */
  list(ns: string, service: string): (readonly Instance[])[] {
    const services = this.#followed.get(ns);
    const followed = service === '*' ? [...(services?.values() ?? [])] : [services?.get(service)];
    return followed.flatMap((one) => (one?.published.length ? [one.published] : []));
  }

  /** Resolves when there may be news, unless the expiries up to `revision` are known or cannot be learned at present. */
  awaitRevision(revision: number): Promise<void> | undefined {
    const watch = this.#watch;
    if (!watch || this.#revision >= revision) return undefined;
    if (this.#applying) return this.#advanced.promise;
    if (watch.nextRevision > revision) return undefined;
    watch.requestProgress();
    return this.#advanced.promise;
  }

  /** Follows the store until `close`, and rejects if a read fails or the watch ends. It may then be called again. */
  async run(): Promise<void> {
    await this.#resume();
    const options = await this.#session.watchOptions();
    if (this.#isClosed) return;
    const ended = deferred<KvError | undefined>();
    this.#end = () => ended.resolve(undefined);
    const take = (response: WatchResponse): boolean => {
      const isReplaced = response.type !== 'canceled' && formatEpoch(response.header) !== this.#epoch;
      if (isReplaced || (response.type === 'canceled' && response.compactRevision > 0)) this.#revision = 0;
      if (isReplaced || response.type === 'canceled') {
        ended.resolve(new KvError('UNAVAILABLE', { detail: 'the watch ended' }));
        return false;
      }
      if (response.type === 'progress') this.#advance(response.header.revision ?? 0);
      if (response.type !== 'events') return true;
      this.#applying = this.#apply(response.batch).then(
        () => {
          this.#applying = undefined;
          this.#advance(response.batch.lastRevision);
          watch.resume();
        },
        (error) => ended.resolve(KvError.from(error)),
      );
      return false;
    };
    const request = { ...toSpan(REGISTRY_PREFIX), startRevision: this.#revision + 1, prevKv: true };
    const watch = (this.#watch = this.#session.context.api.watch(request, take, options));
    const failure = await ended.promise;
    watch.cancel();
    await this.#applying;
    this.#watch = this.#applying = undefined;
    this.#advance(0);
    if (failure) throw failure;
  }

  /** Ends the watch, so that `run` resolves and checks at its next call whether the store is still the same. */
  unwatch(): void {
    this.#end();
  }

  close(): void {
    this.#isClosed = true;
    this.#end();
    for (const one of this.#listFollowed()) void one.retaining.close();
    this.#followed.clear();
  }

  #listFollowed(): Followed[] {
    return [...this.#followed.values()].flatMap((services) => [...services.values()]);
  }

  #advance(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#advanced.resolve();
    this.#advanced = deferred();
  }

  /** After a compaction, a wipe or a restore, the services are read anew, and keep their suspects. */
  async #resume(): Promise<void> {
    const { api } = this.#session.context;
    const { header } = await this.#session.call((call) => api.range({ key: utf8(EXPIRED_KEY) }, call));
    const [epoch, revision] = [formatEpoch(header), header.revision ?? 0];
    if (epoch === this.#epoch && this.#revision > 0 && this.#revision <= revision) return;
    for (const old of this.#listFollowed()) {
      const one = await this.#open(old.ns, old.service);
      for (const suspect of old.retaining.suspects) one.retaining.retain(suspect);
      void old.retaining.close();
      one.published = old.published;
      this.#publish(one);
    }
    [this.#epoch, this.#revision] = [epoch, revision];
  }

  async #apply({ events }: WatchBatch): Promise<void> {
    const scheduler = getScheduler(this.#session.context.clock);
    const relevant = await scheduler.run(this.#select(events));
    const missing = relevant.filter(({ ns, service }) => !this.#followed.get(ns)?.has(service));
    const distinct = new Map(missing.map((one) => [`${one.ns}/${one.service}`, one]));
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
        for (const one of this.#followed.get(inLane.ns)?.values() ?? [])
          dropAt(one, [shownInstance(inLane, event.kv)]);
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
      const one = this.#followed.get(ns)?.get(service);
      const kv = event.type === 'put' ? event.kv : event.prevKv;
      const instance = kv && decodeChange(kv, ns);
      if (!one || !instance) continue;
      // A deregistration sets `draining` first.
      const hasExpired = instance.status === 'up' && instance.leaseId && this.#count < SUSPECTS_MAX;
      const removed = [{ instance, reason: hasExpired ? 'expired' : 'deregistered' } as const];
      one.emit(event.type === 'put' ? { ...NO_CHANGE, added: [instance] } : { ...NO_CHANGE, removed });
      touched.add(one);
      yield;
    }
    for (const one of touched) this.#publish(one);
    return undefined;
  }

  /** The list may be ahead of the watch, whose events then lead to the same state. */
  async #open(ns: string, service: string): Promise<Followed> {
    const { clock, prng } = this.#session.context;
    const { snapshot } = await this.#session.call((call) => this.#catalog.read({ ns, service }, call));
    if (this.#isClosed) throw new KvError('CANCELED');
    let emit = (_: Change): void => {};
    const source = {
      all: snapshot.states.flatMap(({ instances }) => instances.map(({ value }) => value)),
      on(_: 'change', listener: (change: Change) => void) {
        emit = listener;
        return () => {};
      },
      async close() {},
    };
    const probe: Probe = (url, done) => {
      let timer: Timer;
      const check = (): void => {
        void this.#dropIfTaken(one, url);
        timer = clock.schedule(PROBE_INTERVAL_MS, check);
      };
      check();
      const cancel = this.#probe(url, (result) => {
        clock.cancel(timer);
        done(result);
      });
      return () => {
        clock.cancel(timer);
        cancel();
      };
    };
    const retaining = new RetainingSource(source, { clock, prng, probe });
    const one: Followed = { ns, service, retaining, emit, published: [] };
    retaining.suspectsChanged.add(() => void this.#announce(one));
    this.#followed.set(ns, (this.#followed.get(ns) ?? new Map()).set(service, one));
    return one;
  }

  /** A probe cannot tell that another service has taken the address, because that one answers too. */
  async #dropIfTaken(followed: Followed, url: string): Promise<void> {
    const { ns, retaining } = followed;
    const query = { ns, service: '*', serializable: true };
    const read = await this.#session.call((call) => this.#catalog.read(query, call)).catch(() => undefined);
    const others = read?.snapshot.at(new Set([socketAddress(url) ?? ''])).entries ?? [];
    const suspect = others.length > 0 && retaining.suspects.find((one) => one.url === url);
    if (suspect && others.some(({ value }) => !value.cluster && isSuccessor(value, suspect)))
      retaining.reportConnectionRefused(suspect);
    else dropAt(followed, this.#routing.listLaneInstances(ns), url);
  }

  #publish(one: Followed): void {
    const { ns, service, retaining, published } = one;
    const services = this.#followed.get(ns);
    if (services?.get(service) !== one) return;
    const { suspects } = retaining;
    if (suspects.length === 0) {
      void retaining.close();
      services.delete(service);
      if (services.size === 0) this.#followed.delete(ns);
    }
    if (isSameList(suspects, published)) return;
    this.#count += suspects.length - published.length;
    one.published = suspects;
    this.#onChange(ns, service);
  }

  /** Consul's clients notice a change only by a higher revision, so the result of a probe is published after a write. */
  async #announce(probed: Followed): Promise<void> {
    const { api, clock } = this.#session.context;
    if (!isSameList(probed.retaining.suspects, probed.published)) this.#probed.add(probed);
    if (this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    while (this.#probed.size > 0 && !this.#isClosed) {
      const due = [...this.#probed];
      this.#probed.clear();
      const put = { key: utf8(EXPIRED_KEY), value: EMPTY_BYTES };
      await this.#session.call((call) => api.put(put, call), RETRY_MS).catch(() => {});
      // A batch that is being applied counts on its services to stay.
      while (this.#applying) await this.#advanced.promise;
      for (const one of due) this.#publish(one);
      await sleep(clock, ANNOUNCE_MS);
    }
    this.#isAnnouncing = false;
  }
}

/** An instance in a lane must get no other calls, so it displaces the suspects at its address, or only those with `url`. */
function dropAt({ retaining }: Followed, inLanes: readonly Instance[], url?: string): void {
  if (inLanes.length === 0) return;
  const taken = new Set(inLanes.flatMap((one) => socketAddress(one.url ?? '') ?? []));
  for (const suspect of [...retaining.suspects])
    if (suspect.url === (url ?? suspect.url) && taken.has(socketAddress(suspect.url ?? '') ?? ''))
      retaining.reportConnectionRefused(suspect);
}
