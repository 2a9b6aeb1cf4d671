/** The tasks that compare values. However large the values are, their results are small. */
import { abridged } from '@muster/base';
import type { ConfigDiff, ConfigDifference, ConfigFields, ConfigOrigins } from '@muster/contract';
import {
  HIDDEN_NAME,
  hideValues,
  listDifferences,
  listOrigins,
  listOverrides,
  mergeLayers,
  summarizeFields,
} from '../values/index.ts';
import { ANSWER_ROOM, fitRows, type Room } from './room.ts';

/** The JSON of the layers of a value, the lowest first. Without layers there is no value. */
type Layers = readonly string[];

/** What a client may learn: the `values`, the `kinds` of differences without any name, or only the `existence` of each side. */
export type Disclosure = 'values' | 'kinds' | 'existence';

const PATH_CHARS_MAX = 200;

export function compare(
  before: Layers,
  after: Layers,
  { shows, room = ANSWER_ROOM }: { readonly shows: Disclosure; readonly room?: Room },
): Pick<ConfigDiff, 'differences' | 'more'> {
  const { rows: differences, ...rest } = fitRows(disclose(before, after, shows), room);
  return { differences, ...rest };
}

/** Names the fields that differ, in about `charsMax` characters. */
export function summarize(
  before: Layers,
  after: Layers,
  { shows, charsMax }: { readonly shows: Disclosure; readonly charsMax: number },
): ConfigFields {
  return abridgeFields(disclose(before, after, shows), charsMax);
}

function abridgeFields(differences: readonly ConfigDifference[], charsMax: number): ConfigFields {
  let chars = 0;
  const named = differences.filter(({ path }) => (chars += path.length + 3) <= charsMax);
  const { more = 0, ...fields } = summarizeFields(named);
  const unnamed = more + differences.length - named.length;
  return unnamed > 0 ? { ...fields, more: unnamed } : fields;
}

/** Tells which layer each value comes from. */
export function findOrigins(
  layers: Layers,
  { isHidden }: { readonly isHidden: boolean },
): Pick<ConfigOrigins, 'values' | 'more'> {
  const origins = listOrigins(layers);
  const { rows: values, ...rest } = fitRows(isHidden ? hideValues(origins) : origins, ANSWER_ROOM);
  return { values, ...rest };
}

/** Works like `listOverrides`, but keeps only the first equal and the first unequal fields of each higher layer. */
export function sampleOverrides(fieldsMax: number, ...layers: Parameters<typeof listOverrides>) {
  const groups = Map.groupBy(listOverrides(...layers), ({ layer, isEqual }) => `${layer} ${isEqual}`);
  return [...groups.values()]
    .flatMap((overrides) => overrides.slice(0, fieldsMax))
    .map((override) => ({ ...override, path: abridged(override.path, PATH_CHARS_MAX) }));
}

/** Tells whether `after` has some fields of `before`, and gives none of them another value. */
export function changesNoField(before: string, after: string): boolean {
  const differences = listDifferences(before, after);
  const removed = differences.filter(({ change }) => change === 'removed');
  const keepsField = removed.length < listDifferences(undefined, before).length;
  return keepsField && !differences.some(({ change }) => change === 'changed');
}

function disclose(before: Layers, after: Layers, shows: Disclosure): ConfigDifference[] {
  const [old, now] = [before, after].map((layers) => (layers.length === 0 ? undefined : mergeLayers(layers)));
  if (shows === 'values') return listDifferences(old, now);
  if (shows === 'kinds') {
    const kinds = new Set(listDifferences(old, now).map(({ change }) => change));
    return Array.from(kinds, (change) => ({ path: HIDDEN_NAME, change }));
  }

  if (old === undefined) return now === undefined ? [] : [{ path: HIDDEN_NAME, change: 'added' }];
  return [{ path: HIDDEN_NAME, change: now === undefined ? 'removed' : 'changed' }];
}
