/** Helpers over `Uint8Array` keys. Order is bytewise, a shorter key before its extensions, as etcd orders keys. */

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

// Marked as pure so that bundlers drop them from pages that do not use them.
const encoder = /* @__PURE__ */ new TextEncoder();
// By default a decoder drops a leading U+FEFF, which would make two different names one.
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });
const strictDecoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function utf8(text: string): Uint8Array {
  return (text.length <= SHORT_CHARS ? asciiBytes(text) : undefined) ?? encoder.encode(text);
}

/** Up to this length V8 keeps the bytes on its heap, and a loop is much faster than calling `TextEncoder`. */
const SHORT_CHARS = 64;

function isAscii(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) if ((bytes[i] as number) > 0x7f) return false;
  return true;
}

function asciiBytes(text: string): Uint8Array | undefined {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return undefined;
    bytes[i] = code;
  }
  return bytes;
}

/** Decodes leniently: bad sequences become U+FFFD. A byte order mark is kept. */
export function utf8Text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** The text when `bytes` are valid UTF-8, else `undefined`. A byte order mark is kept. */
export function utf8TextOrUndefined(bytes: Uint8Array): string | undefined {
  if (bytes.length <= SHORT_CHARS && isAscii(bytes)) return toChars(bytes);
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Negative, zero or positive, as `a` sorts before, with or after `b`. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const n = Math.min(a.length, b.length);
  for (let i = 0; i < n; i++) {
    const d = (a[i] as number) - (b[i] as number);
    if (d !== 0) return d;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const out = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

/** The least key above `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}

/**
 * The end of the half-open range that holds every key beginning with `prefix`: the last byte below 0xff is
 * incremented and the rest cut. An empty or all-0xff prefix gives `\0`, etcd's "to the end of the keyspace".
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix[i] as number;
    if (byte < 0xff) {
      // The `slice` of a Node Buffer would not copy, and `subarray` would move a short array out of the heap.
      const end = new Uint8Array(i + 1);
      for (let at = 0; at < i; at++) end[at] = prefix[at] as number;
      end[i] = byte + 1;
      return end;
    }
  }
  return new Uint8Array([0]);
}

/** Returns the range of the keys with a prefix. */
export function toSpan(prefix: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const key = utf8(prefix);
  return { key, rangeEnd: prefixEnd(key) };
}

/**
 * One char per byte. JavaScript compares such strings in the bytes' own order, so they serve as map keys and as
 * sorted keys where `Uint8Array` cannot.
 */
export function binaryString(bytes: Uint8Array): string {
  if (bytes.length <= CHARS_AT_ONCE) return toChars(bytes);
  let out = '';
  for (let at = 0; at < bytes.length; at += CHARS_AT_ONCE) {
    out += toChars(bytes.subarray(at, at + CHARS_AT_ONCE));
  }
  return out;
}

const CHARS_AT_ONCE = 8192;

/** `apply` takes the bytes as they are: six times faster than spreading them, which iterates. */
function toChars(bytes: Uint8Array): string {
  return String.fromCharCode.apply(undefined, bytes as unknown as number[]);
}

export function fromBinaryString(text: string): Uint8Array {
  const out = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) out[i] = text.charCodeAt(i);
  return out;
}

export function hex(bytes: Uint8Array): string {
  let out = '';
  for (const byte of bytes) out += byte.toString(16).padStart(2, '0');
  return out;
}

/** Formats a member or cluster id as etcdctl does: unsigned hexadecimal without leading zeros. */
export const idText = (id: bigint): string => BigInt.asUintN(64, id).toString(16);
