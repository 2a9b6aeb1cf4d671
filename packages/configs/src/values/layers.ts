/** Layers come with the lowest first. Objects merge by name, and everything else is replaced, also by `null`. */
import { extendPath } from '@muster/contract';
import { findListName } from './syntax/flat.ts';
import type { PathStep, SyntaxField, SyntaxNode } from './syntax/syntax.ts';
import { readTree, type Tree, writeTree } from './syntax/tree.ts';

type Origin = {
  readonly path: string;
  /** The value as JSON. It is anything but an object with members. */
  readonly value: string;
  /** The index of the layer that has set it. */
  readonly layer: number;
};

/** Merges at least one JSON text. A single layer stays byte for byte as it is. */
export function mergeLayers(layers: readonly string[]): string {
  if (layers.length === 1) return layers[0] as string;

  const merged = layers.map(readTree).reduce((lower, upper) => {
    if (lower instanceof Map && upper instanceof Map) dropReplacedItems(lower, upper);
    return merge(lower, upper);
  });
  return writeTree(merged);
}

/** Merges at least one syntax tree, as `mergeLayers` merges their values. */
export function mergeNodes(layers: readonly SyntaxNode[]): SyntaxNode {
  return layers.reduce((lower, upper) => overlay(lower, upper, true));
}

function overlay(lower: SyntaxNode, upper: SyntaxNode, isRoot = false): SyntaxNode {
  if (lower.kind !== 'map' || upper.kind !== 'map') return upper;

  const fields = new Map<PathStep, SyntaxField>(lower.fields);
  if (isRoot) dropReplacedItems(fields, upper.fields);
  for (const [name, field] of upper.fields) {
    const under = fields.get(name);
    const node = under ? overlay(under.node, field.node) : field.node;
    fields.set(name, under ? { ...field, node, origin: under.origin, key: under.key } : field);
  }
  return { kind: 'map', origin: upper.origin, fields, tag: upper.tag ?? lower.tag };
}

/** Names at the top such as `hosts[0]` and `hosts[1]` are one list, which a layer replaces as a whole. */
function dropReplacedItems<Name extends PathStep>(
  lower: Map<Name, unknown>,
  upper: ReadonlyMap<Name, unknown>,
): void {
  const replaced = new Set(Array.from(upper.keys(), (name) => findListName(String(name))));
  for (const name of lower.keys()) {
    if (!upper.has(name) && replaced.has(findListName(String(name)))) lower.delete(name);
  }
}

/** Changes `lower`. */
function merge(lower: Tree | undefined, upper: Tree): Tree {
  if (!(lower instanceof Map && upper instanceof Map)) return upper;

  for (const [name, member] of upper) lower.set(name, merge(lower.get(name), member));
  return lower;
}

/** Lists the values of the merged layers, each with the layer that it comes from. */
export function listOrigins(layers: readonly string[]): Origin[] {
  const origins: Origin[] = [];
  const visit = (path: string, tree: Tree, sources: readonly (Tree | undefined)[]): void => {
    if (!(tree instanceof Map) || tree.size === 0) {
      const layer = sources.findLastIndex((source) => source !== undefined);
      origins.push({ path, value: writeTree(tree), layer });
      return;
    }
    for (const [name, member] of tree) {
      const inner = sources.map((source) => (source instanceof Map ? source.get(name) : undefined));
      visit(extendPath(path, name), member, inner);
    }
  };

  if (layers.length > 0) visit('', readTree(mergeLayers(layers)), layers.map(readTree));
  return origins;
}
