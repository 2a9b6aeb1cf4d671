import { SizedCache } from '@muster/base';
import { KvError, unless } from '@muster/contract';
import {
  ConfigTextError,
  type DeliveryFormat,
  hasDocuments,
  hideNames,
  type StackedLayer,
} from '../values/index.ts';
import type { ConfigWorker } from '../worker/config-worker.ts';
import { isToken } from './digest-token.ts';
import type { LayerSelection } from './layer-id.ts';
import type { ChangeRecord, LayerVersion } from './records.ts';
import type { ConfigTable } from './table.ts';
import { ENTRY_CHARS, type Texts } from './texts.ts';

/** What a reader gets. The same versions give the same object while it is in use, so that its encodings can be kept in a `WeakMap`. */
export type Value = {
  /** It is absent if no layer exists. */
  readonly json: string | undefined;
  /** Equal values have equal hashes, whichever versions they come from. */
  readonly hash: string;
  /** The versions that were merged, the lowest first. */
  readonly layers: readonly LayerVersion[];
  readonly secret: boolean;
  /** For a secret, the JSON of the public layers that it is merged with. */
  readonly publicJsons?: readonly string[];
};

const NO_VALUE: Value = { json: undefined, hash: '', layers: [], secret: false };
const CACHE_CHARS = 32 * 1024 * 1024;

const selectPublic = (layers: readonly LayerVersion[], stack: readonly StackedLayer[]): StackedLayer[] =>
  stack.filter((_, at) => !layers[at]?.secret);

/** Merges layers, and keeps the results. It checks no permissions. */
export class MergedValues {
  readonly #table: ConfigTable;
  readonly #texts: Texts;
  readonly #worker: ConfigWorker;
  readonly #cache = new SizedCache<Value | KvError>(CACHE_CHARS);
  readonly #merging = new Map<string, Promise<Value>>();

  constructor(table: ConfigTable, texts: Texts, worker: ConfigWorker) {
    this.#table = table;
    this.#texts = texts;
    this.#worker = worker;
  }

  /** Resolves with a reader's value in the table's revision, or with what it would be after the promotion of `change`. */
  async resolve(selection: LayerSelection, change?: ChangeRecord): Promise<Value> {
    const merge = async () => this.merge(this.#table.select(selection, change), selection.format);
    const value = await unless('READ_OVERTAKEN', merge());
    if (value) return value;

    await this.#table.sync();
    return merge();
  }

  /**
   * With a `format`, the value may be a string with a file's content, so that offers, trials and caches treat it like any text.
   * Rejects with READ_OVERTAKEN if one of the versions has been dropped from its history, and with INVALID_CONFIG if the layers
   * cannot be had in this way.
   */
  merge(layers: readonly LayerVersion[], format?: DeliveryFormat): Value | Promise<Value> {
    if (layers.length === 0) return NO_VALUE;

    // Only a reader knows which names lie on top of each other, so those are checked when it is asked about a change.
    const hasSeveralNames = layers.some(({ name }) => name !== layers[0]?.name);
    const unchecked = layers.filter(
      ({ state, restores }) => hasSeveralNames && state !== 'promoted' && !restores,
    );
    const key = [format, ...[...layers, ...unchecked].map(({ textId }) => textId)].join();
    const known = this.#cache.get(key) ?? this.#merging.get(key);
    if (known) return known instanceof KvError ? Promise.reject(known) : known;

    const merging = this.#loadAndMerge(key, layers, unchecked, format).finally(() =>
      this.#merging.delete(key),
    );
    this.#merging.set(key, merging);
    return merging;
  }

  async #loadAndMerge(
    key: string,
    layers: readonly LayerVersion[],
    unchecked: readonly LayerVersion[],
    format: DeliveryFormat | undefined,
  ): Promise<Value> {
    const loaded = await this.#texts.loadStack(layers);
    const stack = loaded.map((layer, at) => ({
      ...layer,
      isNew: unchecked.includes(layers[at] as LayerVersion),
    }));
    const [top, lowest] = [layers.at(-1) as LayerVersion, stack[0] as StackedLayer];

    const isAsStored = layers.length === 1 && format === undefined && !hasDocuments(lowest);
    const { json, hash } = isAsStored
      ? { json: lowest.json, hash: await this.#findHash(top, lowest.json) }
      : await this.#worker
          .run({ readersOf: top.name }, 'merge', stack, format)
          .catch(async (error) =>
            this.#refuse(key, layers, await this.#conceal(error, layers, stack, format)),
          );

    const secret = layers.some((layer) => layer.secret);
    const publicJsons = secret ? selectPublic(layers, stack).map((layer) => layer.json) : [];
    const value = { json, hash, layers, secret, publicJsons };
    const chars = publicJsons.reduce((sum, { length }) => sum + length, json.length);
    this.#cache.set(key, value, ENTRY_CHARS + chars);
    return value;
  }

  /** A mistake names fields only if the public layers have it by themselves. */
  async #conceal(
    error: unknown,
    layers: readonly LayerVersion[],
    stack: readonly StackedLayer[],
    format: DeliveryFormat | undefined,
  ): Promise<unknown> {
    const visible = selectPublic(layers, stack);
    if (visible.length === stack.length || !(error instanceof ConfigTextError)) return error;
    if (visible.length === 0) return hideNames(error);

    return this.#worker.run({ readersOf: (layers[0] as LayerVersion).name }, 'merge', visible, format).then(
      () => hideNames(error),
      (ownError: unknown) => ownError,
    );
  }

  /** Readers name a value by its true hash, which the store lacks for a secret. */
  #findHash({ name, hash = '' }: LayerVersion, json: string): string | Promise<string> {
    return isToken(hash) ? this.#worker.run({ readersOf: name }, 'hashValue', json) : hash;
  }

  #refuse(key: string, layers: readonly LayerVersion[], error: unknown): never {
    if (!(error instanceof ConfigTextError)) throw error;

    const detail = `${[...new Set(layers.map(({ name }) => name))].join(', ')}: ${error.message}`;
    const refusal = new KvError('INVALID_CONFIG', { detail });
    this.#cache.set(key, refusal, ENTRY_CHARS + detail.length);
    throw refusal;
  }
}
