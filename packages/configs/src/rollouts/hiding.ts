/** Finds the higher layers that keep the fields of a change from running readers. It checks no permissions. */
import { type ConfigHiding, unless } from '@muster/contract';
import { readHistory } from '../store/history.ts';
import { type LayerId, type LayerSelection, listLayers, toLayerId, toLayerKey } from '../store/layer-id.ts';
import type { StoreParts } from '../store/parts.ts';
import { ifExists, isPromoted, type LayerVersion } from '../store/records.ts';
import { hasDocuments } from '../values/index.ts';

/** A change names at most this many layers, each with this many fields. */
const NAMED_MAX = { layers: 20, fields: 10 };

type Parts = Pick<StoreParts, 'store' | 'table' | 'texts' | 'worker'>;
type Reader = LayerSelection & { readonly id: string };

/** One layer of a change, with the version from which it is meant to differ. */
type Edit = { readonly before: LayerVersion | undefined; readonly after: LayerVersion };

/** A changed field for which a higher layer has a value of its own. */
type HiddenField = { readonly path: string; readonly by: LayerVersion; readonly isSecret: boolean };

/** Lists the layers that hide an open change. With `isUrgent`, a change that alters no value stands for the last one that did. */
export async function findHiding(
  parts: Parts,
  layers: readonly LayerVersion[],
  readers: readonly Reader[],
  { isUrgent }: { readonly isUrgent: boolean },
): Promise<ConfigHiding[]> {
  const edits = layers.map((after) => ({ before: parts.table.getPromoted(after), after }));
  const altering = edits.filter(({ before, after }) => before?.hash !== after.hash);
  if (altering.length > 0 || !isUrgent) return listHiding(parts, altering, readers);

  return findHidingOfRepetition(parts, layers, readers);
}

/** Lists the layers that hide the last change which gave these layers the values that they are written with again. */
export async function findHidingOfRepetition(
  parts: Parts,
  layers: readonly LayerVersion[],
  readers: readonly Reader[],
): Promise<ConfigHiding[]> {
  const followed = new Set(readers.flatMap(listLayers).map(toLayerKey));
  const edits: Edit[] = [];
  for (const layer of layers)
    if (followed.has(toLayerKey(layer))) edits.push(...(await findLastEdit(parts, layer)));

  const getSequence = ({ after }: Edit): number => after.sequence ?? 0;
  const latest = edits.map(getSequence).reduce((a, b) => Math.max(a, b), 0);
  return listHiding(
    parts,
    edits.filter((edit) => getSequence(edit) === latest),
    readers,
  );
}

async function findLastEdit({ store, table }: Parts, layer: LayerVersion): Promise<Edit[]> {
  const promoted = (await readHistory(store, table, layer)).filter(isPromoted);
  const at = promoted.findLastIndex(({ hash }) => hash !== layer.hash);
  const after = promoted[at + 1];
  return after ? [{ before: promoted[at], after }] : [];
}

async function listHiding(
  parts: Parts,
  edits: readonly Edit[],
  readers: readonly Reader[],
): Promise<ConfigHiding[]> {
  const editsByLayer = new Map(edits.map((edit) => [toLayerKey(edit.after), edit]));
  const exists = (id: LayerId): boolean =>
    editsByLayer.has(toLayerKey(id)) || parts.table.getCurrent(id) !== undefined;
  const listStack = (reader: Reader): LayerId[] => listLayers(reader).filter(exists);

  const found: { readonly field: HiddenField; readonly readers: readonly Reader[] }[] = [];
  for (const alike of Map.groupBy(readers, (reader) => listStack(reader).map(toLayerKey).join()).values()) {
    // An elected server that lacks the key of a secret must not hold up the changes beneath it.
    const fields = await unless(
      'NOT_CAPABLE',
      listHiddenFields(parts, editsByLayer, listStack(alike[0] as Reader)),
    );
    for (const field of fields ?? []) found.push({ field, readers: alike });
  }

  const byLayer = [...Map.groupBy(found, ({ field }) => toLayerKey(field.by)).values()];
  const hidings = byLayer.map((rows) => {
    const groups = [...new Set(rows.map((row) => row.readers))];
    return describeHiding(
      rows.map(({ field }) => field),
      groups.flat(),
    );
  });
  return hidings.sort((a, b) => b.readers - a.readers).slice(0, NAMED_MAX.layers);
}

/** `stack` has the layers that some readers merge, the lowest first. */
async function listHiddenFields(
  { table, texts, worker }: Parts,
  edits: ReadonlyMap<string, Edit>,
  stack: readonly LayerId[],
): Promise<HiddenField[]> {
  const hidden: HiddenField[] = [];
  for (const [at, id] of stack.entries()) {
    const edit = edits.get(toLayerKey(id));
    const uppers = stack
      .slice(at + 1)
      .flatMap((upper) => ifExists(edits.get(toLayerKey(upper))?.after ?? table.getPromoted(upper)) ?? []);
    if (!edit || uppers.length === 0) continue;
    // Documents follow each other, and only the program knows which of them count.
    if ((await texts.loadStack([edit.after, ...uppers])).some(hasDocuments)) continue;

    const loadUpper = async (upper: LayerVersion) => ({
      before: await texts.loadJson((edits.get(toLayerKey(upper)) ?? { before: upper }).before),
      after: await texts.loadJson(upper),
    });
    const own = { before: await texts.loadJson(edit.before), after: await texts.loadJson(edit.after) };
    const above = await Promise.all(uppers.map(loadUpper));
    const overrides = await worker.run(
      { readersOf: id.name },
      'sampleOverrides',
      NAMED_MAX.fields,
      own,
      above,
    );
    for (const { path, layer, isEqual } of overrides) {
      const by = uppers[layer] as LayerVersion;
      // An author could otherwise test guesses at the values of a secret.
      if (!isEqual || by.secret) hidden.push({ path, by, isSecret: Boolean(by.secret ?? edit.after.secret) });
    }
  }
  return hidden;
}

/** `fields` are hidden by one layer. */
function describeHiding(fields: readonly HiddenField[], readers: readonly Reader[]): ConfigHiding {
  const paths = new Set(fields.filter(({ path, isSecret }) => path && !isSecret).map(({ path }) => path));
  const named = [...paths].slice(0, NAMED_MAX.fields);
  return {
    ...toLayerId((fields[0] as HiddenField).by),
    readers: new Set(readers.map(({ id }) => id)).size,
    ...(named.length > 0 && { fields: named }),
  };
}
