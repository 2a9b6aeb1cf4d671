/** Refuses a secret that others could read all the same. */
import { KvError, unless } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Content, Edit } from '../edits.ts';
import { readHistory } from '../history.ts';
import { describeLayer, isDefaultLayer, type LayerId, toDefaultLayer, toLayerKey } from '../layer-id.ts';
import { toPlainKey } from '../own-store.ts';
import type { StoreParts } from '../parts.ts';
import type { LayerVersion } from '../records.ts';

/** `edits` have all layers of a name that becomes a secret, also those that are written again as they are. */
export async function refuseExposedSecrets(
  parts: StoreParts,
  edits: readonly Edit[],
  call: EtcdCallOptions,
): Promise<void> {
  const { table, access } = parts;
  const secrets = edits.filter(({ secret, content }) => secret && content);
  if (secrets.length === 0) return;
  await access.checkSecrecy(call);

  for (const edit of secrets) {
    const content = edit.content as Content;
    if (table.getCurrent(edit)?.secret) continue;
    // Only the default layer has a copy in the store's history, so the others may follow their name as they are.
    if (edit.follows && !isDefaultLayer(edit)) continue;
    if (await wasPublic(parts, edit, content, call)) throw createRefusal(edit);
  }
}

async function wasPublic(
  parts: StoreParts,
  id: LayerId,
  content: Content,
  call: EtcdCallOptions,
): Promise<boolean> {
  for await (const json of listPublicValues(parts, id, call))
    if (await parts.worker.run(call, 'changesNoField', json, content.json)) return true;
  return false;
}

/** Yields the JSON of what a layer, and the default layer beneath it, have shown to all who may read the name. */
async function* listPublicValues(
  parts: StoreParts,
  id: LayerId,
  call: EtcdCallOptions,
): AsyncGenerator<string> {
  const { store, table, texts, worker } = parts;
  const base = toDefaultLayer(id.name);
  const isPublic = ({ secret, hash }: LayerVersion): boolean => !secret && hash !== undefined;
  for (const layer of new Map([id, base].map((layer) => [toLayerKey(layer), layer])).values())
    for (const version of table.getHead(layer) ? await readHistory(store, table, layer) : [])
      if (isPublic(version)) yield (await texts.load(version)).json;

  // The key may be a plain one. After a purge, the store still has what it held before its deletion.
  const key = toPlainKey(id.name);
  const deletedAt = table.getHead(base)?.seenRevision ?? 0;
  for (const revision of deletedAt > 1 ? [0, deletedAt - 1] : [0]) {
    const found = await unless('COMPACTED', store.range({ key, revision }));
    for (const { value } of found?.kvs ?? []) yield (await worker.run(call, 'readStoredValue', value)).json;
  }
}

function createRefusal(edit: Edit): KvError {
  const cause = "anybody who may read the name can still read that value in the store's history";
  const detail = edit.follows
    ? `${describeLayer(edit)} would become a secret with its public value, and ${cause}. First publish that layer as a secret with a new password, or delete it`
    : `${describeLayer(edit)} changes no field of a value that was public, and ${cause}. Change the password, and publish the new one as a secret`;
  return new KvError('UNPROCESSABLE', { detail });
}
