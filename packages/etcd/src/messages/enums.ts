/** The API's names of the enums that hand-written codecs use, indexed by their numbers. */
import type { SortOrder, SortTarget, WatchFilter } from '@muster/kv';

export const SORT_ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
export const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
export const COMPARE_RESULTS = ['equal', 'greater', 'less', 'notEqual'] as const;
export const COMPARE_TARGETS = ['version', 'create', 'mod', 'value', 'lease'] as const;
export const WATCH_FILTERS: readonly WatchFilter[] = ['noput', 'nodelete'];

/** Unknown filter numbers filter nothing, as in etcd. */
export function decodeFilters(numbers: readonly number[]): WatchFilter[] {
  return numbers.map((number) => WATCH_FILTERS[number]).filter((name) => name !== undefined);
}

/** Returns the number of an enum's name. An unknown value was kept as a number and passes through. */
export function numberOfName(names: readonly (string | number)[], name: string | number): number {
  return typeof name === 'number' ? name : names.indexOf(name);
}
