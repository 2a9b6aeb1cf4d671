/** Readers get snapshots from the catalog. A snapshot never changes, so it keeps the answers that were computed from it. */
import type { Steps } from '@muster/base';
import type {
  Instance,
  InstanceFilter,
  InstanceOverride,
  OverrideList,
  Rules,
  ServiceSummary,
} from '@muster/contract';
import {
  type CompiledRoute,
  compileSearch,
  computeShares,
  computeSlowStart,
  instanceMatcher,
  isServing,
} from '@muster/services';
import { isSameOverride } from '../store/instances.ts';
import type { AddressIndex } from './address-index.ts';
import { type CatalogEntry, CatalogListing } from './listing.ts';
import { lowerBound } from './sorted-list.ts';

export type KeptOverride = { readonly id: string; readonly override: InstanceOverride };

/** One service at one revision. Its instances and overrides are in the order of their ids. */
export type ServiceState = {
  readonly summary: CatalogEntry<ServiceSummary>;
  readonly instances: readonly CatalogEntry<Instance>[];
  readonly overrides: readonly CatalogEntry<KeptOverride>[];
  /** How many of the local instances are up and not critical. */
  readonly healthy: number;
  /** How many of the instances have a check that the registry runs. */
  readonly checked: number;
  /** Whether the service was taken out of service on purpose: its last serving instance began to drain, and all remaining instances drain too. */
  readonly isDrained: boolean;
  /** The sum of the instances' `bytes`. */
  readonly bytes: number;
  /** The traffic rules. Only the cache's snapshots have rules. */
  readonly routes?: readonly CompiledRoute[];
  readonly affinity?: Rules['affinity'];
};

/** The instances that get calls. `upTo` has the running sum of their weights under `route`. Slow start raises a weight at `untilMs`. */
type Choices = {
  readonly entries: readonly CatalogEntry<Instance>[];
  upTo: readonly number[];
  untilMs: number;
  route?: CompiledRoute | undefined;
};

/** A pick follows slow start with at most this delay. */
const REWEIGH_MS = 100;
const AT_ADDRESS_MAX = 16;
const SEARCH_RESULTS_MAX = 1000;
/** One step of a query looks at this many bytes of instances. */
const STEP_BYTES = 128 * 1024;
/** The kept answers may take this many times the size of the instances, which the catalog's limit allows for. */
export const ANSWERS_FACTOR = 2;
/** The memory of an answer without its entries, and of one reference to an entry. */
const ANSWER_BYTES = 128;
const REFERENCE_BYTES = 16;

/** The state of the services of a pattern. The methods that return `Steps` yield the bytes that they add to their memory. */
export class Snapshot {
  /** The services in the order of their names. A state stays the same object while its service is unchanged. It may have no instances. */
  readonly states: readonly ServiceState[];
  /** The services that were removed last, each with whether it was drained. The list is empty except in the snapshot of a namespace. */
  readonly gone: readonly (readonly [string, boolean])[];
  /** The addresses of the instances' host names. Only the cache's snapshot of a single service has this map. */
  readonly hosts?: ReadonlyMap<string, readonly string[]>;
  readonly #addresses: AddressIndex | undefined;
  #summaries: CatalogListing<ServiceSummary> | undefined;
  readonly #answers = new Map<string, CatalogListing<Instance> | Choices>();
  #answerBytes = 0;

  constructor(services: readonly ServiceState[], addresses?: AddressIndex, gone: Snapshot['gone'] = []) {
    this.gone = gone;
    this.#addresses = addresses;
    this.states = services;
  }

  /** The summaries of the services that have instances, in the order of their names. */
  get services(): CatalogListing<ServiceSummary> {
    return (this.#summaries ??= new CatalogListing(
      this.states.filter(({ instances }) => instances.length > 0).map(({ summary }) => summary),
    ));
  }

  /** Lists the first `limit` instances that pass the filter, ordered by service and id. */
  instances(filter: InstanceFilter, limit = Number.POSITIVE_INFINITY): Steps<CatalogListing<Instance>> {
    return this.#list(`${limit} ${JSON.stringify(filter)}`, () => instanceMatcher(filter), limit);
  }

  /** Lists the first instances that have all words of the search, and then those among `inLanes`, which no snapshot holds. */
  *search(search: string, inLanes: readonly Instance[]): Steps<CatalogListing<Instance>> {
    const matches = compileSearch(search);
    const own = yield* this.#list(`search ${search}`, () => matches, SEARCH_RESULTS_MAX);
    const others = own.more ? [] : inLanes.filter(matches);
    if (others.length === 0) return own;

    const room = SEARCH_RESULTS_MAX - own.entries.length;
    const entries = others.slice(0, room).map((value) => {
      const { modRevision } = value;
      return { value, bytes: JSON.stringify(value).length, checksum: 0, modRevision };
    });
    return new CatalogListing([...own.entries, ...entries], others.length > room);
  }

  *#list(
    query: string,
    compile: () => (instance: Instance) => boolean,
    limit: number,
  ): Steps<CatalogListing<Instance>> {
    if (this.#answers.has(query)) return this.#answers.get(query) as CatalogListing<Instance>;
    const found = yield* this.#select(compile(), limit + 1);
    const listing = new CatalogListing(found.slice(0, limit), found.length > limit);
    return this.#keep(query, listing, listing.bytes);
  }

  /**
   * Lists some of the instances at each address that `socketAddress` has returned. Only the snapshot of a namespace finds instances.
   * Unlike the other answers, this answer includes changes that came after the snapshot.
   */
  at(addresses: ReadonlySet<string>): CatalogListing<Instance> {
    return new CatalogListing(
      [...addresses].flatMap((address) => this.#addresses?.at(address, AT_ADDRESS_MAX) ?? []),
    );
  }

  /** Chooses by weight among the serving instances that pass the filter. `draw` is uniform in [0, 1), and `wallMs` is the time since 1970. */
  *pick(
    filter: InstanceFilter,
    draw: number,
    wallMs: number,
    route?: CompiledRoute,
  ): Steps<CatalogEntry<Instance> | undefined> {
    const query = `pick ${JSON.stringify(filter)}`;
    let choices = this.#answers.get(query) as Choices | undefined;
    if (choices === undefined) {
      const matches = instanceMatcher(filter);
      const entries = yield* this.#select((instance) => isServing(instance) && matches(instance));
      const unweighed = { entries, upTo: [], untilMs: Number.NEGATIVE_INFINITY };
      choices = this.#keep(query, unweighed, entries.length * REFERENCE_BYTES);
    }
    if (wallMs >= choices.untilMs || route !== choices.route) weigh(choices, wallMs, route);
    const drawn = draw * (choices.upTo.at(-1) ?? 0);
    return choices.entries[lowerBound(choices.upTo, (sum) => sum <= drawn)];
  }

  /** Lists the operators' overrides, including the overrides of instances that are not registered. */
  *overrides(): Steps<CatalogListing<OverrideList['overrides'][number]>> {
    const found = [];
    for (const { summary, instances, overrides } of this.states) {
      for (const entry of overrides) {
        const { value, modRevision } = entry;
        const instance =
          instances[lowerBound(instances, (candidate) => candidate.value.id < value.id)]?.value;
        const registered = instance?.id === value.id;
        const applied = registered && isSameOverride(value.override, instance.override);
        const service = summary.value.name;
        found.push({ ...entry, value: { service, ...value, registered, applied, modRevision } });
        yield ANSWER_BYTES;
      }
    }
    return new CatalogListing(found);
  }

  *#select(
    passes: (instance: Instance) => boolean,
    limit = Number.POSITIVE_INFINITY,
  ): Steps<CatalogEntry<Instance>[]> {
    const found: CatalogEntry<Instance>[] = [];
    let lookedBytes = 0;
    let reported = 0;
    for (const { instances } of this.states) {
      for (const entry of instances) {
        if (passes(entry.value) && found.push(entry) === limit) return found;
        lookedBytes += entry.bytes;
        if (lookedBytes < STEP_BYTES) continue;
        yield (found.length - reported) * REFERENCE_BYTES;
        lookedBytes = 0;
        reported = found.length;
      }
    }
    return found;
  }

  /** Keeps an answer if there is room. Returns the answer to use, which is another reader's answer if that reader finished first. */
  #keep<T extends CatalogListing<Instance> | Choices>(query: string, answer: T, entryBytes: number): T {
    if (this.#answers.has(query)) return this.#answers.get(query) as T;
    const bytes = ANSWER_BYTES + query.length + entryBytes;
    const room = ANSWERS_FACTOR * this.states.reduce((sum, service) => sum + service.bytes, 0);
    if (bytes > room) return answer;
    if (this.#answerBytes + bytes > room) {
      this.#answers.clear();
      this.#answerBytes = 0;
    }
    this.#answers.set(query, answer);
    this.#answerBytes += bytes;
    return answer;
  }
}

/** Adds up the weights as slow start and the route leave them at this time. Remote instances are a fallback. */
function weigh(choices: Choices, wallMs: number, route: CompiledRoute | undefined): void {
  let sum = 0;
  let validMs = Number.POSITIVE_INFINITY;
  const computeWeight = (instance: Instance) => {
    const { part, risesInMs } = computeSlowStart(instance, wallMs);
    validMs = Math.min(validMs, risesInMs);
    return instance.weight * part;
  };
  const shares =
    route &&
    computeShares(
      route,
      choices.entries.map(({ value }) => value),
      computeWeight,
    );
  const hasLocal = choices.entries.some(({ value }) => !value.cluster);
  choices.upTo = choices.entries.map(({ value }) => {
    if (shares) sum += shares.get(value) ?? 0;
    else if (!hasLocal || !value.cluster) sum += computeWeight(value);
    return sum;
  });
  choices.route = route;
  choices.untilMs = wallMs + Math.max(validMs, REWEIGH_MS);
}
