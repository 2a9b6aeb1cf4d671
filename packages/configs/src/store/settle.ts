/** Carries the versions of changes that have ended into their layers' heads, histories and copies. Repeating a part does no harm. */
import { equalBytes, groupBy, toSpan, utf8 } from '@muster/base';
import { configVersionsPrefix, encodeConfigVersion, ifModRevision } from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import { isDefaultLayer, type LayerId, toLayerId, toLayerKey } from './layer-id.ts';
import { alone, cut, type OwnStore, toPlainKey, type Unit } from './own-store.ts';
import { readPlainValue } from './plain-value.ts';
import {
  decodeRecord,
  type Head,
  isPromoted,
  OWN_REVISION,
  put,
  putRecord,
  remove,
  toHistorySpan,
  toLiveKey,
  toTextsPrefix,
  toVersionKey,
  type Version,
} from './records.ts';
import type { ConfigTable } from './table.ts';
import type { Texts } from './texts.ts';

/** The bounds of a layer's history. The current version and the target of a rollback stay in any case. */
export const HISTORY = { versions: 100, bytes: 16 * 1024 * 1024 };
/** A larger key `config/NAME@N` would not fit into a request, and is left out. */
const COPY_BYTES_MAX = 1400 * 1024;
/** This many layers are planned at a time, and this many keys that may be large are read in one call. */
const LAYERS = { planned: 120, read: 30 };

type Parts = { readonly store: OwnStore; readonly table: ConfigTable; readonly texts: Texts };

/** What the settling of one layer depends on. */
type Facts = {
  readonly head: Head;
  /** The layer had no head, so nobody has accounted for its key. */
  readonly isNew: boolean;
  /** The ended versions, the oldest first. */
  readonly ended: readonly Version[];
  /** The stored versions, if some of them may have to go. */
  readonly history: readonly Version[] | undefined;
  /** The key `config/NAME`, if it exists and may have to be written. */
  readonly plain: KeyValue | undefined;
  /** The values of the promoted versions of a default layer that is no secret, by their numbers. */
  readonly values: ReadonlyMap<number, string>;
};

/** Yields the writes for some layers at a time. */
export async function* planSettling(parts: Parts, versions: readonly Version[]): AsyncGenerator<Unit[]> {
  const byLayer = groupBy(versions, toLayerKey);
  for (const some of cut([...byLayer.values()], LAYERS.planned))
    yield (await gatherFacts(parts, some)).flatMap(settleLayer);
}

export function decodeHistory(kvs: readonly KeyValue[]): Version[] {
  return kvs.flatMap(({ value }) => decodeRecord<Version>(value) ?? []);
}

async function gatherFacts({ store, table, texts }: Parts, layers: readonly Version[][]): Promise<Facts[]> {
  const known = layers.map((versions) => {
    const id = versions[0] as Version;
    const head = table.getHead(id);
    const ended = versions.toSorted((a, b) => a.version - b.version);
    return { head: head ?? createHead(id), isNew: !head, ended };
  });
  // A layer's head is written last, so it shows whether an earlier attempt has finished the layer.
  const open = known.filter(({ head, ended }) => head.sequence !== ended[0]?.sequence);

  const toTrim = open.filter(({ head, ended }) => mayOutgrow(head, ended));
  const toCopy = open.filter(({ head, ended }) => isDefaultLayer(head) && ended.some(writesKey));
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

  const loadValues = async (ended: readonly Version[]) => {
    const copied = ended.filter((version) => isDefaultLayer(version) && hasCopy(version));
    return new Map(
      await Promise.all(
        copied.map(async (version) => [version.version, (await texts.load(version)).json] as const),
      ),
    );
  };
  return Promise.all(
    open.map(async (layer) => {
      const history = histories[toTrim.indexOf(layer)];
      const plain = plains[toCopy.indexOf(layer)]?.[0];
      return {
        ...layer,
        history: history && decodeHistory(history),
        plain,
        values: await loadValues(layer.ended),
      };
    }),
  );
}

function createHead(id: LayerId): Head {
  return { ...toLayerId(id), last: 0, kept: { count: 0, bytes: 0 }, keyRevision: 0, seenRevision: 0 };
}

const hasCopy = (version: Version) => isPromoted(version) && !version.deleted && !version.secret;
/** The key of a direct write is left as it is, unless it holds a secret. */
const writesKey = (version: Version) =>
  version.revision === undefined ? isPromoted(version) : version.secret === true;
const sumBytes = (versions: readonly Version[]) => versions.reduce((sum, { bytes = 0 }) => sum + bytes, 0);

function mayOutgrow({ kept, current }: Head, ended: readonly Version[]): boolean {
  const isLarge =
    kept.count + ended.length > HISTORY.versions || kept.bytes + sumBytes(ended) > HISTORY.bytes;
  return isLarge || [current, ...ended].some((version) => version?.secret);
}

function settleLayer(facts: Facts): Unit[] {
  const head = facts.ended.reduce(advanceHead, facts.head);
  const added = facts.ended.filter(({ repeats }) => !repeats);
  const isAdded = ({ version }: Version) => added.some((other) => other.version === version);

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
    ...added.flatMap((version) => putVersion(version, head, facts).map(alone)),
    ...dropped.map((version) => ({ ops: removeVersion(version, head) })),
    putHead({ ...head, kept }, facts),
  ];
}

function advanceHead(head: Head, ended: Version): Head {
  const { fields: _fields, services: _services, ...current } = ended;
  const { version, revision, sequence, sourceHash, reason } = ended;
  const isDirect = revision !== undefined;
  const seen = isDirect && { keyRevision: ended.deleted ? 0 : revision, seenRevision: revision };
  if (ended.repeats)
    return { ...head, ...seen, sequence, invalid: ended.state === 'invalid' ? head.invalid : undefined };

  const hasCopies = head.hasCopies ?? ended.copied ?? (isDirect ? undefined : true);
  const next = { ...head, ...seen, sequence, last: Math.max(head.last, version), hasCopies };
  if (ended.state === 'invalid') return { ...next, invalid: { version, sourceHash, reason } };
  if (!isPromoted(ended)) return next;

  return { ...next, current, ...(ended.applied && { applied: sourceHash, owner: ended.owner }), invalid: undefined };
}

/** Chooses the versions that a history has no room for. `all` has the oldest first. */
function findSurplus(all: readonly Version[], current: Version | undefined): Version[] {
  const isCurrent = ({ version }: Version) => version === current?.version;
  if (current?.secret) {
    const isKept = (version: Version) =>
      version.secret && (version.version === current.before || version === all.at(-1));
    return all.filter((version) => !isCurrent(version) && !isKept(version));
  }

  // What was a secret before the name was deleted must not become readable with the new configuration.
  const surplus = all.filter((version) => version.secret && version.version < (current?.version ?? 0));
  let count = all.length - surplus.length;
  let bytes = sumBytes(all) - sumBytes(surplus);
  for (const version of all.slice(0, -1)) {
    if (count <= HISTORY.versions && bytes <= HISTORY.bytes) break;
    if (isCurrent(version) || version.version === current?.fallback || surplus.includes(version)) continue;
    surplus.push(version);
    count--;
    bytes -= version.bytes ?? 0;
  }
  return surplus;
}

const toCopyKey = ({ name, version }: Version) => utf8(`${configVersionsPrefix(name)}${version}`);

function putVersion(version: Version, head: Head, { values }: Facts): RequestOp[] {
  const record = putRecord(toVersionKey(version, version.version), version);
  const text = values.get(version.version);
  if (text === undefined || !head.hasCopies || version.copied || head.current?.secret) return [record];

  const { by, at, note, restores } = version;
  const copy = utf8(encodeConfigVersion({ number: version.version, text, by, at, note, restores }));
  return copy.length > COPY_BYTES_MAX ? [record] : [record, put(toCopyKey(version), copy)];
}

function removeVersion(version: Version, head: Head): RequestOp[] {
  return [
    remove({ key: toVersionKey(version, version.version) }),
    ...(version.textId ? [remove(toSpan(toTextsPrefix(version.textId)))] : []),
    ...(isDefaultLayer(head) && head.hasCopies ? [remove({ key: toCopyKey(version) })] : []),
  ];
}

/** `config/NAME` is written only together with its head, which tells that write from a direct one. */
function putHead(head: Head, facts: Facts): Unit {
  const headKey = toLiveKey('heads', toLayerKey(head));
  const { plain, ended, values, isNew } = facts;
  if (!isDefaultLayer(head) || !ended.some(writesKey)) return alone(putRecord(headKey, head));

  const key = toPlainKey(head.name);
  const keyRevision = plain?.modRevision ?? 0;
  const copies = head.current?.secret ? [remove(toSpan(configVersionsPrefix(head.name)))] : [];
  // A direct write that is not adopted yet came at the same time as this change, and will become the next version.
  const isOverwritten = isNew
    ? plain && !readPlainValue(plain.value).reason
    : keyRevision !== head.keyRevision;
  if (isOverwritten) return { ops: [putRecord(headKey, head), ...copies] };

  const json = values.get(head.current?.version ?? 0);
  const value = json === undefined ? undefined : utf8(json);
  const isSame = plain && value ? plain.lease === 0n && equalBytes(plain.value, value) : !plain && !value;
  if (isSame) return { ops: [putRecord(headKey, head), ...copies] };

  const written = { ...head, keyRevision: value ? OWN_REVISION : 0, seenRevision: OWN_REVISION };
  const ops = [putRecord(headKey, written), value ? put(key, value) : remove({ key }), ...copies];
  return { ops, compare: [ifModRevision(key, keyRevision)] };
}
