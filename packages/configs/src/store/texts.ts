/** The texts of versions. They never change, and are loaded when somebody needs them. */
import { type Deferred, deferred, SizedCache, toSpan, utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import { hasDocuments, type Layer } from '../values/index.ts';
import { describeLayer } from './layer-id.ts';
import type { OwnStore } from './own-store.ts';
import { put, toTextsPrefix, type Version } from './records.ts';

/** A version as it was written, and its value. */
export type Text = { readonly source: string; readonly json: string };

/** `label` is what a message calls the layer. */
type LoadedLayer = Layer & { readonly label: string };

const CACHE_CHARS = 32 * 1024 * 1024;
const CHUNK_BYTES = 512 * 1024;
/** The bounds of one read. */
const BATCH = { texts: 100, bytes: 2 * 1024 * 1024 };
/** An entry of a cache takes about this much besides its texts. */
export const ENTRY_CHARS = 200;

const BOM_KEEPING = new TextDecoder('utf-8', { ignoreBOM: true });

type Load = { readonly version: Version; readonly loaded: Deferred<Text> };

/** Returns the puts of a text, in chunks. The value is left out if it is the text itself. */
export function putText(textId: string, { source, json }: Text): RequestOp[] {
  const putChunks = (part: keyof Text, bytes: Uint8Array) =>
    Array.from({ length: Math.max(1, Math.ceil(bytes.length / CHUNK_BYTES)) }, (_, at) =>
      put(
        utf8(`${toTextsPrefix(textId)}${part}.${String(at).padStart(3, '0')}`),
        bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES),
      ),
    );
  return [...putChunks('source', utf8(source)), ...(json === source ? [] : putChunks('json', utf8(json)))];
}

export const measureText = ({ source, json }: Text): number =>
  Buffer.byteLength(source) + (json === source ? 0 : Buffer.byteLength(json));

export class Texts {
  readonly #store: OwnStore;
  readonly #cache = new SizedCache<Text>(CACHE_CHARS);
  /** The texts that are being read or wait for it, by their ids. */
  readonly #loads = new Map<string, Load>();

  constructor(store: OwnStore) {
    this.#store = store;
  }

  /** Rejects with READ_OVERTAKEN if the version has been dropped from its history. */
  load(version: Version): Text | Promise<Text> {
    const textId = version.textId as string;
    const known = this.#cache.get(textId) ?? this.#loads.get(textId)?.loaded.promise;
    if (known) return known;

    const loaded = deferred<Text>();
    this.#loads.set(textId, { version, loaded });
    if (this.#loads.size === 1) queueMicrotask(() => void this.#readWaiting());
    return loaded.promise;
  }

  /** Resolves with `undefined` for a deletion, and for no version. */
  async loadJson(version: Version | undefined): Promise<string | undefined> {
    return version?.hash === undefined ? undefined : (await this.load(version)).json;
  }

  /** Resolves with the layers that versions stand for, without deletions. `drafted` has texts that are not yet stored, by their ids. */
  loadStack(
    versions: readonly (Version | undefined)[],
    drafted?: ReadonlyMap<string, Text>,
  ): Promise<LoadedLayer[]> {
    const load = async (version: Version): Promise<LoadedLayer> => {
      const { source, json } = drafted?.get(version.textId as string) ?? (await this.load(version));
      return { format: version.format ?? 'json', source, json, label: describeLayer(version) };
    };
    return Promise.all(
      versions.filter((version): version is Version => version?.hash !== undefined).map(load),
    );
  }

  /** Resolves with the values of versions, to compare them. Layers with several documents have no value, and count as one long text. */
  async loadLayers(...args: Parameters<Texts['loadStack']>): Promise<string[]> {
    const stack = await this.loadStack(...args);
    if (!stack.some(hasDocuments)) return stack.map(({ json }) => json);
    return [JSON.stringify(stack.map(({ source }) => source).join('\n'))];
  }

  remember(textId: string, text: Text): void {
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
    const text = decodeChunks(textId, kvs);
    this.#loads.delete(textId);
    if (text) {
      this.remember(textId, text);
      loaded.resolve(text);
      return;
    }

    const detail = `version ${version.version} of ${describeLayer(version)} is no longer kept: try again`;
    loaded.reject(new KvError('READ_OVERTAKEN', { detail }));
  }
}

function decodeChunks(textId: string, kvs: readonly KeyValue[]): Text | undefined {
  const partAt = toTextsPrefix(textId).length;
  const join = (part: keyof Text) => {
    const chunks = kvs.filter(({ key }) => key[partAt] === part.charCodeAt(0)).map(({ value }) => value);
    return chunks.length === 0 ? undefined : BOM_KEEPING.decode(Buffer.concat(chunks));
  };
  const source = join('source');
  return source === undefined ? undefined : { source, json: join('json') ?? source };
}
