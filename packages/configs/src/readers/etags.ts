/** The tags of plain reads, and the conditions that clients make of them. */
import { type LayerId, type LayerSelection, listLayers, toConfigLayer } from '../store/layer-id.ts';
import type { LayerVersion } from '../store/records.ts';
import { toStamp } from './table-source.ts';
import { createTag, parseTag } from './tag.ts';

const selectLayer = ({ name, ns, lane }: LayerId): LayerSelection => ({ names: [name], ns, lane });

/** Makes the tag of one version of a layer. It has no hash, so it says nothing about a secret's value. */
export function createVersionTag(version: LayerVersion): string {
  const selection = selectLayer(version);
  const beneath = listLayers(selection)
    .slice(1)
    .map(() => toStamp(undefined));
  const stamps = [...beneath, toStamp(version)];
  return createTag(selection, { hash: '', layers: [toConfigLayer(version)], stamps }).text;
}

/** Whether a client has read this version of a layer, alone or over the layers beneath it. `version` is absent for a missing layer. */
export function namesVersion(tag: string, id: LayerId, version: LayerVersion | undefined): boolean {
  const read = parseTag(selectLayer(id), tag);
  if (read === undefined || read.isTrial) return false;

  const top = read.layers.at(-1);
  const hasReadLayer = top !== undefined && top.ns === id.ns && top.lane === id.lane;
  if (version === undefined || !hasReadLayer) return version === undefined && !hasReadLayer;

  // A store that was wiped uses the same numbers again.
  return top.version === version.version && read.stamps.at(-1)?.atMs === toStamp(version).atMs;
}
