/** Chooses the readers that try a change. */

import {
  type ChangeProgress,
  hashReader,
  isNamed,
  isPassedOver,
  type TrialGroup,
} from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import { isConcerned } from '../readers/status.ts';

/** The limit on the readers that one record names, which keeps it small. */
const TRIAL_READERS_MAX = 4000;
const NAMES_MAX = 10;

export type GroupName = Pick<TrialGroup, 'ns' | 'lane' | 'service'>;

/** The connected readers of one service whose value a change alters. */
export type ReaderGroup = {
  readonly name: GroupName;
  /** The subscriptions of each instance, by its id. Where there is no service, each reader counts as an instance. */
  readonly instances: Map<string, ReaderFacts[]>;
};

export const toGroupKey = ({ ns, lane = '', service = '' }: GroupName) => `${ns}/${lane}/${service}`;

/** Only the calls to a service are counted, and none to the instances in a lane. */
export const isEvaluated = (name: GroupName): name is { ns: string; service: string } =>
  name.service !== undefined && name.lane === undefined;

export const hasAccepted = ({ proposed }: ReaderFacts) =>
  proposed === 'accepted' || proposed === 'taking' || proposed === 'taken';

/** Returns the groups to which a reader belongs, each with the instance as which it counts there. */
function listPlaces({ id, ns, lane, instances }: ReaderFacts): { name: GroupName; instance: string }[] {
  const scope = { ns, ...(lane !== undefined && { lane }) };
  if (instances.length === 0) return [{ name: scope, instance: id }];

  return instances.map(({ service, id: instance }) => ({ name: { ...scope, service }, instance }));
}

export function isMember(reader: ReaderFacts, group: GroupName): boolean {
  return listPlaces(reader).some(({ name }) => toGroupKey(name) === toGroupKey(group));
}

/** Groups the readers by `toGroupKey`. A trial reader stays in its group while its connection is lost. */
export function listReaderGroups(
  progress: ChangeProgress,
  readers: readonly ReaderFacts[],
): Map<string, ReaderGroup> {
  const readerGroups = new Map<string, ReaderGroup>();
  for (const reader of readers) {
    if (!isConcerned(reader)) continue;
    if (reader.presence !== 'connected' && !isNamed(progress, reader.id)) continue;

    for (const { name, instance } of listPlaces(reader)) {
      const key = toGroupKey(name);
      const readerGroup = readerGroups.getOrInsertComputed(key, () => ({ name, instances: new Map() }));

      const others = readerGroup.instances.get(instance);
      if (others) others.push(reader);
      else readerGroup.instances.set(instance, [reader]);
    }
  }
  return readerGroups;
}

/** Returns the instances of a group whose readers have all accepted the change. */
export function listCandidates({ instances }: ReaderGroup): string[] {
  return [...instances].filter(([, readers]) => readers.every(hasAccepted)).map(([instance]) => instance);
}

/** Returns the candidates of a group that have not had the value yet. */
export function listSpares(progress: ChangeProgress, readerGroup: ReaderGroup): string[] {
  const isFresh = ({ id }: ReaderFacts): boolean => !isNamed(progress, id) && !isPassedOver(progress, id);
  return listCandidates(readerGroup).filter((instance) =>
    readerGroup.instances.get(instance)?.every(isFresh),
  );
}

/** The readers of a trial while they are being chosen. One process can be an instance of several services, and counts in each. */
class TrialChooser {
  readonly #progress: ChangeProgress;
  readonly #readerGroups: ReadonlyMap<string, ReaderGroup>;
  readonly #percent: number;
  readonly #readers = new Set<string>();
  /** The instances of each group that have a chosen reader. */
  readonly #tried = new Map<string, Set<string>>();

  /** Begins with the trial readers of `progress` that are still there. */
  constructor(progress: ChangeProgress, readerGroups: ReadonlyMap<string, ReaderGroup>, step: number) {
    this.#progress = progress;
    this.#readerGroups = readerGroups;
    this.#percent = progress.plan.steps[step - 1] as number;

    const readers = [...readerGroups.values()].flatMap(({ instances }) => [...instances.values()].flat());
    this.#add(readers.filter(({ id, proposed }) => isNamed(progress, id) && proposed !== 'refused'));
  }

  /** Adds instances of a group, in the given order, until the group has `most` of them or its share. */
  fill(key: string, candidates: readonly string[], most = Number.POSITIVE_INFINITY): void {
    const wanted = Math.min(most, this.#findQuota(key));
    for (const instance of candidates) {
      if (this.count(key) >= wanted || this.#readers.size >= TRIAL_READERS_MAX) return;

      const readers = this.#readerGroups.get(key)?.instances.get(instance) ?? [];
      if (readers.some(({ id }) => isPassedOver(this.#progress, id))) continue;
      if (this.#hasRoomFor(readers)) this.#add(readers);
    }
  }

  /** Returns the number of a group's instances that try the change. */
  count(key: string): number {
    return this.#tried.get(key)?.size ?? 0;
  }

  /** Returns the groups that have trial readers. */
  listGroups(): TrialGroup[] {
    return [...this.#tried].map(([key, tried]) => {
      const { name, instances } = this.#readerGroups.get(key) as ReaderGroup;
      const ids = [...tried].flatMap((instance) => instances.get(instance) ?? []).map(({ id }) => id);
      const readers = [...new Set(ids)].filter((id) => this.#readers.has(id)).map(hashReader);
      const names = [...tried].slice(0, NAMES_MAX);
      return { ...name, readers, names, tried: tried.size, instances: instances.size };
    });
  }

  #findQuota(key: string): number {
    const size = this.#readerGroups.get(key)?.instances.size ?? 0;
    return Math.max(1, Math.floor((size * this.#percent) / 100));
  }

  /** A group without a trial always has room, even for a process that has registered several instances. */
  #hasRoomFor(readers: readonly ReaderFacts[]): boolean {
    const grown = new Map<string, Set<string>>();
    for (const { name, instance } of readers.flatMap(listPlaces)) {
      const key = toGroupKey(name);
      const added = grown.get(key) ?? new Set();
      if (!this.#tried.get(key)?.has(instance)) grown.set(key, added.add(instance));
    }

    return [...grown].every(
      ([key, added]) => this.count(key) === 0 || this.count(key) + added.size <= this.#findQuota(key),
    );
  }

  #add(readers: readonly ReaderFacts[]): void {
    for (const reader of readers) {
      this.#readers.add(reader.id);
      for (const { name, instance } of listPlaces(reader)) {
        const key = toGroupKey(name);
        this.#tried.set(key, (this.#tried.get(key) ?? new Set<string>()).add(instance));
      }
    }
  }
}

/** Returns the groups of a step: the trial readers that are still there, and further ones from the front of each group's `ranking`. */
export function chooseTrial(
  progress: ChangeProgress,
  readerGroups: ReadonlyMap<string, ReaderGroup>,
  step: number,
  rankings: ReadonlyMap<string, readonly string[]>,
): TrialGroup[] {
  const selection = new TrialChooser(progress, readerGroups, step);

  // Every service gets its first instance before a large one can use up the record.
  for (const [key, candidates] of rankings) selection.fill(key, candidates, 1);
  for (const [key, candidates] of rankings) selection.fill(key, candidates);
  return selection.listGroups();
}
