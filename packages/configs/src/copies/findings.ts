/** What the servers have found in keys under `config/`, as versions that no client has asked for and that have no rollout. */
import { hideDigests } from '../store/digests.ts';
import { createChangeId } from '../store/drafting/drafts.ts';
import type { Content } from '../store/edits.ts';
import { toDefaultLayer } from '../store/layer-id.ts';
import { toPlainKey } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import type { LayerVersion } from '../store/records.ts';
import { type ConfigText, measureText } from '../store/texts.ts';
import type { ChangeDraft } from '../store/writer.ts';

/** One draft takes no further names beyond these sizes of its record and its texts. */
const BYTES_MAX = { record: 256 * 1024, texts: 16 * 1024 * 1024 };
/** This many keys, which may be large, are read in one call. */
const READ_AT_ONCE = 30;

/** The state of `config/NAME`. For a key that is absent, `revision` is that of the read. */
export type Sighting = {
  readonly name: string;
  readonly revision: number;
  readonly value: Uint8Array | undefined;
};

/** Reads the keys of a few names at one revision. */
async function sightKeys({ store }: StoreParts, names: readonly string[]): Promise<Sighting[]> {
  const { header, responses } = await store.txn({
    ops: names.map((name) => ({ type: 'range', range: { key: toPlainKey(name) } })),
  });
  return responses.map((response, at) => {
    const kv = response.type === 'range' ? response.range.kvs[0] : undefined;
    return { name: names[at] as string, revision: kv?.modRevision ?? header.revision ?? 0, value: kv?.value };
  });
}

/** Collects the versions of one draft. */
export class FoundVersions {
  readonly #parts: StoreParts;
  readonly #id: string;
  readonly #startedAt: string;
  readonly #versions: LayerVersion[] = [];
  readonly #texts = new Map<string, ConfigText>();
  readonly #bytes = { record: 0, texts: 0 };

  constructor(parts: StoreParts) {
    this.#parts = parts;
    this.#id = createChangeId(parts.store.session.context.prng);
    this.#startedAt = new Date(parts.store.clock.wallMs()).toISOString();
  }

  get isFull(): boolean {
    return this.#bytes.record >= BYTES_MAX.record || this.#bytes.texts >= BYTES_MAX.texts;
  }

  /** Resolves with `undefined` for a key that is absent. */
  async read({ name, value }: Sighting): Promise<Content | undefined> {
    return value && this.#parts.worker.run({ readersOf: name }, 'readStoredValue', value);
  }

  /** Adds the next version of a name's default layer, unless `fields` say otherwise. Without `content` that is a deletion. */
  add(
    { name, revision }: Sighting,
    content: Content | undefined,
    fields: Partial<LayerVersion>,
  ): LayerVersion {
    const { table, writer } = this.#parts;
    const id = toDefaultLayer(name);
    const { format, hash, sourceHash } = content ?? {};
    const version = hideDigests({
      ...id,
      version: writer.findNextNumber(id),
      revision,
      at: this.#startedAt,
      before: table.getPromoted(id)?.version,
      secret: table.isSecret(name) || undefined,
      ...(content ? { format, hash, sourceHash } : { deleted: true }),
      ...(content && !fields.repeats && this.#addText(content)),
      ...fields,
    });
    this.#versions.push(version);
    this.#bytes.record += Buffer.byteLength(JSON.stringify(version));
    return version;
  }

  /** Returns `undefined` if nothing was added. */
  toDraft(): ChangeDraft | undefined {
    const proposal = { id: this.#id, startedAt: this.#startedAt, layers: this.#versions };
    return this.#versions.length > 0 ? { proposal, texts: this.#texts, replaced: [] } : undefined;
  }

  #addText(text: ConfigText): Pick<LayerVersion, 'textId' | 'bytes'> {
    const textId = `${this.#id}/${this.#versions.length}`;
    const bytes = measureText(text);
    this.#texts.set(textId, text);
    this.#bytes.texts += bytes;
    return { textId, bytes };
  }
}

/** Adds what a key shows, if anything. */
type Examine = (findings: FoundVersions, key: Sighting) => Promise<void>;

/** Examines the keys of names, from the first on, until a draft is full. Resolves with that, and with the names that are left. */
export async function examineKeys(parts: StoreParts, names: readonly string[], examine: Examine) {
  const findings = new FoundVersions(parts);
  let count = 0;
  while (count < names.length && !findings.isFull)
    for (const key of await sightKeys(parts, names.slice(count, count + READ_AT_ONCE))) {
      if (findings.isFull) break;
      await examine(findings, key);
      count++;
    }
  return { draft: findings.toDraft(), left: names.slice(count) };
}

/** Examines the keys of all names on a current table, and writes the findings in as many drafts as they need. */
export async function writeFindings(
  parts: StoreParts,
  names: readonly string[],
  examine: Examine,
): Promise<void> {
  for (let due = names, left = names; due.length > 0; due = left)
    await parts.writer.propose(async () => {
      const examined = await examineKeys(parts, due, examine);
      left = examined.left;
      return examined.draft;
    });
}
