/** Up to 1.0.0-rc.3, the records of a secret had its hashes and the names of its fields. This migration removes them. */
import type { RequestOp } from '@muster/kv';
import { isToken, toToken } from '../store/digest-token.ts';
import { showsDigests } from '../store/digests.ts';
import { type LayerId, toLayerKey } from '../store/layer-id.ts';
import { cut } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import {
  type LayerVersion,
  putRecord,
  remove,
  toHistorySpan,
  toLiveKey,
  toVersionKey,
} from '../store/records.ts';
import { decodeHistory } from '../store/settle.ts';

const DROPPED_AT_ONCE = 50;

/** `versions` are those of all secrets. What belongs to a change under way is left for a later call. */
export async function cleanEarlierRecords(
  parts: StoreParts,
  versions: readonly LayerVersion[],
): Promise<void> {
  const { table, writer } = parts;
  const layers = new Map(versions.filter(showsDigests).map((version) => [toLayerKey(version), version]));

  // A change's record cannot be written again, because its revision gives it its place among the others.
  const isEarlier = (version: LayerVersion) =>
    showsDigests(version) || (version.secret && version.deleted && layers.has(toLayerKey(version)));
  const changes = table
    .listChanges()
    .filter(({ progress, layers }) => progress.done && layers.some(isEarlier));
  for (const some of cut(changes, DROPPED_AT_ONCE))
    await writer.amend(async () =>
      some
        .flatMap(({ id }) => [toLiveKey('changes', id), toLiveKey('progress', id)])
        .map((key) => remove({ key })),
    );

  for (const id of layers.values()) await writer.amend(() => planLayer(parts, id));
}

async function planLayer({ store, table }: StoreParts, id: LayerId): Promise<RequestOp[]> {
  const head = table.getHead(id);
  const isBusy = table.listPending().some(({ layers }) => layers.some(showsDigests));
  if (!head || isBusy) return [];

  const tokens = new Map<string, string>();
  const hide = (digest: string | undefined) => {
    if (digest === undefined || isToken(digest)) return digest;
    return tokens.getOrInsert(digest, toToken(`${head.last}.${tokens.size}`));
  };
  const clean = (version: LayerVersion): LayerVersion => {
    const { fields: _fields, reason: _reason, hash, sourceHash, ...rest } = version;
    return { ...rest, hash: hide(hash), sourceHash: hide(sourceHash) };
  };

  const history = decodeHistory((await store.range(toHistorySpan(id))).kvs);
  const earlier = history.filter((version) => showsDigests(version) || (version.secret && version.deleted));
  const records = earlier.map((version) => putRecord(toVersionKey(id, version.version), clean(version)));
  if (!head.current?.secret) return records;

  const cleaned = { ...head, current: clean(head.current), applied: hide(head.applied) };
  return [...records, putRecord(toLiveKey('heads', toLayerKey(id)), cleaned)];
}
