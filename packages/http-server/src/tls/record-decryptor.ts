import { type CipherGCMTypes, createDecipheriv, createHmac } from 'node:crypto';

type Suite = { readonly cipher: string; readonly hash: string; readonly keyBytes: number };

/** The suites of TLS 1.3 that a Muster port offers. */
const SUITES: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', hash: 'sha256', keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', hash: 'sha384', keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', hash: 'sha256', keyBytes: 32 },
};
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Decrypts the TLS 1.3 records of one traffic secret, in order (RFC 8446, sections 5.2 and 7.3). */
export class RecordDecryptor {
  readonly #cipher: CipherGCMTypes;
  readonly #key: Buffer;
  readonly #iv: Buffer;
  #sequence = 0n;

  /** Throws if `suiteName` is not one of the three usual suites. */
  constructor(secret: Buffer, suiteName: string) {
    const suite = SUITES[suiteName];
    if (suite === undefined) throw new Error(`the cipher suite ${suiteName} is not supported`);
    this.#cipher = suite.cipher as CipherGCMTypes;
    this.#key = expandLabel(suite.hash, secret, 'key', suite.keyBytes);
    this.#iv = expandLabel(suite.hash, secret, 'iv', NONCE_BYTES);
  }

  /** Returns the record's inner type and content, or `undefined` if it is not authentic. */
  open(head: Buffer, body: Buffer): { readonly type: number; readonly content: Buffer } | undefined {
    if (body.length <= TAG_BYTES) return undefined;
    const nonce = Buffer.from(this.#iv);
    nonce.writeBigUInt64BE(nonce.readBigUInt64BE(4) ^ this.#sequence++, 4);
    const decipher = createDecipheriv(this.#cipher, this.#key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(head).setAuthTag(body.subarray(-TAG_BYTES));
    const padded = decipher.update(body.subarray(0, -TAG_BYTES));
    try {
      decipher.final();
    } catch {
      return undefined;
    }
    const end = padded.findLastIndex((byte) => byte !== 0);
    return end === -1 ? undefined : { type: padded[end] as number, content: padded.subarray(0, end) };
  }
}

/** HKDF-Expand-Label for at most one block. Node's own HKDF cannot skip the extraction. */
function expandLabel(hash: string, secret: Buffer, label: string, length: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.from([0, length, name.length, ...name, 0, 1]);
  return createHmac(hash, secret).update(info).digest().subarray(0, length);
}
