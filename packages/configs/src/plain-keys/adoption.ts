/** Makes versions of direct writes. */
import { abridged, groupBy, orElse } from '@muster/base';
import { abridgeFields, createChangeId } from '../store/drafts.ts';
import { toDefaultLayer } from '../store/layer-id.ts';
import type { StoreParts } from '../store/parts.ts';
import { type PlainValue, readPlainValue } from '../store/plain-value.ts';
import {
  findFallback,
  type Head,
  hashSource,
  hashValue,
  ifExists,
  isPromoted,
  type Version,
} from '../store/records.ts';
import { HISTORY } from '../store/settle.ts';
import { measureText, type Text } from '../store/texts.ts';
import type { Draft } from '../store/writer.ts';
import { listDifferences } from '../values/index.ts';
import { decodeCopy, type PlainWrite } from './plain-write.ts';

/** The record of one change takes the versions of as many names as fit into these estimated bytes. */
const RECORD = { bytes: 1024 * 1024, perVersion: 450 };
const FIELDS_CHARS = 100;
const SAID_CHARS_MAX = 1000;

/** Resolves with the login that has made the write at a revision, if this server knows it. */
type FindAuthor = (revision: number) => Promise<string | undefined>;

/** Adopts writes, which are in the order in which they were made. Those that some server has adopted already are left out. */
export async function adopt(
  parts: StoreParts,
  writes: readonly PlainWrite[],
  findAuthor: FindAuthor,
  epoch: string,
) {
  for (const names of cutByRecord([...groupBy(writes, ({ name }) => name).values()])) {
    let latest: { readonly basis: string; readonly draft: Draft | undefined } | undefined;
    await parts.writer.propose(async () => {
      const { table, writer } = parts;
      if (table.epoch !== epoch) return undefined;

      const ids = names.map(([first]) => toDefaultLayer(first?.name ?? ''));
      const describe = (id: (typeof ids)[number]) =>
        [table.getHead(id)?.sequence, writer.findNextNumber(id), table.isSecret(id.name)].join();
      const basis = ids.map(describe).join();
      if (latest?.basis !== basis) latest = { basis, draft: await draftAdoption(parts, names, findAuthor) };
      if (!latest.draft) return undefined;

      const promoted = latest.draft.proposal.layers.filter(isPromoted);
      return { ...latest.draft, replaced: [...new Set(promoted.flatMap((id) => table.findOpen(id) ?? []))] };
    });
  }
}

function cutByRecord(names: readonly PlainWrite[][]): PlainWrite[][][] {
  const parts: PlainWrite[][][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const all of names) {
    // The last write may only repeat the one before it.
    const writes = all.slice(-HISTORY.versions - 1);
    const measure = ({ name, copy }: PlainWrite) =>
      RECORD.perVersion + 3 * name.length + Math.min(copy?.value.length ?? 0, 6 * SAID_CHARS_MAX);
    const added = writes.reduce((sum, write) => sum + measure(write), 0);
    if (bytes + added > RECORD.bytes) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(writes);
    bytes += added;
  }
  return parts;
}

async function draftAdoption(parts: StoreParts, names: readonly PlainWrite[][], findAuthor: FindAuthor) {
  const { table, texts, store } = parts;
  const id = createChangeId(store.session.context.prng);
  const startedAt = new Date(store.clock.wallMs()).toISOString();
  const draft = {
    proposal: { id, startedAt, layers: [] as Version[] },
    texts: new Map<string, Text>(),
    replaced: [],
  };

  const layers = names.map(([first]) => toDefaultLayer(first?.name ?? ''));
  const values = await Promise.all(layers.map((layer) => texts.loadJson(table.getCurrent(layer))));
  for (const [at, layer] of layers.entries()) {
    const head = table.getHead(layer);
    const line = new Lineage(parts, layer.name, values[at]);
    for (const write of names[at] ?? []) {
      if (head && write.revision <= head.seenRevision) continue;

      const textId = `${id}/${draft.proposal.layers.length}`;
      const made = line.add(write, { textId, at: startedAt, by: await findAuthor(write.revision) });
      if (made) draft.proposal.layers.push(made.version);
      if (made?.text) draft.texts.set(textId, made.text);
      await store.pause();
    }
  }
  return draft.proposal.layers.length > 0 ? draft : undefined;
}

/** Follows one name from its head through its writes. */
class Lineage {
  readonly #name: string;
  readonly #isSecret: boolean;
  /** A key that has never held JSON is no configuration. */
  #isConfig: boolean;
  /** Imported versions keep their numbers, unless the name has given out some. */
  readonly #keepsNumbers: boolean;
  #next: number;
  #current: Version | undefined;
  #json: string | undefined;
  #invalid: Head['invalid'];
  readonly #made = new Map<number, Version>();

  constructor({ table, writer }: StoreParts, name: string, json: string | undefined) {
    const id = toDefaultLayer(name);
    const head = table.getHead(id);
    this.#name = name;
    this.#isSecret = table.isSecret(name);
    this.#isConfig = head !== undefined;
    this.#keepsNumbers = !head && !table.findLatest(id);
    this.#next = writer.findNextNumber(id);
    this.#current = table.getPromoted(id);
    this.#json = json;
    this.#invalid = head?.invalid;
  }

  add(
    write: PlainWrite,
    context: { textId: string; at: string; by: string | undefined },
  ): { version: Version; text?: Text | undefined } | undefined {
    const copy = write.copy && decodeCopy(write.copy);
    const isKept = write.isImported === true && copy !== undefined;
    const text = write.value && (isKept ? readKeptValue(write.value) : readPlainValue(write.value));
    this.#isConfig ||= copy !== undefined || (text !== undefined && text.reason === undefined);
    if (!this.#isConfig) return undefined;

    const common = this.#describe(write, text);
    if (!isKept && this.#repeats(common)) return { version: { ...common, repeats: true } };

    const number = isKept && this.#keepsNumbers ? copy.number : Math.max(this.#next, copy?.number ?? 0);
    const said = (value: string | undefined) => value && abridged(value, SAID_CHARS_MAX).toWellFormed();
    const restored = this.#made.get(copy?.restores ?? 0);
    const version: Version = {
      ...common,
      ...(text && { textId: context.textId, bytes: measureText(text) }),
      ...(write.isImported
        ? { imported: true, by: said(copy?.by), at: said(copy?.at) }
        : { by: context.by, for: said(copy?.by), at: context.at }),
      version: number,
      note: said(copy?.note),
      restores: copy?.restores,
      copied: number === copy?.number || undefined,
      before: this.#current?.version,
      fallback: restored ? restored.fallback : findFallback(this.#current, common.sourceHash),
      fields: text?.reason ? undefined : abridgeFields(listDifferences(this.#json, text?.json), FIELDS_CHARS),
    };
    this.#advance(version, text);
    return { version, text };
  }

  #describe({ revision }: PlainWrite, text: PlainValue | undefined): Version {
    const common = {
      ...toDefaultLayer(this.#name),
      version: this.#next,
      revision,
      secret: this.#isSecret || undefined,
    };
    if (!text) return { ...common, state: 'promoted', deleted: true };

    const written = { ...common, format: 'json', sourceHash: hashSource('json', text.source) } as const;
    if (text.reason) return { ...written, state: 'invalid', reason: text.reason };
    return { ...written, state: 'promoted', hash: hashValue(text.json) };
  }

  #repeats({ state, deleted, hash, sourceHash }: Version): boolean {
    const current = ifExists(this.#current);
    if (deleted) return current === undefined;
    if (state === 'invalid') return sourceHash === this.#invalid?.sourceHash;
    // The key holds the value of a text in another format, which writing that value again must not replace.
    return current?.sourceHash === sourceHash || (current?.hash === hash && current?.format !== 'json');
  }

  #advance(version: Version, text: Text | undefined): void {
    this.#made.set(version.version, version);
    this.#next = Math.max(this.#next, version.version + 1);
    this.#invalid = version.state === 'invalid' ? version : undefined;
    if (this.#invalid) return;

    this.#current = version;
    this.#json = text?.json;
  }
}

/** Earlier releases accepted a repeated name, and their programs used its last value. */
function readKeptValue(value: Uint8Array): PlainValue {
  const read = readPlainValue(value);
  const again =
    read.reason && orElse(() => readPlainValue(JSON.stringify(JSON.parse(read.source))), undefined);
  return again && !again.reason ? { source: read.source, json: again.json } : read;
}
