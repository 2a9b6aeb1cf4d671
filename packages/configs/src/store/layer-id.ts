import type { LaneScope, LayerId } from '@muster/contract';
import { type ConfigLayer, type ConfigSelection, DEFAULT_NAMESPACE, toLaneNamespace } from '@muster/contract';

export type { LayerId };

/** Names what a reader follows. A later name wins. */
export type LayerSelection = LaneScope & {
  readonly names: readonly string[];
  /** The format of the file that the reader writes, or `variables`. Values then keep their spelling. */
  readonly format?: ConfigSelection['format'];
};

/** Returns the namespace under which a layer is stored and permitted. */
export const getScope = ({ ns, lane }: LaneScope): string => toLaneNamespace(ns, lane);

export const toLayerKey = (id: LayerId): string => `${getScope(id)}/${id.name}`;

export const isDefaultLayer = ({ ns, lane }: LaneScope): boolean =>
  ns === DEFAULT_NAMESPACE && lane === undefined;

export const toDefaultLayer = (name: string): LayerId => ({ name, ns: DEFAULT_NAMESPACE });

/** Leaves out all other fields. */
export const toLayerId = ({ name, ns, lane }: LayerId) => ({ name, ns, ...(lane !== undefined && { lane }) });

export const toConfigLayer = (layer: LayerId & { readonly version: number }): ConfigLayer => ({
  ...toLayerId(layer),
  version: layer.version,
});

/** Lists the layers that a reader's value is merged from if they exist, the lowest first. */
export function listLayers({ names, ns, lane }: LayerSelection): LayerId[] {
  return names.flatMap((name) => [
    toDefaultLayer(name),
    ...(ns === DEFAULT_NAMESPACE ? [] : [{ name, ns }]),
    ...(lane === undefined ? [] : [{ name, ns, lane }]),
  ]);
}

/** Names a layer in a message. */
export function describeLayer({ name, ns, lane }: LayerId): string {
  const inLane = lane === undefined ? '' : `, lane ${lane}`;
  return isDefaultLayer({ ns, lane }) ? name : `${name} (namespace ${ns}${inLane})`;
}
