import { invalidArgument } from '../messages/status.ts';

/**
 * Decodes every base64 form that some etcd version accepts: the standard alphabet with padding and optional line breaks
 * and, since 3.6, the URL alphabet and missing padding. Other text throws etcd 3.5's error, which gives the offset.
 */
export function decodeBase64(text: string): Uint8Array {
  const length = text.length;
  if (length === 0) return EMPTY;
  if ((length & 3) === 0) {
    const bytes = Buffer.from(text, 'base64');
    // Node skips invalid characters, so only valid text yields the expected length.
    if (bytes.length === promisedLength(text) && isPlain(text)) return bytes;
  }
  const pads = BARE_OR_URL.exec(text)?.[1]?.length;
  if (pads !== undefined && (pads === 0 ? length % 4 !== 1 : length % 4 === 0))
    return Buffer.from(text, 'base64');
  return decodeAsGo(text);
}

const BARE_OR_URL = /^(?:[A-Za-z0-9+/]+|[A-Za-z0-9_-]+)(={0,2})$/;
const EMPTY = new Uint8Array(0);
const SCRATCH = Buffer.alloc(64);
const PAD = 0x3d;
const FOREIGN = /[-_\u0080-\uffff]/;

/** Rules out what Node accepts silently: the URL alphabet, and the low byte of a wide character. */
function isPlain(text: string): boolean {
  if (text.length < 256) return !FOREIGN.test(text);
  // These three scans are vectorised, which the regular expression is not.
  return !text.includes('-') && !text.includes('_') && Buffer.byteLength(text) === text.length;
}

function promisedLength(text: string): number {
  const length = text.length;
  const pads = text.charCodeAt(length - 1) !== PAD ? 0 : text.charCodeAt(length - 2) !== PAD ? 1 : 2;
  return (length / 4) * 3 - pads;
}

export function encodeBase64(bytes: Uint8Array): string {
  // Asking a short array for its buffer makes V8 allocate one.
  if (bytes.length <= SCRATCH.length) {
    SCRATCH.set(bytes);
    return SCRATCH.toString('base64', 0, bytes.length);
  }
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}

function sextet(c: number): number {
  if (c >= 0x41 && c <= 0x5a) return c - 0x41;
  if (c >= 0x61 && c <= 0x7a) return c - 0x61 + 26;
  if (c >= 0x30 && c <= 0x39) return c - 0x30 + 52;
  if (c === 0x2b) return 62;
  return c === 0x2f ? 63 : -1;
}

/** Works on UTF-8 bytes, because the offset that is reported counts bytes. */
function decodeAsGo(text: string): Uint8Array {
  const source = Buffer.from(text, 'utf8');
  const out = Buffer.alloc(Math.ceil((source.length / 4) * 3));
  let at = 0;
  let written = 0;
  while (at < source.length) {
    const quantum = readQuantum(source, at);
    if (quantum.digits === 0) break;
    const [a = 0, b = 0, c = 0, d = 0] = quantum.values;
    const bits = (a << 18) | (b << 12) | (c << 6) | d;
    for (let i = 0; i < quantum.digits - 1; i++) out[written++] = (bits >> (16 - 8 * i)) & 0xff;
    at = quantum.next;
  }
  return out.subarray(0, written);
}

type Quantum = { readonly values: readonly number[]; readonly digits: number; readonly next: number };

function readQuantum(source: Buffer, from: number): Quantum {
  const values: number[] = [];
  let at = from;
  while (values.length < 4) {
    if (at >= source.length) {
      if (values.length === 0) return { values, digits: 0, next: at };
      throw corrupt(at - values.length);
    }
    const c = source[at++] as number;
    const value = sextet(c);
    if (value >= 0) values.push(value);
    else if (c === PAD) return { values, digits: values.length, next: endPadding(source, at, values.length) };
    else if (!isBreak(c)) throw corrupt(at - 1);
  }
  return { values, digits: 4, next: at };
}

/** Returns the offset after the padding. `after` points past its first character, which follows `digits` digits. */
function endPadding(source: Buffer, after: number, digits: number): number {
  let at = after;
  if (digits < 2) throw corrupt(at - 1);
  if (digits === 2) {
    at = skipBreaks(source, at);
    if (at === source.length) throw corrupt(source.length);
    if (source[at] !== PAD) throw corrupt(at - 1);
    at++;
  }
  at = skipBreaks(source, at);
  if (at < source.length) throw corrupt(at);
  return at;
}

const isBreak = (c: number): boolean => c === 0x0a || c === 0x0d;

function skipBreaks(source: Buffer, from: number): number {
  let at = from;
  while (at < source.length && isBreak(source[at] as number)) at++;
  return at;
}

function corrupt(at: number): Error {
  return invalidArgument(`illegal base64 data at input byte ${at}`);
}
