/** Reads the versions of layers. It checks no permissions. */
import { type ConfigLayer, type ConfigVersion, KvError } from '@muster/contract';
import { HIDDEN_NAME } from '../values/syntax/mistake.ts';
import { describeLayer, type LayerId, type LayerSelection, listLayers, toLayerKey } from './layer-id.ts';
import type { OwnStore } from './own-store.ts';
import { ifExists, isPromoted, type LayerVersion, toHistorySpan } from './records.ts';
import { decodeHistory } from './settle.ts';
import { type ConfigTable, findCandidate } from './table.ts';

/** Lists a layer's versions, the oldest first, each with its state. The table must be current. */
export async function readHistory(store: OwnStore, table: ConfigTable, id: LayerId): Promise<LayerVersion[]> {
  const open = table.findOpen(id);
  const offered = open ? [{ ...(findCandidate(open, id) as LayerVersion), state: open.progress.state }] : [];
  const key = toLayerKey(id);
  const unsettled = table.records
    .listUnsettled()
    .filter((version) => !version.repeats && toLayerKey(version) === key);

  const { kvs } = await store.range(toHistorySpan(id));
  const all = [...offered, ...unsettled, ...decodeHistory(kvs)];
  const byNumber = new Map(all.map((version) => [version.version, version]));
  return [...byNumber.values()].sort((a, b) => a.version - b.version);
}

/** Returns the version that was promoted last, which may be a deletion. */
export const findPromoted = (history: readonly LayerVersion[]) => history.findLast(isPromoted);

/** Throws NOT_FOUND. */
export function getVersion(history: readonly LayerVersion[], id: LayerId, number: number): LayerVersion {
  const found = history.find(({ version }) => version === number);
  if (found) return found;
  if (history.length === 0) throw noSuchLayer(id);

  const kept = `the versions from ${history[0]?.version} to ${history.at(-1)?.version} are in its history`;
  throw new KvError('NOT_FOUND', { detail: `${describeLayer(id)} has no version ${number}: ${kept}` });
}

/** Throws UNPROCESSABLE for a broken text that 1.0.0-rc.3 has kept. */
export function requireValid(version: LayerVersion): LayerVersion {
  if (version.deleted || version.hash !== undefined) return version;
  const detail = `version ${version.version} of ${describeLayer(version)} has no value: ${version.reason}`;
  throw new KvError('UNPROCESSABLE', { detail });
}

export const noSuchLayer = (id: LayerId) =>
  new KvError('NOT_FOUND', { detail: `there is no configuration ${describeLayer(id)}` });

export function toConfigVersion(version: LayerVersion, isCurrent: boolean): ConfigVersion {
  const { state = 'offered', deleted, format, at, by, note, restores, reason } = version;
  const fields = showFields(version);
  const current = isCurrent && !deleted ? true : undefined;
  const said = { current, deleted, format, at, by, for: version.for, note, restores, reason, fields };
  return { version: version.version, state, ...omitUndefined(said) };
}

/** Earlier releases have stored the names of a secret's fields. */
export function showFields({
  secret,
  fields,
}: Pick<LayerVersion, 'secret' | 'fields'>): LayerVersion['fields'] {
  if (!secret || !fields) return fields;
  const hide = (paths: readonly string[]): string[] => (paths.length > 0 ? [HIDDEN_NAME] : []);
  return { added: hide(fields.added), removed: hide(fields.removed), changed: hide(fields.changed) };
}

export function omitUndefined<T extends object>(fields: T) {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as { [Name in keyof T]?: Exclude<T[Name], undefined> };
}

/** Lists the sets of versions that a selection's readers have had, from `layers` backwards. */
export function listEarlierSelections(
  selection: LayerSelection,
  histories: readonly (readonly LayerVersion[])[],
  layers: readonly ConfigLayer[],
): LayerVersion[][] {
  const promoted = histories.flat().filter(isPromoted);
  promoted.sort(
    (a, b) =>
      (a.sequence ?? 0) - (b.sequence ?? 0) || (a.revision ?? 0) - (b.revision ?? 0) || a.version - b.version,
  );

  const keys = listLayers(selection).map(toLayerKey);
  // A layer whose earlier versions are gone had some value before its first kept one, so nothing is known until then.
  const unknown = new Set(
    histories
      .flatMap((history) => history.find(isPromoted) ?? [])
      .filter(({ before }) => before)
      .map(toLayerKey),
  );
  const current = new Map<string, LayerVersion>();
  const timeline: LayerVersion[][] = [];
  for (const [at, version] of promoted.entries()) {
    current.set(toLayerKey(version), version);
    unknown.delete(toLayerKey(version));
    const next = promoted[at + 1];
    const isHalfDone =
      next !== undefined &&
      next.sequence === version.sequence &&
      next.revision === version.revision &&
      toLayerKey(next) !== toLayerKey(version);
    if (!isHalfDone && unknown.size === 0)
      timeline.push(keys.flatMap((key) => ifExists(current.get(key)) ?? []));
  }

  const identify = (versions: readonly (LayerId & { version: number })[]) =>
    versions.map((layer) => `${toLayerKey(layer)}@${layer.version}`).join();
  const wanted = identify(layers);
  const at = timeline.findIndex((versions) => identify(versions) === wanted);
  return timeline.slice(0, at + 1).reverse();
}
