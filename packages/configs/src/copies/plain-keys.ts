/** Tells a plain key under `config/` from a copy, so that its name's readers never take it for a missing value. */
import { describePublishing, isOnlyAdopted, KvError } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { toDefaultLayer, toLayerKey } from '../store/layer-id.ts';
import { toPlainKey } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { decodeRecord, ifExists, type LayerHead, toLiveKey } from '../store/records.ts';

/** A copy is written and deleted together with its head, so one read of both tells it from a plain key, whatever the table shows. */
export async function filterPlainKeys({ store }: StoreParts, names: readonly string[]): Promise<string[]> {
  const found = await store.readAll(
    names.flatMap((name) => [
      { key: toPlainKey(name), keysOnly: true },
      { key: toLiveKey('heads', toLayerKey(toDefaultLayer(name))) },
    ]),
  );
  const hasCopy = ([kv]: readonly KeyValue[] = []) => {
    const head = kv && decodeRecord<LayerHead>(kv.value);
    return ifExists(head?.current) !== undefined && !isOnlyAdopted(head?.current, head);
  };
  return names.filter((_, at) => found[2 * at]?.length && !hasCopy(found[2 * at + 1]));
}

/** See `PlainKeys.refuseToRead`. */
export async function refusePlainKeys(parts: StoreParts, names: readonly string[]): Promise<void> {
  const [name] = await filterPlainKeys(parts, names);
  if (name !== undefined) throw createPlainKeyError(name);
}

export function createPlainKeyError(name: string): KvError {
  const detail = `config/${name} is a plain key, and no configuration: ${describePublishing(name)}`;
  return new KvError('INVALID_CONFIG', { detail });
}
