/** Carries the versions of changes that have ended into their layers' heads, histories and copies. Repeating a part does no harm. */
import { equalBytes, toSpan, utf8 } from '@muster/base';
import { configVersionsPrefix, ifModRevision } from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import { isDefaultLayer, type LayerId, toLayerId, toLayerKey } from './layer-id.ts';
import { alone, cut, type OwnStore, toPlainKey, type Unit } from './own-store.ts';
import {
  decodeRecord,
  ifExists,
  isPromoted,
  type LayerHead,
  type LayerVersion,
  OWN_REVISION,
  put,
  putRecord,
  remove,
  renameState,
  toHistorySpan,
  toLiveKey,
  toTextsPrefix,
  toVersionKey,
} from './records.ts';
import type { ConfigTable } from './table.ts';
import type { ConfigText, Texts } from './texts.ts';

/** The bounds of a layer's history. The current version and the target of a rollback stay in any case. */
export const HISTORY = { versions: 100, bytes: 16 * 1024 * 1024, bytesOnceDeleted: 1024 * 1024 };
/** This many layers are planned at a time, and this many keys that may be large are read in one call. */
const LAYERS = { planned: 120, read: 30 };
const WHITE_SPACE = utf8(' \t\r\n');

type Parts = { readonly store: OwnStore; readonly table: ConfigTable; readonly texts: Texts };

/** What the settling of one layer depends on. */
type Facts = {
  readonly head: LayerHead;
  /** The ended versions, the oldest first. */
  readonly ended: readonly LayerVersion[];
  /** The stored versions, if some of them may have to go. */
  readonly history: readonly LayerVersion[] | undefined;
  /** The key `config/NAME`, if it exists and may have to be written. */
  readonly plain: KeyValue | undefined;
  /** The text of the version that will be current, if the key may have to be written and that is no secret. */
  readonly text: ConfigText | undefined;
};

/** Yields the writes for some layers at a time. */
export async function* planSettling(parts: Parts, versions: readonly LayerVersion[]): AsyncGenerator<Unit[]> {
  const byLayer = Map.groupBy(versions, toLayerKey);
  for (const some of cut([...byLayer.values()], LAYERS.planned))
    yield (await gatherFacts(parts, some)).flatMap(settleLayer);
}

export function decodeHistory(kvs: readonly KeyValue[]): LayerVersion[] {
  return kvs.flatMap(({ value }) => decodeRecord<LayerVersion>(value) ?? []).map(renameState);
}

async function gatherFacts(
  { store, table, texts }: Parts,
  layers: readonly LayerVersion[][],
): Promise<Facts[]> {
  const known = layers.map((versions) => {
    const id = versions[0] as LayerVersion;
    const head = table.getHead(id);
    const ended = versions.toSorted((a, b) => a.version - b.version);
    return { head: head ?? createHead(id), ended };
  });
  // A layer's head is written last, so it shows whether an earlier attempt has finished the layer.
  const open = known.filter(({ head, ended }) => head.sequence !== ended[0]?.sequence);

  const toTrim = open.filter(({ head, ended }) => mayOutgrow(head, ended));
  const toCopy = open.filter(({ head, ended }) => writesKey(head, ended));
  const [histories, plains] = await Promise.all([
    store.readAll(
      toTrim.map(({ head }) => toHistorySpan(head)),
      LAYERS.read,
    ),
    store.readAll(
      toCopy.map(({ head }) => ({ key: toPlainKey(head.name) })),
      LAYERS.read,
    ),
  ]);

  const loadText = (layer: (typeof open)[number]) => {
    const current = toCopy.includes(layer) ? ifExists(findCurrent(layer.head, layer.ended)) : undefined;
    return current && !current.secret ? texts.load(current) : undefined;
  };
  return Promise.all(
    open.map(async (layer) => {
      const history = histories[toTrim.indexOf(layer)];
      const plain = plains[toCopy.indexOf(layer)]?.[0];
      return {
        ...layer,
        history: history && decodeHistory(history),
        plain,
        text: await loadText(layer),
      };
    }),
  );
}

function createHead(id: LayerId): LayerHead {
  return { ...toLayerId(id), last: 0, kept: { count: 0, bytes: 0 }, keyRevision: 0, seenRevision: 0 };
}

const findCurrent = (head: LayerHead, ended: readonly LayerVersion[]) =>
  ended.findLast(isPromoted) ?? head.current;

/** A promotion writes the key. What was found in the key stays there, unless it is refused as a copy or is a secret. */
function writesKey(head: LayerHead, ended: readonly LayerVersion[]): boolean {
  const hasCopy = ifExists(findCurrent(head, ended)) !== undefined;
  const isDue = (version: LayerVersion) =>
    version.revision === undefined
      ? isPromoted(version)
      : version.secret || (hasCopy && version.state === 'refused');
  return isDefaultLayer(head) && ended.some(isDue);
}

/** Whether a key's value is this text or its JSON. A pipe from `ctl get` adds a line break, which does not count. */
export function holdsText(value: Uint8Array, { source, json }: ConfigText): boolean {
  const bytes = (text: string) => utf8(text.trimEnd());
  const end = value.findLastIndex((byte) => !WHITE_SPACE.includes(byte)) + 1;
  return [source, json].some((text) => equalBytes(bytes(text), value.subarray(0, end)));
}

const sumBytes = (versions: readonly LayerVersion[]) =>
  versions.reduce((sum, { bytes = 0 }) => sum + bytes, 0);

/** Only a client's deletion frees room. */
const getBytesMax = (current: LayerVersion | undefined) =>
  current?.deleted && current.revision === undefined ? HISTORY.bytesOnceDeleted : HISTORY.bytes;

function mayOutgrow(head: LayerHead, ended: readonly LayerVersion[]): boolean {
  const { kept, current } = head;
  const bytesMax = getBytesMax(findCurrent(head, ended));
  const isLarge = kept.count + ended.length > HISTORY.versions || kept.bytes + sumBytes(ended) > bytesMax;
  return isLarge || [current, ...ended].some((version) => version?.secret ?? version?.purges);
}

function settleLayer(facts: Facts): Unit[] {
  const head = facts.ended.reduce(advanceHead, facts.head);
  const added = facts.ended.filter(({ repeats }) => !repeats);
  const isAdded = ({ version }: LayerVersion) => added.some((other) => other.version === version);

  const stored = facts.history?.filter((version) => !isAdded(version));
  const before = stored ? { count: stored.length, bytes: sumBytes(stored) } : facts.head.kept;
  const surplus = stored ? findSurplus([...stored, ...added], head.current) : [];
  // One transaction cannot both put and delete a key.
  const dropped = surplus.filter((version) => !isAdded(version));
  const kept = {
    count: before.count + added.length - dropped.length,
    bytes: before.bytes + sumBytes(added) - sumBytes(dropped),
  };

  return [
    ...added.map((version) => alone(putRecord(toVersionKey(version, version.version), version))),
    ...dropped.map((version) => ({ ops: removeVersion(version, head) })),
    putHead({ ...head, kept }, facts),
  ];
}

function advanceHead(head: LayerHead, ended: LayerVersion): LayerHead {
  const { fields: _fields, services: _services, ...current } = ended;
  const { version, revision, sequence, sourceHash } = ended;
  const isFound = revision !== undefined;
  const seen = isFound && { keyRevision: ended.deleted ? 0 : revision, seenRevision: revision };
  if (ended.repeats) return { ...head, ...seen, sequence };

  const next = { ...head, ...seen, sequence, last: Math.max(head.last, version) };
  if (!isPromoted(ended)) return next;

  const hasCopies = isFound ? (head.hasCopies ?? ended.copied) : true;
  return { ...next, current, hasCopies, ...(ended.applied && { applied: sourceHash, owner: ended.owner }) };
}

/** Chooses the versions that a history has no room for. `all` has the oldest first. */
function findSurplus(all: readonly LayerVersion[], current: LayerVersion | undefined): LayerVersion[] {
  const isCurrent = ({ version }: LayerVersion) => version === current?.version;
  if (current?.purges) return all.filter(({ version }) => version < current.version);
  if (current?.secret) {
    const isKept = (version: LayerVersion) =>
      version.secret && (version.version === current.before || version === all.at(-1));
    return all.filter((version) => !isCurrent(version) && !isKept(version));
  }

  // What was a secret before the name was deleted must not become readable with the new configuration.
  const surplus = all.filter((version) => version.secret && version.version < (current?.version ?? 0));
  let count = all.length - surplus.length;
  let bytes = sumBytes(all) - sumBytes(surplus);
  for (const version of all.slice(0, -1)) {
    if (count <= HISTORY.versions && bytes <= getBytesMax(current)) break;
    if (isCurrent(version) || version.version === current?.fallback || surplus.includes(version)) continue;
    surplus.push(version);
    count--;
    bytes -= version.bytes ?? 0;
  }
  return surplus;
}

export function removeVersion(version: LayerVersion, head: LayerHead): RequestOp[] {
  return [
    remove({ key: toVersionKey(version, version.version) }),
    ...(version.textId ? [remove(toSpan(toTextsPrefix(version.textId)))] : []),
    ...(isDefaultLayer(head) && head.hasCopies ? [remove({ key: toFormerCopyKey(version) })] : []),
  ];
}

/** Earlier releases have copied each version to this key. */
const toFormerCopyKey = ({ name, version }: LayerVersion) => utf8(`${configVersionsPrefix(name)}${version}`);

/** `config/NAME` is written only together with its head, which tells that write from anybody else's. */
function putHead(settled: LayerHead, { head: before, plain, ended, text }: Facts): Unit {
  const headKey = toLiveKey('heads', toLayerKey(settled));
  if (!writesKey(before, ended)) return alone(putRecord(headKey, settled));

  const head = { ...settled, invalid: undefined };
  const key = toPlainKey(head.name);
  const keyRevision = plain?.modRevision ?? 0;
  const copies = head.current?.secret ? [remove(toSpan(configVersionsPrefix(head.name)))] : [];
  // Somebody has written past the guard. `copies/repair.ts` keeps that as a version before it restores the key.
  const wouldLose = plain ? !(text && holdsText(plain.value, text)) : ifExists(before.current) && text;
  if (keyRevision !== head.keyRevision && wouldLose) return { ops: [putRecord(headKey, head), ...copies] };

  const value = text && utf8(text.json);
  const isSame = plain && value ? plain.lease === 0n && equalBytes(plain.value, value) : !plain && !value;
  if (isSame) return { ops: [putRecord(headKey, { ...head, keyRevision }), ...copies] };

  const written = { ...head, keyRevision: value ? OWN_REVISION : 0, seenRevision: OWN_REVISION };
  const ops = [putRecord(headKey, written), value ? put(key, value) : remove({ key }), ...copies];
  return { ops, compare: [ifModRevision(key, keyRevision)] };
}
