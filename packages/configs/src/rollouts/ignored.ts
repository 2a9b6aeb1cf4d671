/** Finds the new fields of a change that no reader has kept, which are often mistyped names. */
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { ReaderFacts } from '../readers/facts.ts';
import type { LayerVersion } from '../store/records.ts';

export type LayerFields = Pick<LayerVersion, 'name' | 'ns' | 'lane' | 'fields'>;

const IGNORED_MAX = 20;

/** `readers` have accepted the change. A reader without a schema keeps every field. */
export function listIgnored(layers: readonly LayerFields[], readers: readonly ReaderFacts[]): string[] {
  const ignored = new Set<string>();
  for (const layer of layers) {
    if (!layer.fields?.added.length) continue;

    for (const path of listIgnoredOfLayer(layer, readers)) ignored.add(path);
  }
  return [...ignored].slice(0, IGNORED_MAX);
}

function listIgnoredOfLayer(layer: LayerFields, all: readonly ReaderFacts[]): string[] {
  const readers = all.filter((reader) => reads(reader, layer));
  const dropped = readers[0]?.ignored ?? [];

  // A schema can drop a new field, an object around it, or a field within it.
  const candidates = (layer.fields?.added ?? []).flatMap((added) =>
    dropped.some((path) => contains(path, added)) ? [added] : dropped.filter((path) => contains(added, path)),
  );
  return candidates.filter((candidate) =>
    readers.every(({ ignored = [] }) => ignored.some((path) => contains(path, candidate))),
  );
}

function reads(reader: ReaderFacts, { name, ns, lane }: LayerFields): boolean {
  if (!reader.names.includes(name)) return false;
  if (lane !== undefined) return reader.ns === ns && reader.lane === lane;
  return ns === DEFAULT_NAMESPACE || reader.ns === ns;
}

function contains(outer: string, inner: string): boolean {
  return outer === '' || inner === outer || inner.startsWith(`${outer}.`) || inner.startsWith(`${outer}[`);
}
