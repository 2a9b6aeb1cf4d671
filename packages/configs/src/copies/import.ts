/** Imports the configurations of 1.0.0-rc.2, which had their value in `config/NAME` and their versions in `config/NAME@N`. */
import { abridged, toSpan, utf8, utf8Text } from '@muster/base';
import { configVersionsPrefix, decodeConfigVersion, unless } from '@muster/contract';
import { toDefaultLayer } from '../store/layer-id.ts';
import { type OwnStore, toPlainKey } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { findFallback, type LayerVersion } from '../store/records.ts';
import { HISTORY } from '../store/settle.ts';
import { type FoundVersions, type Sighting, writeFindings } from './findings.ts';
import { parseKeyName } from './key-names.ts';

const FIELDS = { shows: 'values', charsMax: 100 } as const;
const SAID_CHARS_MAX = 1000;

/** A value that `config/NAME` has had. `kept` is what `config/NAME@N` says of it, unless it was put there directly. */
type Write = Sighting & { readonly kept?: NonNullable<ReturnType<typeof decodeConfigVersion>> };

/** Leaves out the names that have no such versions, and those that some server has imported already. */
export function importHistories(parts: StoreParts, names: readonly string[]): Promise<void> {
  const { store, table } = parts;
  return writeFindings(parts, names, async (findings, key) => {
    const id = toDefaultLayer(key.name);
    if (table.getHead(id) || table.findLatest(id)) return;

    const kept = await readKept(store, key.name);
    const last = kept.at(-1);
    if (!last) return;

    const writes = [...kept, ...(await readPutsBetween(store, last.revision, key)), key];
    // The key itself usually repeats the last version.
    await addVersions(parts, findings, writes.slice(-HISTORY.versions - 1));
  });
}

/** Lists a name's versions, the oldest first. */
async function readKept(store: OwnStore, name: string): Promise<Write[]> {
  const { kvs } = await store.range(toSpan(configVersionsPrefix(name)));
  const writes = kvs.flatMap(({ key, value, modRevision: revision }) => {
    const kept = parseKeyName(key) && decodeConfigVersion(utf8Text(key), utf8Text(value));
    return kept ? [{ name, revision, value: utf8(kept.text), kept }] : [];
  });
  return writes.sort((a, b) => a.kept.number - b.kept.number);
}

/** Lists the values that a key had after the revision `since` and before its present one, as far as the store remembers them. */
async function readPutsBetween(store: OwnStore, since: number, present: Sighting): Promise<Write[]> {
  const { name } = present;
  const puts: Write[] = [];
  let { revision } = present;
  for (let bytes = 0; revision > since && puts.length < HISTORY.versions && bytes < HISTORY.bytes / 2;) {
    const read = await unless('COMPACTED', store.range({ key: toPlainKey(name), revision: revision - 1 }));
    const [earlier] = read?.kvs ?? [];
    if (!earlier || earlier.modRevision <= since) break;

    revision = earlier.modRevision;
    puts.unshift({ name, revision, value: earlier.value });
    bytes += earlier.value.length;
  }
  return puts;
}

async function addVersions(
  { worker }: StoreParts,
  findings: FoundVersions,
  writes: readonly Write[],
): Promise<void> {
  const added = new Map<number, LayerVersion>();
  let current: { readonly version: LayerVersion; readonly json: string | undefined } | undefined;
  let last = 0;
  for (const write of writes) {
    const { kept } = write;
    const content = await findings.read(write);
    const number = kept?.number ?? last + 1;
    if (!kept && content?.sourceHash === current?.version.sourceHash) {
      findings.add(write, content, { version: number, state: 'promoted', repeats: true });
      continue;
    }

    const isUsable = content === undefined || content.format === 'json';
    const restored = added.get(kept?.restores ?? 0);
    const version = findings.add(write, content, {
      ...(isUsable ? { state: 'promoted' } : { state: 'refused', reason: 'it is not JSON' }),
      ...{ by: bound(kept?.by), at: bound(kept?.at), note: bound(kept?.note), restores: kept?.restores },
      version: number,
      imported: true,
      copied: kept && true,
      before: current?.version.version,
      fallback: restored ? restored.fallback : findFallback(current?.version, content?.sourceHash),
      fields: await worker.run(
        { readersOf: write.name },
        'summarize',
        toStack(current?.json),
        toStack(content?.json),
        FIELDS,
      ),
    });
    added.set(number, version);
    last = number;
    if (isUsable) current = { version, json: content?.json };
  }
}

const toStack = (json: string | undefined) => (json === undefined ? [] : [json]);

/** Any client could write these keys. */
const bound = (said: string | undefined) => said && abridged(said, SAID_CHARS_MAX).toWellFormed();
