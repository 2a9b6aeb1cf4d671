import { type ConfigFormat, unless } from '@muster/contract';
import type { ConfigWorker } from '../worker/config-worker.ts';
import type { Selection } from './layer-id.ts';
import type { Change, Version } from './records.ts';
import { SizedCache } from './sized-cache.ts';
import type { ConfigTable } from './table.ts';
import { ENTRY_CHARS, type Text, type Texts } from './texts.ts';

/** What a reader gets. The same versions give the same object while it is in use, so that its encodings can be kept in a `WeakMap`. */
export type Value = {
  /** It is absent if no layer exists. */
  readonly json: string | undefined;
  /** Equal values have equal hashes, whichever versions they come from. */
  readonly hash: string;
  /** The versions that were merged, the lowest first. */
  readonly layers: readonly Version[];
  readonly secret: boolean;
};

const NO_VALUE: Value = { json: undefined, hash: '', layers: [], secret: false };
const CACHE_CHARS = 32 * 1024 * 1024;

/** Merges layers, and keeps the results. It checks no permissions. */
export class MergedValues {
  readonly #table: ConfigTable;
  readonly #texts: Texts;
  readonly #worker: ConfigWorker;
  readonly #cache = new SizedCache<Value>(CACHE_CHARS);
  readonly #merging = new Map<string, Promise<Value>>();

  constructor(table: ConfigTable, texts: Texts, worker: ConfigWorker) {
    this.#table = table;
    this.#texts = texts;
    this.#worker = worker;
  }

  /** Resolves with a reader's value in the table's revision, or with what it would be after the promotion of `change`. */
  async resolve(selection: Selection, change?: Change): Promise<Value> {
    const merge = async () => this.merge(this.#table.select(selection, change), selection.format);
    const value = await unless('READ_OVERTAKEN', merge());
    if (value) return value;

    await this.#table.sync();
    return merge();
  }

  /**
   * With a `format`, the value may be a string with a file's content, so that offers, trials and caches treat it like any text.
   * Rejects with READ_OVERTAKEN if one of the versions has been dropped from its history.
   */
  merge(layers: readonly Version[], format?: ConfigFormat): Value | Promise<Value> {
    if (layers.length === 0) return NO_VALUE;

    const key = [format, ...layers.map(({ textId }) => textId)].join();
    const known = this.#cache.get(key) ?? this.#merging.get(key);
    if (known) return known;

    const merging = this.#loadAndMerge(key, layers, format).finally(() => this.#merging.delete(key));
    this.#merging.set(key, merging);
    return merging;
  }

  async #loadAndMerge(
    key: string,
    layers: readonly Version[],
    format: ConfigFormat | undefined,
  ): Promise<Value> {
    const texts = await Promise.all(layers.map((version) => this.#texts.load(version)));
    const spellings = texts.map((text, at) => ({ ...text, format: layers[at]?.format }));
    const top = layers.at(-1) as Version;
    const isAsStored = layers.length === 1 && format === undefined;
    const { json, hash } = isAsStored
      ? { json: (texts[0] as Text).json, hash: top.hash as string }
      : await this.#worker.run({ readersOf: top.name }, 'merge', spellings, format);

    const value = { json, hash, layers, secret: layers.some(({ secret }) => secret) };
    this.#cache.set(key, value, ENTRY_CHARS + json.length);
    return value;
  }
}
