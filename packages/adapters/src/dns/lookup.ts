/** Finds the records of the service that a name stands for. */

import { type ClientId, getScheduler } from '@muster/admission';
import { isRefusal, KvError } from '@muster/contract';
import type { Credentials, KnownService, ServiceQuery, Snapshot } from '@muster/registry';
import { groupSpellings, NAMES_MAX_AGE_MS } from '../shared/any-case.ts';
import type { AdapterContext } from '../shared/context.ts';
import { addUnderscored, hyphenate, listParents, type ServiceName } from './names.ts';
import { buildRecords, type ServiceRecords } from './records.ts';

/** A name without serving instances is a `parent` if there are services below it. */
type Absence = 'parent' | 'absent';
export type Resolution = ServiceRecords | Absence;

type Match = { readonly query: ServiceQuery; readonly snapshot: Snapshot };
/** Yields what it needs to know, so that one search serves those who can wait and those who cannot. */
type Search<T> = Generator<ServiceQuery, T, KnownService | KvError>;

/** The records by their tags and cluster. `size` counts the records, and one more for each entry. */
type RecordCache = { readonly byFilter: Map<string, ServiceRecords>; size: number };

/** At most this many records are kept for each instance of a snapshot, whatever tags are asked for. */
const KEPT_PER_INSTANCE = 16;

const hasInstances = (state: KnownService | KvError): state is KnownService =>
  !(state instanceof KvError) && state.snapshot.services.entries.length > 0;

const isDoubt = (state: KnownService | KvError): state is KvError =>
  state instanceof KvError && !isRefusal(state);

/** An underscore in a query stands only for itself. */
const isSpelled = (asked: string) => (service: string) =>
  asked === service.toLowerCase() || asked === hyphenate(service);

const getMaxAge = ({ service }: ServiceQuery) => (service === '*' ? NAMES_MAX_AGE_MS : undefined);

export class Lookup {
  readonly #context: Pick<AdapterContext, 'registry' | 'clock'>;
  readonly #credentials: Credentials | undefined;
  readonly #kept = new WeakMap<Snapshot, RecordCache>();
  /** What is being encoded, by namespace, service, tags and cluster. */
  readonly #encoding = new Map<string, Promise<ServiceRecords>>();
  /** For a snapshot of a namespace, the names that lie above its services. */
  readonly #parents = new WeakMap<Snapshot, Set<string>>();

  constructor(context: Pick<AdapterContext, 'registry' | 'clock'>, credentials: Credentials | undefined) {
    this.#context = context;
    this.#credentials = credentials;
  }

  /** Returns `undefined` unless the result is at hand. With `maxAgeMs`, a result that is being replaced will do. */
  peek(name: ServiceName, maxAgeMs?: number): Resolution | undefined {
    const match = this.#runAtOnce(this.#search(name), maxAgeMs);
    if (typeof match !== 'object') return match;
    const records = this.#findKept(match.snapshot, name);
    return records?.exists === false ? this.#runAtOnce(this.#explainAbsence(name), maxAgeMs) : records;
  }

  /** Rejects with a `KvError` if the credentials are refused or if it cannot tell. */
  async find(name: ServiceName, client: ClientId): Promise<Resolution> {
    const match = await this.#runWaiting(this.#search(name));
    if (typeof match === 'string') return match;
    const records = await this.#getRecords(match, name, client);
    return records.exists ? records : this.#runWaiting(this.#explainAbsence(name));
  }

  #runAtOnce<T>(search: Search<T>, maxAgeMs: number | undefined): T | undefined {
    let step = search.next();
    while (!step.done) {
      const known = this.#context.registry.cache.peek(step.value, maxAgeMs ?? getMaxAge(step.value));
      if (known === undefined) return undefined;
      step = search.next(known);
    }
    return step.value;
  }

  async #runWaiting<T>(search: Search<T>): Promise<T> {
    let step = search.next();
    while (!step.done) {
      const read = Promise.resolve(this.#context.registry.cache.read(step.value, getMaxAge(step.value)));
      step = search.next(await read.catch((error) => KvError.from(error)));
    }
    return step.value;
  }

  async #getRecords(
    { query, snapshot }: Match,
    name: ServiceName,
    client: ClientId,
  ): Promise<ServiceRecords> {
    const key = `${query.ns}/${query.service}/${name.filterKey}`;
    // A large service may change faster than it is encoded. All who wait meanwhile then share the next result.
    if (this.#encoding.has(key)) {
      await this.#encoding.get(key);
      snapshot = this.#context.registry.cache.peek(query, Number.POSITIVE_INFINITY)?.snapshot ?? snapshot;
    }
    const scheduler = getScheduler(this.#context.clock);
    if (scheduler.shouldYield) await scheduler.yield(client);
    return (
      this.#findKept(snapshot, name) ?? this.#encoding.get(key) ?? this.#encode(key, snapshot, name, client)
    );
  }

  /** Finds the first spelling that has instances. Throws if it cannot tell, or if every spelling is refused. */
  *#search(name: ServiceName): Search<Match | Absence> {
    const credentials = this.#credentials;
    const states: (KnownService | KvError)[] = [];
    for (const ns of name.namespaces) {
      const names = name.services.map((service) => service.toLowerCase());
      let all: KnownService | KvError | undefined;
      for (let i = 0; i < names.length; i++) {
        const query = { ns, service: names[i] as string, credentials, mayLag: true };
        const state = yield query;
        if (hasInstances(state)) {
          this.#context.registry.observers.noteLookup({ ns, name: query.service, credentials });
          return { query, snapshot: state.snapshot };
        }
        // A member without a leader cannot confirm that a service is empty, but may know another spelling.
        if (isDoubt(state) && state.code !== 'NO_LEADER') throw state;
        states.push(state);
        if (i !== name.services.length - 1) continue;
        // Listing a namespace is costly, so it comes only after the names in lowercase.
        all = yield { ns, service: '*', credentials };
        const others = all instanceof KvError ? undefined : groupSpellings(all.snapshot, hyphenate);
        const more = others
          ? names.flatMap((service) => others.get(hyphenate(service))?.filter(isSpelled(service)) ?? [])
          : addUnderscored([...name.services, ...names]);
        names.push(...more.filter((service) => !names.includes(service)));
      }
      const doubt = states.find(isDoubt);
      if (doubt !== undefined) throw doubt;
      if (all !== undefined && hasInstances(all)) return yield* this.#explainAbsence(name);
    }
    if (states.every((state) => state instanceof KvError)) throw states[0];
    return 'absent';
  }

  *#explainAbsence({ namespaces, services }: ServiceName): Search<Absence> {
    for (const ns of namespaces) {
      const all = yield { ns, service: '*', credentials: this.#credentials };
      if (!hasInstances(all)) continue;
      const parents = this.#collectParents(all.snapshot);
      return services.some((service) => parents.has(hyphenate(service))) ? 'parent' : 'absent';
    }
    return 'absent';
  }

  #collectParents(snapshot: Snapshot): Set<string> {
    let parents = this.#parents.get(snapshot);
    if (parents === undefined) {
      parents = new Set(snapshot.services.entries.flatMap(({ value }) => listParents(value.name)));
      this.#parents.set(snapshot, parents);
    }
    return parents;
  }

  #findKept(snapshot: Snapshot, name: ServiceName): ServiceRecords | undefined {
    return this.#kept.get(snapshot)?.byFilter.get(name.filterKey);
  }

  #encode(key: string, snapshot: Snapshot, name: ServiceName, client: ClientId) {
    const refusal = () => new KvError('TOO_MANY_REQUESTS');
    const records = getScheduler(this.#context.clock).run(buildRecords(snapshot, name), client, refusal);
    if (!(records instanceof Promise)) return this.#keep(snapshot, name, records);
    const kept = records
      .then((done) => this.#keep(snapshot, name, done))
      .finally(() => this.#encoding.delete(key));
    this.#encoding.set(key, kept);
    return kept;
  }

  #keep(snapshot: Snapshot, name: ServiceName, records: ServiceRecords): ServiceRecords {
    const size = 1 + records.a.count + records.aaaa.count + records.cname.count + records.srv.count;
    const room = KEPT_PER_INSTANCE * (snapshot.states[0]?.instances.length ?? 0);
    let kept = this.#kept.get(snapshot);
    if (kept === undefined || kept.size + size > room) {
      kept = { byFilter: new Map(), size: 0 };
      this.#kept.set(snapshot, kept);
    }
    kept.byFilter.set(name.filterKey, records);
    kept.size += size;
    return records;
  }
}
