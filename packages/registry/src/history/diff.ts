/** Compares the instances at a past revision with those of the catalog. */
import { isDeepStrictEqual } from 'node:util';
import { binarySearch, type Steps } from '@muster/base';
import {
  type HistoryDiff,
  type Instance,
  type InstanceChange,
  isServing,
  type ServiceDiff,
} from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import type { ServiceState, Snapshot } from '../catalog/snapshot.ts';
import { decodeInstance, parseInstanceKey } from '../store/instances.ts';
import { CHANGES_MAX } from './steps.ts';

const SERVICES_MAX = 1000;

type Entry = ServiceState['instances'][number];
type Differences = Omit<HistoryDiff, 'revision' | 'newest' | 'epoch'>;

/** Call `begin`, then `add` with all keys of the past revision, and then `finish`. It parses only what has changed since. */
export class Comparison {
  readonly #ns: string;
  readonly #at: number;
  readonly #services = new Map<string, { readonly diff: ServiceDiff; readonly now: readonly Entry[] }>();
  /** The current instances that were written after the past revision, and existed then too. */
  readonly #rewritten = new Set<Entry>();
  readonly #changes: InstanceChange[] = [];
  #bytes = 0;

  constructor(ns: string, at: number) {
    this.#ns = ns;
    this.#at = at;
  }

  *begin({ states }: Snapshot): Steps<void> {
    for (const { summary, instances } of states) {
      if (instances.length > 0) this.#open(summary.value.name, instances);
      yield;
    }
  }

  *add(kvs: readonly KeyValue[]): Steps<void> {
    for (const kv of kvs) {
      yield;
      const name = parseInstanceKey(kv.key, this.#ns);
      if (name === undefined) continue;
      const { diff, now } = this.#services.get(name.service) ?? this.#open(name.service, []);
      const near = now[binarySearch(now.length, (i) => (now[i] as Entry).value.id < name.id)];
      const entry = near?.value.id === name.id ? near : undefined;
      if (entry && entry.value.modRevision <= this.#at) continue;
      const before = decodeInstance(kv, this.#ns) as Instance;
      count(diff.before, before);
      if (entry) this.#rewritten.add(entry);
      // A change that was undone is no difference.
      if (entry && isDeepStrictEqual({ ...before, modRevision: 0 }, { ...entry.value, modRevision: 0 }))
        continue;
      diff[entry ? 'changed' : 'removed']++;
      this.#note(
        { ...name, before, ...(entry && { after: entry.value }) },
        kv.value.length + (entry?.bytes ?? 0),
      );
    }
  }

  *finish(): Steps<Differences> {
    const sums = { added: 0, removed: 0, changed: 0 };
    const differing: ServiceDiff[] = [];
    const equal: ServiceDiff[] = [];
    for (const { diff, now } of this.#services.values()) {
      for (const entry of now) {
        const { value: after } = entry;
        count(diff.after, after);
        if (after.modRevision <= this.#at) count(diff.before, after);
        else if (!this.#rewritten.has(entry)) {
          diff.added++;
          this.#note({ service: after.service, id: after.id, after }, entry.bytes);
        }
        yield;
      }
      sums.added += diff.added;
      sums.removed += diff.removed;
      sums.changed += diff.changed;
      (diff.added + diff.removed + diff.changed > 0 ? differing : equal).push(diff);
    }
    // Services without differences come from the catalog, which is in order.
    const services = [...differing.sort((a, b) => order(a.name, b.name)), ...equal];
    return {
      ...sums,
      services: services.slice(0, SERVICES_MAX),
      ...(services.length > SERVICES_MAX && { more: true }),
      changes: this.#changes.sort((a, b) => order(a.service, b.service) || order(a.id, b.id)),
    };
  }

  #open(name: string, now: readonly Entry[]) {
    const none = () => ({ instances: 0, serving: 0 });
    const service = { diff: { name, before: none(), after: none(), added: 0, removed: 0, changed: 0 }, now };
    this.#services.set(name, service);
    return service;
  }

  #note(change: InstanceChange, bytes: number): void {
    if (this.#changes.length === CHANGES_MAX.count || this.#bytes >= CHANGES_MAX.bytes) return;
    this.#changes.push(change);
    this.#bytes += bytes;
  }
}

function count(counts: ServiceDiff['before'], instance: Instance): void {
  counts.instances++;
  if (isServing(instance)) counts.serving++;
}

const order = (a: string, b: string): number => (a < b ? -1 : Number(a > b));
