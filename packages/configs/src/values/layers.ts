/** Layers are JSON texts, the lowest first. Objects merge by name, and everything else is replaced, also by `null`. */
import { extendPath } from '@muster/contract';
import { readTree, type Tree, writeTree } from './tree.ts';

type Origin = {
  readonly path: string;
  /** The value as JSON. It is anything but an object with members. */
  readonly value: string;
  /** The index of the layer that has set it. */
  readonly layer: number;
};

/** Merges at least one layer. A single layer stays byte for byte as it is. */
export function mergeLayers(layers: readonly string[]): string {
  if (layers.length === 1) return layers[0] as string;
  return writeTree(layers.map(readTree).reduce(merge));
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
