/** Finds the writes under `config/` that no watch has shown: those from before a server's start, and the history of earlier releases. */
import { toSpan, utf8 } from '@muster/base';
import { CONFIG_PREFIX, configVersionsPrefix, formatEpoch, unless } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import type { Position } from '@muster/registry';
import { SCAN_LIMITS, scan } from '@muster/store-access';
import { toDefaultLayer } from '../store/layer-id.ts';
import { type OwnStore, toPlainKey } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { looksLikeJson } from '../store/plain-value.ts';
import { HISTORY } from '../store/settle.ts';
import { decodeCopy, type PlainWrite, parsePlainKey } from './plain-write.ts';

const SCAN_MS = 600_000;

/** Lists the names whose keys differ from what their heads account for. Of those without a head, at most `room` are listed. */
export async function findUnaccounted(
  { store, table }: StoreParts,
  room: number,
): Promise<Position & { names: string[] }> {
  const { session } = store;
  const found = { known: new Set<string>(), unknown: new Set<string>() };
  const absent = new Set(
    table.listNames().filter((name) => table.getHead(toDefaultLayer(name))?.keyRevision),
  );

  const examine = ({ key, value, modRevision }: KeyValue) => {
    const { name, isCopy } = parsePlainKey(key) ?? {};
    if (name === undefined) return;

    const head = table.getHead(toDefaultLayer(name));
    if (!isCopy) absent.delete(name);
    if (head ? !isCopy && head.keyRevision !== modRevision : isCopy) found.known.add(name);
    else if (!head && found.unknown.size < room && looksLikeJson(value)) found.unknown.add(name);
  };

  const position = { epoch: '', revision: 0 };
  await session.call(async (call) => {
    for await (const slice of scan(session.context.api, { span: toSpan(CONFIG_PREFIX) }, SCAN_LIMITS, call)) {
      position.revision = slice.revision;
      position.epoch ||= formatEpoch(slice.header);
      for (const kv of slice.kvs) examine(kv);
      if (slice.more) await store.pause();
    }
  }, SCAN_MS);
  return { ...position, names: [...new Set([...absent, ...found.known, ...found.unknown])] };
}

/** Lists the writes of a name up to `revision` that its head lacks, as far as the store remembers them, and at most `depth`. */
export async function readWrites(
  { store, table }: StoreParts,
  name: string,
  revision: number,
  depth: number,
): Promise<PlainWrite[]> {
  const head = table.getHead(toDefaultLayer(name));
  const [kept = []] = head ? [] : await readKeptWrites(store, [name], revision);
  const since = head?.seenRevision ?? kept.at(-1)?.revision ?? 0;
  const key = toPlainKey(name);
  const isImported = !head;

  const [current] = (await store.range({ key, revision })).kvs;
  if (!current)
    return head?.keyRevision || kept.length > 0
      ? [...kept, { name, revision, value: undefined, isImported }]
      : [];
  if (!head && kept.length === 0 && !looksLikeJson(current.value)) return [];

  const kvs = [current];
  for (let kv = current, bytes = 0; kv.version > 1 && kvs.length < depth && bytes < HISTORY.bytes / 2;) {
    const earlier = (await unless('COMPACTED', store.range({ key, revision: kv.modRevision - 1 })))?.kvs[0];
    if (!earlier || earlier.modRevision <= since) break;
    kvs.unshift(earlier);
    bytes += earlier.value.length;
    kv = earlier;
  }
  return [
    ...kept,
    ...kvs.map(({ modRevision, value }) => ({ name, revision: modRevision, value, isImported })),
  ];
}

/** Reads the versions that an earlier release has kept in `config/NAME@N` up to `revision`, for each name the oldest first. */
export async function readKeptWrites(
  store: OwnStore,
  names: readonly string[],
  revision: number,
): Promise<PlainWrite[][]> {
  const spans = names.map((name) => ({ ...toSpan(configVersionsPrefix(name)), maxModRevision: revision }));
  return (await store.readAll(spans, 20)).map((kvs, at) => {
    const decoded = kvs.flatMap((copy) => {
      const version = parsePlainKey(copy.key)?.isCopy ? decodeCopy(copy) : undefined;
      return version ? [{ copy, ...version }] : [];
    });
    return decoded
      .sort((a, b) => a.number - b.number)
      .map(({ copy, text }) => ({
        name: names[at] as string,
        revision: copy.modRevision,
        value: utf8(text),
        copy,
        isImported: true,
      }));
  });
}
