import { abridged } from '@muster/base';
import { extendPath, JsonText } from '@muster/contract';
import { readTree, type Tree, writeTree } from './syntax/tree.ts';

type Difference = {
  /** A path such as `limits.rate`. That of the whole value is empty. */
  readonly path: string;
  readonly change: 'added' | 'removed' | 'changed';
  /** The former value as JSON. */
  readonly before?: string;
  /** The new value as JSON. */
  readonly after?: string;
};

type Fields = Record<Difference['change'], string[]> & { more?: number };

const FIELDS_MAX = 20;
const PATH_CHARS_MAX = 200;

/** Writes JSON that is the same for equal values, whatever their white space, escapes and order of members. */
export function toCanonicalJson(json: string): string {
  return writeCanonical(readTree(json));
}

export function areValuesEqual(left: string, right: string): boolean {
  return left === right || toCanonicalJson(left) === toCanonicalJson(right);
}

/** Numbers are compared as written, because readers in many languages tell `1.0` from `1`. */
function writeCanonical(tree: Tree): string {
  if (tree instanceof JsonText) return tree.text;
  if (Array.isArray(tree)) return `[${tree.map(writeCanonical).join(',')}]`;
  if (!(tree instanceof Map)) return JSON.stringify(tree);

  const names = [...tree.keys()].sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${writeCanonical(tree.get(name) as Tree)}`).join(',')}}`;
}

/** Lists every change between two JSON texts. `undefined` stands for no value. A list is one value, as it is for layers. */
export function listDifferences(before: string | undefined, after: string | undefined): Difference[] {
  const differences: Difference[] = [];
  const compare = (path: string, old: Tree | undefined, now: Tree | undefined): void => {
    const names = listNamesToCompare(old, now);
    for (const name of names) compare(extendPath(path, name), getMember(old, name), getMember(now, name));
    if (names.size > 0) return;

    if (old === undefined) {
      if (now !== undefined) differences.push({ path, change: 'added', after: writeTree(now) });
    } else if (now === undefined) {
      differences.push({ path, change: 'removed', before: writeTree(old) });
    } else if (writeCanonical(old) !== writeCanonical(now)) {
      differences.push({ path, change: 'changed', before: writeTree(old), after: writeTree(now) });
    }
  };

  const [old, now] = [before, after].map((json) => (json === undefined ? undefined : readTree(json)));
  compare('', old, now);
  return differences;
}

/** The JSON of one layer before and after a change. `undefined` stands for no value. */
type LayerEdit = { readonly before: string | undefined; readonly after: string | undefined };

type Override = {
  readonly path: string;
  /** The index of the highest layer that has a value there. */
  readonly layer: number;
  /** That value is the one which the change means to give. */
  readonly isEqual: boolean;
};

type Trees = readonly [old: Tree | undefined, now: Tree | undefined];

/** Lists the changed paths of a layer for which a higher one has a value, unless the same change writes that value too. */
export function listOverrides(edit: LayerEdit, uppers: readonly LayerEdit[]): Override[] {
  const overrides: Override[] = [];
  const visit = (path: string, [old, now]: Trees, above: readonly Trees[]): void => {
    const layer = above.findLastIndex(([, tree]) => tree !== undefined);
    if (layer < 0) return;

    const names = listNamesToCompare(old, now);
    for (const name of names) {
      const inner = above.map(([was, is]): Trees => [getCover(was, name), getCover(is, name)]);
      visit(extendPath(path, name), [getMember(old, name), getMember(now, name)], inner);
    }

    const [former, winner] = above[layer] as Trees;
    if (names.size > 0 || areTreesEqual(old, now) || !areTreesEqual(former, winner)) return;
    overrides.push({ path, layer, isEqual: areTreesEqual(winner, now) });
  };

  visit('', readEdit(edit), uppers.map(readEdit));
  return overrides;
}

function readEdit({ before, after }: LayerEdit): Trees {
  const old = before === undefined ? undefined : readTree(before);
  if (after === before) return [old, old];
  return [old, after === undefined ? undefined : readTree(after)];
}

/** In a higher layer, any other value than an object also covers all paths below it. */
function getCover(tree: Tree | undefined, name: string): Tree | undefined {
  return tree instanceof Map ? tree.get(name) : tree;
}

function areTreesEqual(a: Tree | undefined, b: Tree | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && writeCanonical(a) === writeCanonical(b));
}

/** Returns no names if either side is another value than an object. */
function listNamesToCompare(old: Tree = new Map(), now: Tree = new Map()): Set<string> {
  return new Set(old instanceof Map && now instanceof Map ? [...old.keys(), ...now.keys()] : []);
}

function getMember(tree: Tree | undefined, name: string): Tree | undefined {
  return tree instanceof Map ? tree.get(name) : undefined;
}

/** Names the first fields that differ, and counts the others. The result is small enough to be stored with a version. */
export function summarizeFields(differences: readonly Difference[]): Fields {
  const fields: Fields = { added: [], removed: [], changed: [] };
  for (const { path, change } of differences.slice(0, FIELDS_MAX))
    fields[change].push(abridged(path, PATH_CHARS_MAX));
  if (differences.length > FIELDS_MAX) fields.more = differences.length - FIELDS_MAX;
  return fields;
}

/** Leaves out the values of differences or origins, for somebody who may not read a secret. */
export function hideValues<Row extends { readonly path: string }>(
  rows: readonly Row[],
): Omit<Row, 'before' | 'after' | 'value'>[] {
  return rows.map((row: Row & { before?: unknown; after?: unknown; value?: unknown }) => {
    const { before: _before, after: _after, value: _value, ...shown } = row;
    return shown as Omit<Row, 'before' | 'after' | 'value'>;
  });
}
