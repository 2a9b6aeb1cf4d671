import { binaryString, mark } from '@muster/base';
import type { Event, KeyValue } from '../api/types.ts';
import { eventBytes } from './watch-filter.ts';
import type { WatchGroup, WatchGroups } from './watch-groups.ts';
import type { WatchLimits } from './watch-limits.ts';
import type { Watcher } from './watcher.ts';

type Group = WatchGroup<Watcher>;

/** This many ranges may contain a key before they count against `overlapMatches`. */
export const USUAL_OVERLAPS = 16;

/** Comparing this many bytes of a key takes about as long as the rest of a match. */
const MATCH_BYTES = 512;

/** Returns how much matching a key against one range counts. The range's bounds may share all of the key's bytes. */
export const matchWeight = (key: Uint8Array): number => 1 + Math.floor(key.length / MATCH_BYTES);

/** What a revision holds for one group. Without `events`, the group's watchers have to read them from history. */
type Match = { events: Event[] | undefined; bytes: number };

/**
 * Sorts the changes of one long command by group, a few in each step. It keeps up to one batch for each group, and reads
 * a previous value only for a group that asks for it.
 */
export class RevisionMatcher {
  /** A key that lies in too many watched ranges, if there was one. */
  crowdedKey: Uint8Array | undefined;
  readonly #groups: WatchGroups<Watcher>;
  readonly #limits: WatchLimits;
  readonly #matches = new Map<Group, Match>();
  /** These groups were made after the first change, so they may have missed some. */
  readonly #late = new Set<Group>();
  #lowest: string | undefined;
  #highest = '';
  #previousBytes = 0;
  #overlapMatches = 0;

  constructor(groups: WatchGroups<Watcher>, limits: WatchLimits) {
    this.#groups = groups;
    this.#limits = limits;
  }

  /** See `ChangeListener.preview`. */
  add(event: Event, readPrevious: () => KeyValue | undefined): number {
    const key = binaryString(event.kv.key);
    if (this.#lowest === undefined || key < this.#lowest) this.#lowest = key;
    if (key > this.#highest) this.#highest = key;
    let whole: Event | undefined;
    const ranges = this.#groups.eachOf(key, event, !this.#isCrowded, (group) => {
      let match = this.#matches.get(group);
      if (match === undefined) {
        match = { events: [], bytes: 0 };
        this.#matches.set(group, match);
      }
      const { prevKv } = group.options;
      const isFull = prevKv && this.#previousBytes > this.#limits.previewBytes;
      if (isFull || match.bytes > this.#limits.batchBytes) match.events = undefined;
      if (match.events === undefined) return;
      const shown = prevKv ? (whole ??= this.#withPrevious(event, readPrevious())) : event;
      match.events.push(shown);
      match.bytes += eventBytes(shown);
    });
    if (ranges > this.#limits.overlaps) this.crowdedKey = event.kv.key;
    const weight = matchWeight(event.kv.key);
    this.#overlapMatches += Math.max(0, ranges - USUAL_OVERLAPS) * weight;
    return 1 + ranges * weight;
  }

  /** From then on, only single keys are matched. */
  get #isCrowded(): boolean {
    return this.#overlapMatches > this.#limits.overlapMatches;
  }

  onGroupMade(group: Group): void {
    this.#late.add(group);
  }

  onGroupRemoved(group: Group): void {
    this.#late.delete(group);
    this.#matches.delete(group);
  }

  /** Returns the groups that the revision may concern. */
  matches(): ReadonlyMap<Group, Readonly<Match>> {
    for (const group of this.#late)
      if (this.#leaveToHistory(group)) mark('kv: watch-begins-during-a-preview');
    if (!this.#isCrowded) return this.#matches;
    mark('kv: overlapping-ranges-read-from-history');
    for (const group of this.#groups) if (group.range.kind !== 'exact') this.#leaveToHistory(group);
    return this.#matches;
  }

  /** Returns false if the group lies outside the changed keys. */
  #leaveToHistory(group: Group): boolean {
    const { start, end } = group.range;
    if (start > this.#highest || end <= (this.#lowest ?? '')) return false;
    this.#matches.set(group, { events: undefined, bytes: 0 });
    return true;
  }

  #withPrevious(event: Event, prevKv: KeyValue | undefined): Event {
    if (prevKv === undefined) return event;
    this.#previousBytes += prevKv.value.length;
    return { type: event.type, kv: event.kv, prevKv };
  }
}
