/**
 * Reads the start of a client's TLS handshake before OpenSSL does, and stops what would be costly for it
 * (decision 0010). It can only refuse: OpenSSL alone accepts a client. Formats: RFC 8446, RFC 5246 and RFC 8879.
 */
import type { X509Certificate } from 'node:crypto';
import zlib from 'node:zlib';
import { CERTIFICATES_MAX, parseCertificate } from './chain.ts';
import { RecordDecryptor } from './record-decryptor.ts';

const Content = { changeCipherSpec: 20, alert: 21, handshake: 22, encrypted: 23 } as const;
const Message = { clientHello: 1, certificate: 11, compressedCertificate: 25 } as const;
/** By the number of the algorithm. */
const DECOMPRESS = [undefined, zlib.inflateSync, zlib.brotliDecompressSync, zlib.zstdDecompressSync] as const;

const RECORD_HEAD_BYTES = 5;
const RECORD_BYTES_MAX = 2 ** 14 + 2048;
const MESSAGE_HEAD_BYTES = 4;
/** A hello with post-quantum keys has about 2 KiB. */
const HELLO_BYTES_MAX = 16 * 1024;
const CHAIN_BYTES_MAX = 32 * 1024;

const EMPTY: Buffer = Buffer.alloc(0);
const MALFORMED = 'the TLS handshake is malformed';

/** The client must be disconnected. The message is the reason for the log. */
export class HandshakeRefused extends Error {
  /** The client's own certificate, if it has been read. */
  readonly certificate: X509Certificate | undefined;

  constructor(reason: string, certificate?: X509Certificate) {
    super(reason);
    this.certificate = certificate;
  }
}

/** Returns the reason to refuse a chain, or `undefined`. */
export type ChainCheck = (chain: readonly X509Certificate[]) => string | undefined;

export class HandshakeScreen {
  readonly #check: ChainCheck | undefined;
  /** `foreign` means that the input is not TLS. */
  #state: 'reading' | 'passed' | 'foreign' = 'reading';
  /** The part of a record that has arrived. */
  #record = EMPTY;
  /** The part of a handshake message that has arrived, and its announced size. */
  #message = EMPTY;
  #messageBytes = 0;
  #opener: RecordDecryptor | undefined;
  #secret: { readonly bytes: Buffer; readonly suite: () => string } | undefined;

  /** Without `check`, the server asks for no certificate, and only hellos are read. */
  constructor(check: ChainCheck | undefined) {
    this.#check = check;
  }

  /** The memory of an unfinished message: it is held here, and OpenSSL reserves a third more than its announced size. */
  get heldBytes(): number {
    return this.#record.length + 3 * this.#messageBytes;
  }

  /** Takes a line of the connection's key log. `suite` is called later, and returns the cipher suite's IANA name. */
  keyLogged(line: Buffer, suite: () => string): void {
    // Keys exist only once the hellos are over.
    if (this.#check === undefined && this.#state === 'reading') this.#state = 'passed';
    const [label, , hex = ''] = line.toString('latin1').trim().split(' ');
    if (label === 'CLIENT_HANDSHAKE_TRAFFIC_SECRET') this.#secret = { bytes: Buffer.from(hex, 'hex'), suite };
  }

  /** Takes the client's next bytes and returns those that OpenSSL may read now. Throws `HandshakeRefused`. */
  pass(chunk: Buffer): Buffer {
    if (this.#state === 'foreign') return EMPTY;
    const bytes = this.#record.length === 0 ? chunk : Buffer.concat([this.#record, chunk]);
    let at = 0;
    while (this.#state === 'reading' && bytes.length - at >= RECORD_HEAD_BYTES) {
      const type = bytes[at] as number;
      const length = bytes.readUInt16BE(at + 3);
      if (type < Content.changeCipherSpec || type > Content.encrypted || length > RECORD_BYTES_MAX) {
        // The header is enough for OpenSSL to say what is wrong.
        this.#state = 'foreign';
        this.#record = EMPTY;
        return bytes.subarray(0, at + RECORD_HEAD_BYTES);
      }
      const end = at + RECORD_HEAD_BYTES + length;
      if (end > bytes.length) break;
      this.#readRecord(type, bytes.subarray(at, end));
      at = end;
    }
    const isPassed = this.#state === 'passed';
    // The copy lets go of the rest of the chunk.
    this.#record = isPassed || at === bytes.length ? EMPTY : Buffer.from(bytes.subarray(at));
    return isPassed ? bytes : bytes.subarray(0, at);
  }

  #readRecord(type: number, record: Buffer): void {
    const body = record.subarray(RECORD_HEAD_BYTES);
    if (type === Content.handshake && this.#secret === undefined) return this.#readMessages(body);
    if (type === Content.changeCipherSpec || type === Content.alert) return;
    if (type === Content.handshake) throw new HandshakeRefused(MALFORMED);
    // This is early data for an earlier server's session, which OpenSSL skips.
    if (this.#check === undefined) return;
    if (this.#secret === undefined) throw new HandshakeRefused(MALFORMED);
    this.#opener ??= new RecordDecryptor(this.#secret.bytes, this.#secret.suite());
    const inner = this.#opener.open(record.subarray(0, RECORD_HEAD_BYTES), body);
    if (inner?.type === Content.handshake) this.#readMessages(inner.content);
    else if (inner?.type !== Content.alert) throw new HandshakeRefused(MALFORMED);
  }

  #readMessages(fragment: Buffer): void {
    let bytes = Buffer.concat([this.#message, fragment]);
    while (this.#state === 'reading' && bytes.length >= MESSAGE_HEAD_BYTES) {
      const type = bytes[0] as number;
      const isHello = type === Message.clientHello;
      if (!isHello && this.#check === undefined) {
        this.#state = 'passed';
        break;
      }
      this.#messageBytes = bytes.readUIntBE(1, 3);
      if (isHello) limit('TLS hello', this.#messageBytes, HELLO_BYTES_MAX);
      else limit('certificate chain', this.#messageBytes, CHAIN_BYTES_MAX);
      const end = MESSAGE_HEAD_BYTES + this.#messageBytes;
      if (end > bytes.length) break;
      if (!isHello) this.#readChain(type, bytes.subarray(MESSAGE_HEAD_BYTES, end));
      bytes = bytes.subarray(end);
      this.#messageBytes = 0;
    }
    this.#message = this.#state === 'reading' && bytes.length > 0 ? bytes : EMPTY;
  }

  /** A client that is asked for certificates must send them next, if only as an empty list. */
  #readChain(type: number, body: Buffer): void {
    if (type !== Message.certificate && type !== Message.compressedCertificate)
      throw new HandshakeRefused(MALFORMED);
    let chain: X509Certificate[] = [];
    let reason: string | undefined;
    try {
      const plain = type === Message.certificate ? body : decompress(body);
      chain = certificatesIn(plain, this.#opener !== undefined).map(parseCertificate);
      reason = this.#check?.(chain);
    } catch (error) {
      if (error instanceof HandshakeRefused) throw error;
      reason = 'the certificate chain cannot be read';
    }
    if (reason !== undefined) throw new HandshakeRefused(reason, chain[0]);
    this.#state = 'passed';
  }
}

function limit(what: string, bytes: number, max: number): void {
  if (bytes > max)
    throw new HandshakeRefused(`the ${what} has ${bytes} bytes, and at most ${max} are allowed`);
}

/** Only a Node that uses the system's OpenSSL may offer this. */
function decompress(body: Buffer): Buffer {
  const length = body.readUIntBE(2, 3);
  limit('certificate chain', length, CHAIN_BYTES_MAX);
  const plain = DECOMPRESS[body.readUInt16BE(0)]?.(body.subarray(8), { maxOutputLength: length });
  if (plain?.length !== length) throw new HandshakeRefused(MALFORMED);
  return plain;
}

/** TLS 1.3 has a context before the list, and extensions after each certificate. */
function certificatesIn(body: Buffer, isTls13: boolean): Buffer[] {
  const certificates: Buffer[] = [];
  let at = (isTls13 ? 1 + body.readUInt8(0) : 0) + 3;
  while (at < body.length) {
    if (certificates.length === CERTIFICATES_MAX)
      throw new HandshakeRefused(`the chain has more than ${CERTIFICATES_MAX} certificates`);
    const end = at + 3 + body.readUIntBE(at, 3);
    certificates.push(body.subarray(at + 3, end));
    at = isTls13 ? end + 2 + body.readUInt16BE(end) : end;
  }
  if (at !== body.length) throw new HandshakeRefused(MALFORMED);
  return certificates;
}
