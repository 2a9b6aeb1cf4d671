/** Finds the records of the service that a name stands for. */
import { type ClientId, schedulerOf } from '@muster/admission';
import { KvError } from '@muster/contract';
import {
  type Credentials,
  isRefusal,
  type KnownService,
  type ServiceQuery,
  type Snapshot,
} from '@muster/registry';
import { NAMES_MAX_AGE_MS, otherSpellings } from '../shared/any-case.ts';
import type { AdapterContext } from '../shared/context.ts';
import { parentsOf, type ServiceName } from './names.ts';
import { recordsOf, type ServiceRecords } from './records.ts';

/** A name without a service is a `parent` if there are services below it. */
export type Found = ServiceRecords | 'parent' | 'absent';

type Match = { readonly query: ServiceQuery; readonly snapshot: Snapshot };
/** Yields what it needs to know, so that one search serves those who can wait and those who cannot. */
type Search = Generator<ServiceQuery, Match | 'parent' | 'absent', KnownService | KvError>;

/** The records by their tags. `size` counts the records, and one more for each entry. */
type Kept = { readonly byTags: Map<string, ServiceRecords>; size: number };

/** At most this many records are kept for each instance of a snapshot, whatever tags are asked for. */
const KEPT_PER_INSTANCE = 16;

const hasInstances = (state: KnownService | KvError): state is KnownService =>
  !(state instanceof KvError) && state.snapshot.services.entries.length > 0;

const maxAgeOf = ({ service }: ServiceQuery) => (service === '*' ? NAMES_MAX_AGE_MS : undefined);

export class Lookup {
  readonly #context: Pick<AdapterContext, 'services' | 'clock'>;
  readonly #credentials: Credentials | undefined;
  readonly #kept = new WeakMap<Snapshot, Kept>();
  /** What is being encoded, by namespace, service and tags. */
  readonly #encoding = new Map<string, Promise<ServiceRecords>>();
  /** For a snapshot of a namespace, the names that lie above its services. */
  readonly #parents = new WeakMap<Snapshot, Set<string>>();

  constructor(context: Pick<AdapterContext, 'services' | 'clock'>, credentials: Credentials | undefined) {
    this.#context = context;
    this.#credentials = credentials;
  }

  /** Returns `undefined` unless the result is at hand. With `maxAgeMs`, a result that is being replaced will do. */
  peek(name: ServiceName, maxAgeMs?: number): Found | undefined {
    const search = this.#search(name);
    let step = search.next();
    while (!step.done) {
      const known = this.#context.services.peek(step.value, maxAgeMs ?? maxAgeOf(step.value));
      if (known === undefined) return undefined;
      step = search.next(known);
    }
    return typeof step.value === 'string' ? step.value : this.#keptFor(step.value.snapshot, name);
  }

  /** Rejects with a `KvError` if the credentials are refused or if it cannot tell. */
  async find(name: ServiceName, client: ClientId): Promise<Found> {
    const { services } = this.#context;
    const search = this.#search(name);
    let step = search.next();
    while (!step.done) {
      const read = Promise.resolve(services.read(step.value, maxAgeOf(step.value)));
      step = search.next(await read.catch((error) => KvError.from(error)));
    }
    if (typeof step.value === 'string') return step.value;
    let { query, snapshot } = step.value;
    const key = `${query.ns}/${query.service}/${name.tagsKey}`;
    // A large service may change faster than it is encoded. All who wait meanwhile then share the next result.
    if (this.#encoding.has(key)) {
      await this.#encoding.get(key);
      snapshot = services.peek(query, NAMES_MAX_AGE_MS)?.snapshot ?? snapshot;
    }
    return (
      this.#keptFor(snapshot, name) ?? this.#encoding.get(key) ?? this.#encode(key, snapshot, name, client)
    );
  }

  /** Prefers names in lowercase. Throws if nothing is found and an error may be the reason. */
  *#search(name: ServiceName): Search {
    const credentials = this.#credentials;
    const errors: KvError[] = [];
    let isRead = false;
    for (const ns of name.namespaces) {
      const names = name.services.map((one) => one.toLowerCase());
      let all: KnownService | KvError | undefined;
      for (let i = 0; i < names.length; i++) {
        const query = { ns, service: names[i] as string, credentials };
        const state = yield query;
        if (hasInstances(state)) return { query, snapshot: state.snapshot };
        if (state instanceof KvError && !isRefusal(state)) throw state;
        if (state instanceof KvError) errors.push(state);
        else isRead = true;
        if (all !== undefined || i < names.length - 1) continue;
        all = yield { ns, service: '*', credentials };
        const others = all instanceof KvError ? undefined : otherSpellings(all.snapshot);
        const more = others ? names.flatMap((one) => others.get(one) ?? []) : name.services;
        names.push(...more.filter((one) => !names.includes(one)));
      }
      if (all === undefined || !hasInstances(all)) continue;
      const parents = this.#parentsIn(all.snapshot);
      return names.some((one) => parents.has(one)) ? 'parent' : 'absent';
    }
    if (!isRead) throw errors[0];
    return 'absent';
  }

  #parentsIn(snapshot: Snapshot): Set<string> {
    let parents = this.#parents.get(snapshot);
    if (parents === undefined) {
      parents = new Set(snapshot.services.entries.flatMap(({ value }) => parentsOf(value.name)));
      this.#parents.set(snapshot, parents);
    }
    return parents;
  }

  #keptFor(snapshot: Snapshot, name: ServiceName): ServiceRecords | undefined {
    return this.#kept.get(snapshot)?.byTags.get(name.tagsKey);
  }

  #encode(key: string, snapshot: Snapshot, name: ServiceName, client: ClientId) {
    const refusal = () => new KvError('TOO_MANY_REQUESTS');
    const records = schedulerOf(this.#context.clock).run(recordsOf(snapshot, name.tags), client, refusal);
    if (!(records instanceof Promise)) return this.#keep(snapshot, name, records);
    const kept = records
      .then((done) => this.#keep(snapshot, name, done))
      .finally(() => this.#encoding.delete(key));
    this.#encoding.set(key, kept);
    return kept;
  }

  #keep(snapshot: Snapshot, name: ServiceName, records: ServiceRecords): ServiceRecords {
    const size = 1 + records.a.count + records.aaaa.count + records.cname.count + records.srv.count;
    const room = KEPT_PER_INSTANCE * (snapshot.services.entries[0]?.value.instances ?? 0);
    let kept = this.#kept.get(snapshot);
    if (kept === undefined || kept.size + size > room)
      this.#kept.set(snapshot, (kept = { byTags: new Map(), size: 0 }));
    kept.byTags.set(name.tagsKey, records);
    kept.size += size;
    return records;
  }
}
