/** The texts of versions. They never change, and are loaded when somebody needs them. */
import { SizedCache, toSpan } from '@muster/base';
import { KvError } from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import type { SecretKeys } from '@muster/registry';
import { hasDocuments, type LayerSource } from '../values/index.ts';
import { type ConfigText, joinChunks, listChunks, putText } from './chunks.ts';
import { describeLayer } from './layer-id.ts';
import type { OwnStore } from './own-store.ts';
import { type LayerVersion, toTextsPrefix } from './records.ts';

export type { ConfigText };

/** `label` is what a message calls the layer. */
type LoadedLayer = LayerSource & { readonly label: string };

const CACHE_CHARS = 32 * 1024 * 1024;
/** The bounds of one read. */
const BATCH = { texts: 100, bytes: 2 * 1024 * 1024 };
/** An entry of a cache takes about this much besides its texts. */
export const ENTRY_CHARS = 200;

type Load = { readonly version: LayerVersion; readonly loaded: PromiseWithResolvers<ConfigText> };

export const measureText = ({ source, json }: ConfigText): number =>
  Buffer.byteLength(source) + (json === source ? 0 : Buffer.byteLength(json));

export class Texts {
  readonly #store: OwnStore;
  readonly #keys: SecretKeys;
  readonly #cache = new SizedCache<ConfigText>(CACHE_CHARS);
  /** The texts that are being read or wait for it, by their ids. */
  readonly #loads = new Map<string, Load>();

  constructor(store: OwnStore, keys: SecretKeys) {
    this.#keys = keys;
    this.#store = store;
  }

  /** Rejects with READ_OVERTAKEN if the version has been dropped from its history, and with NOT_CAPABLE if this server cannot decrypt it. */
  load(version: LayerVersion): ConfigText | Promise<ConfigText> {
    const textId = version.textId as string;
    const known = this.#cache.get(textId) ?? this.#loads.get(textId)?.loaded.promise;
    if (known) return known;

    const loaded = Promise.withResolvers<ConfigText>();
    this.#loads.set(textId, { version, loaded });
    if (this.#loads.size === 1) queueMicrotask(() => void this.#readWaiting());
    return loaded.promise;
  }

  /** Resolves with `undefined` for a deletion, and for no version. */
  async loadJson(version: LayerVersion | undefined): Promise<string | undefined> {
    return version?.hash === undefined ? undefined : (await this.load(version)).json;
  }

  /** Resolves with the layers that versions stand for, without deletions. `drafted` has texts that are not yet stored, by their ids. */
  loadStack(
    versions: readonly (LayerVersion | undefined)[],
    drafted?: ReadonlyMap<string, ConfigText>,
  ): Promise<LoadedLayer[]> {
    const load = async (version: LayerVersion): Promise<LoadedLayer> => {
      const { source, json } = drafted?.get(version.textId as string) ?? (await this.load(version));
      return { format: version.format ?? 'json', source, json, label: describeLayer(version) };
    };
    return Promise.all(
      versions.filter((version): version is LayerVersion => version?.hash !== undefined).map(load),
    );
  }

  /** Resolves with the values of versions, to compare them. Layers with several documents have no value, and count as one long text. */
  async loadLayers(...args: Parameters<Texts['loadStack']>): Promise<string[]> {
    const stack = await this.loadStack(...args);
    if (!stack.some(hasDocuments)) return stack.map(({ json }) => json);
    return [JSON.stringify(stack.map(({ source }) => source).join('\n'))];
  }

  /** Resolves with the puts of the texts that these versions have in `drafted`. Those of secrets are encrypted, or it rejects. */
  async planPuts(
    versions: readonly LayerVersion[],
    drafted: ReadonlyMap<string, ConfigText>,
  ): Promise<RequestOp[]> {
    const written = versions.filter(({ textId = '' }) => drafted.has(textId));
    const encrypt = written.some(({ secret }) => secret) ? await this.#keys.getEncrypt() : undefined;
    return written.flatMap((version) => {
      const text = drafted.get(version.textId as string) as ConfigText;
      this.#remember(version.textId as string, text);
      return putText(version, text, encrypt);
    });
  }

  #remember(textId: string, text: ConfigText): void {
    const chars = text.source.length + (text.json === text.source ? 0 : text.json.length);
    this.#cache.set(textId, text, ENTRY_CHARS + chars);
  }

  async #readWaiting(): Promise<void> {
    while (this.#loads.size > 0) {
      const batch = this.#takeBatch();
      const spans = batch.map(({ version }) => toSpan(toTextsPrefix(version.textId as string)));
      try {
        const results = await this.#store.readAll(spans);
        for (const [at, load] of batch.entries()) this.#deliver(load, results[at] ?? []);
      } catch (error) {
        for (const { loaded } of this.#loads.values()) loaded.reject(error);
        this.#loads.clear();
      }
    }
  }

  #takeBatch(): Load[] {
    const batch: Load[] = [];
    let bytes = 0;
    for (const load of this.#loads.values()) {
      bytes += load.version.bytes ?? 0;
      if (batch.push(load) === BATCH.texts || bytes >= BATCH.bytes) break;
    }
    return batch;
  }

  #deliver({ version, loaded }: Load, kvs: readonly KeyValue[]): void {
    const textId = version.textId as string;
    this.#loads.delete(textId);
    try {
      const text = this.#decode(version, kvs);
      this.#remember(textId, text);
      loaded.resolve(text);
    } catch (error) {
      loaded.reject(error);
    }
  }

  #decode(version: LayerVersion, kvs: readonly KeyValue[]): ConfigText {
    const what = `version ${version.version} of ${describeLayer(version)}`;
    const text = joinChunks(listChunks(version, kvs), ({ kv, isEncrypted, context }) =>
      isEncrypted ? this.#keys.decrypt(kv.value, context, what) : kv.value,
    );
    if (text) return text;
    throw new KvError('READ_OVERTAKEN', { detail: `${what} is no longer kept: try again` });
  }
}
