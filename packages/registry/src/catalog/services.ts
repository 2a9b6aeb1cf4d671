/** The parsed content of a namespace's keys. */

import { assert, binaryString, crc32c, setRecent, utf8 } from '@muster/base';
import {
  INSTANCE_HEALTHS,
  INSTANCE_STATUSES,
  type Instance,
  isPrefixPattern,
  isServiceName,
  parsePrefix,
} from '@muster/contract';
import type { Event, KeyValue } from '@muster/kv';
import {
  decodeInstance,
  decodeOverride,
  isRunning,
  isServing,
  parseInstanceKey,
  parseOverrideKey,
  servicesPrefix,
} from '@muster/services';
import { decodeChange } from '../store/instances.ts';
import { AddressIndex, INDEX_BYTES } from './address-index.ts';
import type { CatalogEntry } from './listing.ts';
import { PrefixSnapshots } from './prefix-snapshots.ts';
import { ANSWERS_FACTOR, type KeptOverride, type ServiceState, Snapshot } from './snapshot.ts';
import { SortedList } from './sorted-list.ts';

/** The JSON of an instance has about this much besides its stored key and value. A summary has no more in all. */
const ADDED_BYTES = 192;
/** The memory of a tag or of a member of the metadata, without its text. */
const PART_BYTES = 64;
/** The memory of a service and its snapshot, without any entries. */
const SERVICE_BYTES = 2048;
/** A service's summary names this many versions. */
const VERSIONS_MAX = 8;
const NAME_BYTES_MAX = 128;
const GONE_MAX = 1000;
/** The kept snapshots of prefixes may together cover the namespace this many times. */
const OVERLAP_MAX = 2;
const SLASH = 0x2f;

const NOTHING = new Snapshot([]);

/** The services of one namespace. A pattern costs in proportion to the services that it matches. */
export class NamespaceServices {
  /** An estimate of the memory that is used once all answers have been asked for. */
  bytes = 0;
  readonly #ns: string;
  readonly #prefixBytes: number;
  readonly #services = new SortedList<Service>(({ name }) => name);
  readonly #addresses = new AddressIndex();
  readonly #gone = new Map<string, boolean>();
  readonly #snapshots = new PrefixSnapshots();
  #changedAt = 0;

  constructor(ns: string) {
    this.#ns = ns;
    this.#prefixBytes = utf8(servicesPrefix(ns)).length;
  }

  snapshot(pattern: string): Snapshot {
    const prefix = parsePrefix(pattern);
    if (prefix === undefined) return this.#services.get(pattern)?.snapshot ?? NOTHING;
    return this.#snapshots.get(prefix) ?? this.#takeSnapshot(prefix);
  }

  /** Counts as the store does, so also the keys that are neither instances nor overrides. */
  keys(pattern: string): number {
    const prefix = parsePrefix(pattern);
    if (prefix === undefined) return this.#services.get(pattern)?.keys ?? 0;
    return this.#services.listByPrefix(prefix).reduce((sum, { keys }) => sum + keys, 0);
  }

  /** No event for the pattern's services has had a later revision. */
  changedAt(pattern: string): number {
    return (isPrefixPattern(pattern) ? undefined : this.#services.get(pattern)?.changedAt) ?? this.#changedAt;
  }

  /** The name of the service that takes the most memory. */
  get largest(): string | undefined {
    const [first] = this.#services.items;
    return first && this.#services.items.reduce((a, b) => (b.bytes > a.bytes ? b : a)).name;
  }

  /** Adds a key of the initial list. */
  add(kv: KeyValue): void {
    this.#change(kv, 1, decodeInstance(kv, this.#ns));
  }

  apply({ type, kv }: Event): void {
    if (type === 'delete') this.#change(kv, -1, undefined);
    else this.#change(kv, kv.version === 1 ? 1 : 0, decodeChange(kv, this.#ns));
  }

  #takeSnapshot(prefix: string): Snapshot {
    const services = this.#services.listByPrefix(prefix);
    const states = services.map(({ state }) => state);
    // The addresses and the removed services are those of the whole namespace.
    const snapshot = prefix ? new Snapshot(states) : new Snapshot(states, this.#addresses, [...this.#gone]);
    const bytes = services.reduce((sum, service) => sum + service.bytes, SERVICE_BYTES);
    this.#snapshots.add(prefix, { snapshot, bytes }, OVERLAP_MAX * (this.bytes + SERVICE_BYTES));
    return snapshot;
  }

  #change(kv: KeyValue, addedKeys: number, instance: Instance | undefined): void {
    this.#changedAt = Math.max(this.#changedAt, kv.modRevision);
    const service = this.#findService(kv.key);
    this.#snapshots.invalidate(service.name);
    this.bytes -= service.bytes;
    service.touch(kv.modRevision, addedKeys);
    const id = (instance ?? parseInstanceKey(kv.key, this.#ns))?.id;
    if (id !== undefined) {
      const entry = instance && toEntry(instance, kv);
      const former = service.setInstance(id, entry);
      if (former) this.#addresses.delete(former);
      if (entry) this.#addresses.add(entry);
    } else {
      const id = parseOverrideKey(kv.key, this.#ns)?.id;
      if (id !== undefined)
        service.setOverride(
          id,
          addedKeys < 0 ? undefined : toEntry({ id, override: decodeOverride(kv.value) }, kv),
        );
    }
    if (service.keys > 0) this.bytes += service.bytes;
    else this.#remove(service);
  }

  #remove({ name, state }: Service): void {
    this.#services.set(name, undefined);
    if (isServiceName(name)) setRecent(this.#gone, name, state.isDrained, GONE_MAX);
  }

  /** A key that belongs to no service still counts for its prefixes. It gets a name with a slash, which nobody can ask for. */
  #findService(key: Uint8Array): Service {
    const start = key.subarray(this.#prefixBytes, this.#prefixBytes + NAME_BYTES_MAX + 1);
    const end = start.indexOf(SLASH);
    const name = end < 0 ? `${binaryString(start)}/` : binaryString(start.subarray(0, end));
    let service = this.#services.get(name);
    if (service === undefined) {
      service = new Service(name);
      this.#services.set(name, service);
      this.#gone.delete(name);
      this.bytes += service.bytes;
    }
    return service;
  }
}

function toEntry<T>(value: T, { key, value: stored, modRevision }: KeyValue): CatalogEntry<T> {
  // The value counts too, because an etcd that was wiped uses its revisions again.
  const checksum = crc32c(stored, crc32c(key, modRevision >>> 0)) | 0;
  return { value, bytes: ADDED_BYTES + key.length + stored.length, checksum, modRevision };
}

function estimateMemory(
  entry: CatalogEntry<Pick<Partial<Instance>, 'tags' | 'metadata' | 'override'>> | undefined,
): number {
  if (entry === undefined) return 0;
  const { tags = [], metadata = {}, override } = entry.value;
  const parts = tags.length + Object.keys(metadata).length + (override?.tags?.length ?? 0);
  return (1 + ANSWERS_FACTOR) * entry.bytes + parts * PART_BYTES;
}

const isDraining = (instance: Instance | undefined): boolean =>
  instance?.status === 'draining' || instance?.status === 'maintenance';

/** Whether a change takes an instance out of service on purpose, or `undefined` if it says nothing about that. */
function isPlanned(before: Instance | undefined, after: Instance | undefined): boolean | undefined {
  if (after === undefined) return before === undefined || isDraining(before) ? undefined : false;
  if (!isDraining(after)) return undefined;
  if (after.override?.status !== before?.override?.status) return true;
  // An owner also drains an instance that has failed, before it deregisters it.
  return isDraining(before) ? undefined : before?.status !== 'down' && after.health !== 'critical';
}

class Service {
  readonly name: string;
  keys = 0;
  changedAt = 0;
  bytes = SERVICE_BYTES;
  readonly #instances = new SortedList<CatalogEntry<Instance>>(({ value }) => value.id);
  readonly #overrides = new SortedList<CatalogEntry<KeptOverride>>(({ value }) => value.id);
  /** Counts the instances by status and by health, whose words all differ. */
  readonly #counts: Record<string, number> = {};
  readonly #versions = new Map<string, number>();
  /** Remote instances count only here, so that they hide no local outage. */
  readonly #remote = { instances: 0, serving: 0 };
  #healthy = 0;
  #serving = 0;
  #running = 0;
  #checked = 0;
  /** Whether the last instance that went out of service did so on purpose. */
  #wasPlanned = false;
  #instanceBytes = 0;
  #checksum = 0;
  #state: ServiceState | undefined;
  #snapshot: Snapshot | undefined;

  constructor(name: string) {
    this.name = name;
  }

  get snapshot(): Snapshot {
    return (this.#snapshot ??= new Snapshot([this.state]));
  }

  get state(): ServiceState {
    if (this.#state) return this.#state;
    const instances = this.#instances.items.slice();
    assert(
      Math.max(this.#serving, this.#healthy) <= instances.length,
      'more instances are counted than kept',
    );
    const versions = [...this.#versions]
      .sort(([a, ofA], [b, ofB]) => ofB - ofA || (a < b ? -1 : 1))
      .slice(0, VERSIONS_MAX);
    const value = {
      name: this.name,
      instances: instances.length - this.#remote.instances,
      serving: this.#serving,
      ...(this.#running > 0 && { running: this.#running }),
      ...(this.#checked > 0 && { checked: this.#checked }),
      status: this.#pickCounts([...INSTANCE_STATUSES, 'malformed']),
      health: this.#pickCounts(INSTANCE_HEALTHS),
      ...(versions.length > 0 && { versions: Object.fromEntries(versions) }),
      ...(this.#remote.instances > 0 && { remote: { ...this.#remote } }),
    };
    const modRevision = instances.reduce((newest, entry) => Math.max(newest, entry.modRevision), 0);
    const bytes = ADDED_BYTES + versions.join().length;
    const summary = { value, bytes, checksum: this.#checksum, modRevision };
    const overrides = this.#overrides.items.slice();
    const { draining = 0, maintenance = 0 } = this.#counts;
    this.#state = {
      summary,
      instances,
      overrides,
      healthy: this.#healthy,
      checked: this.#checked,
      isDrained: this.#wasPlanned && draining + maintenance === value.instances,
      bytes: this.#instanceBytes,
    };
    return this.#state;
  }

  touch(revision: number, addedKeys: number): void {
    this.keys += addedKeys;
    this.changedAt = Math.max(this.changedAt, revision);
    this.#state = this.#snapshot = undefined;
  }

  /** Returns the entry that this replaces. */
  setInstance(id: string, entry: CatalogEntry<Instance> | undefined): CatalogEntry<Instance> | undefined {
    const former = this.#instances.set(id, entry);
    if (former) this.#count(former, -1);
    if (entry) this.#count(entry, 1);
    if (!(entry ?? former)?.value.cluster)
      this.#wasPlanned = isPlanned(former?.value, entry?.value) ?? this.#wasPlanned;
    return former;
  }

  setOverride(id: string, entry: CatalogEntry<KeptOverride> | undefined): void {
    this.bytes += estimateMemory(entry) - estimateMemory(this.#overrides.set(id, entry));
  }

  #count(entry: CatalogEntry<Instance>, sign: 1 | -1): void {
    this.#checksum = (this.#checksum + sign * entry.checksum) | 0;
    this.#instanceBytes += sign * entry.bytes;
    this.bytes += sign * (estimateMemory(entry) + INDEX_BYTES);
    const { status, health, malformed, version, cluster } = entry.value;
    if (cluster) {
      this.#remote.instances += sign;
      if (isServing(entry.value)) this.#remote.serving += sign;
      return;
    }
    if (version) {
      const count = (this.#versions.get(version) ?? 0) + sign;
      if (count > 0) this.#versions.set(version, count);
      else this.#versions.delete(version);
    }
    for (const word of [malformed ? 'malformed' : status, health])
      this.#counts[word] = (this.#counts[word] ?? 0) + sign;
    if (status === 'up' && health !== 'critical') this.#healthy += sign;
    if (entry.value.check) this.#checked += sign;
    if (isServing(entry.value)) this.#serving += sign;
    if (isRunning(entry.value)) this.#running += sign;
  }

  #pickCounts(words: readonly string[]): Record<string, number> {
    const counted: Record<string, number> = {};
    for (const word of words) if (this.#counts[word]) counted[word] = this.#counts[word];
    return counted;
  }
}
