/** The keys of `--secrets-key-file`, and the form in which the store holds what they have encrypted. */
import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { orElse, utf8, utf8Text } from '@muster/base';

const CIPHER = 'aes-256-gcm';
const BYTES = { key: 32, nonce: 12, tag: 16 };
const ID_CHARS = 16;
/** An encrypted value is this prefix, the id of its key, the nonce, the ciphertext and the tag. */
const PREFIX = `muster:${CIPHER}:`;
const HEAD = new RegExp(`^${PREFIX}([0-9a-f]{${ID_CHARS}})$`);
const HEAD_BYTES = PREFIX.length + ID_CHARS;

const identifyKey = (key: Uint8Array): string =>
  createHash('sha256').update(key).digest('hex').slice(0, ID_CHARS);

/** Returns the id of the key that has encrypted a value, or `undefined` for a value in clear text. */
export const findKeyId = (value: Uint8Array): string | undefined =>
  HEAD.exec(utf8Text(value.subarray(0, HEAD_BYTES)))?.[1];

/** Some keys in the order of their file, the oldest first. An id names a key, and tells nothing about it. */
export class Keyring {
  readonly #keys: ReadonlyMap<string, Buffer>;

  constructor(keys: Iterable<Buffer> = []) {
    this.#keys = new Map(Array.from(keys, (key) => [identifyKey(key), key]));
  }

  /** Reads one key from each line that is not blank or a comment. Throws an error that quotes nothing of the text. */
  static parse(text: string): Keyring {
    const keys = text.split('\n').flatMap((line, at) => {
      const digits = line.replace(/#.*/, '').trim();
      if (digits === '') return [];
      if (/^[0-9a-f]{64}$/i.test(digits)) return [Buffer.from(digits, 'hex')];
      throw new Error(
        `line ${at + 1} is no key: expected 64 hexadecimal digits, as from \`openssl rand -hex 32\``,
      );
    });
    if (keys.length === 0) throw new Error('it has no key: write one with `openssl rand -hex 32`');
    return new Keyring(keys);
  }

  get ids(): string[] {
    return [...this.#keys.keys()];
  }

  get newest(): string | undefined {
    return this.ids.at(-1);
  }

  has(id: string): boolean {
    return this.#keys.has(id);
  }

  withNewKey(): Keyring {
    return new Keyring([...this.#keys.values(), randomBytes(BYTES.key)]);
  }

  /** Returns the keys with these ids, in that order, from this keyring or else from `other`. */
  select(ids: readonly string[], other: Keyring = this): Keyring {
    return new Keyring(ids.flatMap((id) => this.#keys.get(id) ?? other.#keys.get(id) ?? []));
  }

  /** Returns the text of the file. */
  format(): string {
    return Array.from(this.#keys, ([id, key]) => `${key.toString('hex')} # ${id}\n`).join('');
  }

  /** The result can be decrypted only with the same `context`, so it cannot stand in for another value. */
  encrypt(id: string, clear: Uint8Array, context: string): Uint8Array {
    const nonce = randomBytes(BYTES.nonce);
    const cipher = createCipheriv(CIPHER, this.#keys.get(id) as Buffer, nonce).setAAD(utf8(context));
    return Buffer.concat([
      utf8(PREFIX + id),
      nonce,
      cipher.update(clear),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
  }

  /** Returns `undefined` if the key is missing, or if the value was altered or has another context. */
  decrypt(value: Uint8Array, context: string): Uint8Array | undefined {
    const key = this.#keys.get(findKeyId(value) ?? '');
    if (!key) return undefined;

    const nonce = value.subarray(HEAD_BYTES, HEAD_BYTES + BYTES.nonce);
    const ciphertext = value.subarray(HEAD_BYTES + BYTES.nonce, -BYTES.tag);
    return orElse(() => {
      const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: BYTES.tag });
      decipher.setAAD(utf8(context)).setAuthTag(value.subarray(-BYTES.tag));
      return Buffer.concat([decipher.update(ciphertext), decipher.final()]);
    }, undefined);
  }
}
