/** Shows the store's table to the readers. */
import { sleep } from '@muster/base';
import { KvError, toConfigLayerKey, toConfigSecretKey } from '@muster/contract';
import { compareQueueOrder, isOpen } from '../progress/progress.ts';
import {
  getScope,
  isDefaultLayer,
  type LayerId,
  type LayerSelection,
  listLayers,
  toConfigLayer,
  toDefaultLayer,
  toLayerKey,
} from '../store/layer-id.ts';
import type { Value } from '../store/merged-values.ts';
import type { StoreParts } from '../store/parts.ts';
import type { LayerVersion } from '../store/records.ts';
import { findCandidate } from '../store/table.ts';
import type { ConfigSource, MergedValue, OpenChange, Stamp } from './source.ts';

/** A write of another server usually arrives within this time, so asking the store for it would be wasted. */
const ARRIVAL_MS = 2;

export class TableSource implements ConfigSource {
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  get revision(): number {
    return this.#parts.table.revision;
  }

  /** The revision of the last write of a layer or a change. Unlike `revision`, every server reaches it without asking. */
  get changedAt(): number {
    return this.#parts.table.records.markerRevision;
  }

  async reach(revision: number): Promise<void> {
    const { table, store } = this.#parts;
    if (table.revision < revision) await sleep(store.clock, ARRIVAL_MS);
    if (table.revision < revision) await table.sync();

    // The table tells its subscribers a moment after it has moved.
    await new Promise<void>((resolve) => store.clock.defer(resolve));
  }

  async merge(selection: LayerSelection, changeId?: string): Promise<MergedValue> {
    const { table } = this.#parts;
    const change =
      changeId === undefined ? undefined : (table.getChange(changeId) ?? table.records.dryRuns.get(changeId));
    const stamps = listLayers(selection).map((id) =>
      toStamp((change && findCandidate(change, id)) ?? table.getPromoted(id)),
    );

    const layers = table.select(selection, change);
    try {
      return describeValue(selection, await this.#mergeVersions(layers, selection), stamps);
    } catch (error) {
      const { code, detail = '' } = KvError.from(error);
      if (!change || code !== 'INVALID_CONFIG') throw error;
      return {
        ...describeValue(selection, { json: undefined, hash: '', layers, secret: false }, stamps),
        mistake: detail,
      };
    }
  }

  async #mergeVersions(versions: readonly LayerVersion[], { format }: LayerSelection): Promise<Value> {
    const { table, values } = this.#parts;
    try {
      return await values.merge(versions, format);
    } catch (error) {
      // The subscribers hear of the write that has dropped the text, such as the end of a dry run, before they hear of this failure.
      if (KvError.from(error).code === 'READ_OVERTAKEN') await table.sync();
      throw error;
    }
  }

  /** Describes a value that was merged a moment ago. */
  describe(selection: LayerSelection, value: Value): MergedValue {
    const { table } = this.#parts;
    const findVersion = (id: LayerId) => {
      const promoted = table.getPromoted(id);
      const merged = value.layers.find(
        ({ name, ns, lane }) => name === id.name && ns === id.ns && lane === id.lane,
      );
      return merged ?? (promoted?.deleted && promoted);
    };
    return describeValue(selection, value, listLayers(selection).map(findVersion).map(toStamp));
  }

  listOpenChanges(selection: LayerSelection): OpenChange[] {
    const { table } = this.#parts;
    const ids = listLayers(selection);
    const changes = new Set(ids.flatMap((id) => table.findOpen(id) ?? []));
    const open = [...changes].filter(({ progress }) => isOpen(progress));

    // The newest dry run goes first, because an older one may be that of a server which has failed.
    const dryRuns = [...table.records.dryRuns.values()].filter((run) =>
      ids.some((id) => findCandidate(run, id)),
    );
    return [...open.sort(compareQueueOrder), ...dryRuns.sort((a, b) => b.order - a.order)];
  }

  subscribe(selection: LayerSelection, listener: () => void): () => void {
    return this.#parts.table.subscribe(listLayers(selection).map(toLayerKey), listener);
  }
}

export function toStamp(version: LayerVersion | undefined): Stamp {
  return { version: version?.version ?? 0, atMs: Date.parse(version?.at ?? '') || 0 };
}

function describeValue({ names }: LayerSelection, value: Value, stamps: readonly Stamp[]): MergedValue {
  const { json, hash, layers: versions, secret: isSecret, publicJsons } = value;
  const probed = [...names.map(toDefaultLayer), ...versions.filter((id) => !isDefaultLayer(id))];
  const guardedBy = [
    ...probed.map((id) => toConfigLayerKey(id.name, getScope(id))),
    ...versions.filter(({ secret }) => secret).map((id) => toConfigSecretKey(id.name, getScope(id))),
  ];
  return {
    json,
    hash,
    versions,
    layers: versions.map(toConfigLayer),
    stamps,
    isSecret,
    publicJsons,
    guardedBy,
  };
}
