/** The keys that hold the text of a version. Each chunk of a secret is encrypted by itself, so it can get a new key by itself. */
import { utf8, utf8Text } from '@muster/base';
import type { KeyValue, RequestOp } from '@muster/kv';
import type { Encrypt } from '@muster/registry';
import { toLayerKey } from './layer-id.ts';
import { type LayerVersion, put, toTextsPrefix } from './records.ts';

/** A version as it was written, and its value. */
export type ConfigText = { readonly source: string; readonly json: string };

/** One stored piece of a text. */
type TextChunk = {
  readonly kv: KeyValue;
  /** Its part of the text and its position there, such as `source.000`. */
  readonly name: string;
  readonly isEncrypted: boolean;
  /** What its encryption is bound to. */
  readonly context: string;
  /** The key that it has once it is encrypted. */
  readonly encryptedKey: Uint8Array;
};

const CHUNK_BYTES = 512 * 1024;
/** A server of an earlier release finds no text under this mark, so it never takes the ciphertext for one. */
const ENCRYPTED = 'encrypted.';

const BOM_KEEPING = new TextDecoder('utf-8', { ignoreBOM: true });

const toKey = ({ textId }: LayerVersion, name: string) => utf8(toTextsPrefix(textId as string) + name);

/** With the number of chunks, a text cannot be cut short unnoticed. */
const toContext = (version: LayerVersion, name: string, count: number): string =>
  `${toLayerKey(version)}@${version.version} ${name} of ${count}`;

/** Returns the puts of a version's text. The value is left out if it is the text itself. A secret needs `encrypt`. */
export function putText(version: LayerVersion, { source, json }: ConfigText, encrypt?: Encrypt): RequestOp[] {
  const split = (part: keyof ConfigText, bytes: Uint8Array) =>
    Array.from({ length: Math.max(1, Math.ceil(bytes.length / CHUNK_BYTES)) }, (_, at) => ({
      name: `${part}.${String(at).padStart(3, '0')}`,
      value: bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES),
    }));
  const chunks = [...split('source', utf8(source)), ...(json === source ? [] : split('json', utf8(json)))];

  return chunks.map(({ name, value }) => {
    if (!version.secret) return put(toKey(version, name), value);
    const context = toContext(version, name, chunks.length);
    return put(toKey(version, ENCRYPTED + name), (encrypt as Encrypt)(value, context));
  });
}

/** Takes all keys under the prefix of a version's text. */
export function listChunks(version: LayerVersion, kvs: readonly KeyValue[]): TextChunk[] {
  const nameAt = toTextsPrefix(version.textId as string).length;
  const chunks = kvs.map((kv): TextChunk => {
    const stored = utf8Text(kv.key).slice(nameAt);
    const name = stored.replace(ENCRYPTED, '');
    const context = toContext(version, name, kvs.length);
    return {
      kv,
      name,
      isEncrypted: name !== stored,
      context,
      encryptedKey: toKey(version, ENCRYPTED + name),
    };
  });
  return chunks.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns `undefined` if the text is not there. `read` gives a chunk's bytes in clear text. */
export function joinChunks(
  chunks: readonly TextChunk[],
  read: (chunk: TextChunk) => Uint8Array,
): ConfigText | undefined {
  const join = (part: keyof ConfigText) => {
    const values = chunks.filter(({ name }) => name.startsWith(part)).map(read);
    return values.length === 0 ? undefined : BOM_KEEPING.decode(Buffer.concat(values));
  };
  const source = join('source');
  return source === undefined ? undefined : { source, json: join('json') ?? source };
}
