/** Implements HPACK's Huffman code for printable ASCII (RFC 7541, appendix B). */

/** Codes of one length are consecutive. Each row has the length in bits, the first code, and the characters. */
const CODES = [
  [5, 0x0, '012aceiost'],
  [6, 0x14, ' %-./3456789=A_bdfghlmnpru'],
  [7, 0x5c, ':BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz'],
  [8, 0xf8, '&*,;XZ'],
  [10, 0x3f8, '!"()?'],
  [11, 0x7fa, "'+|"],
  [12, 0xffa, '#>'],
  [13, 0x1ff9, '$@[]~'],
  [14, 0x3ffc, '^}'],
  [15, 0x7ffc, '<`{'],
  [19, 0x7fff0, '\\'],
] as const;
const CODE_BITS_MAX = 19;

type Code = { readonly bits: number; readonly code: number };
const CODE_OF = new Map<string, Code>();
/** The key is the code with a leading 1 bit, which distinguishes codes of different lengths. */
const CHARACTER_OF = new Map<number, string>();
for (const [bits, first, characters] of CODES) {
  for (const [i, character] of [...characters].entries()) {
    CODE_OF.set(character, { bits, code: first + i });
    CHARACTER_OF.set((1 << bits) | (first + i), character);
  }
}

/** Returns `undefined` if the input is invalid or is not printable ASCII. */
export function decodeHuffman(bytes: Uint8Array): string | undefined {
  let text = '';
  let code = 1;
  let length = 0;
  for (const byte of bytes) {
    for (let bit = 7; bit >= 0; bit--) {
      code = (code << 1) | ((byte >> bit) & 1);
      const character = CHARACTER_OF.get(code);
      if (character !== undefined) {
        text += character;
        code = 1;
        length = 0;
      } else if (++length > CODE_BITS_MAX) {
        return undefined;
      }
    }
  }
  // The remaining bits must be padding, which consists of ones.
  return length < 8 && code === (2 << length) - 1 ? text : undefined;
}

/** The inverse of `decodeHuffman`. */
export function encodeHuffman(text: string): Buffer {
  const bytes: number[] = [];
  let held = 0;
  let heldBits = 0;
  for (const character of text) {
    const { bits, code } = CODE_OF.get(character) as Code;
    held = (held << bits) | code;
    heldBits += bits;
    while (heldBits >= 8) {
      heldBits -= 8;
      bytes.push((held >> heldBits) & 0xff);
    }
    held &= (1 << heldBits) - 1;
  }
  if (heldBits > 0) bytes.push(((held << (8 - heldBits)) | (0xff >> heldBits)) & 0xff);
  return Buffer.from(bytes);
}

/** Reads a prefixed integer (RFC 7541, section 5.1). Returns `undefined` if it is incomplete. */
export function readInteger(
  bytes: Uint8Array,
  at: number,
  prefixBits: number,
): { readonly value: number; readonly end: number } | undefined {
  const max = (1 << prefixBits) - 1;
  const first = bytes[at];
  if (first === undefined) return undefined;
  let value = first & max;
  if (value < max) return { value, end: at + 1 };
  for (let i = 0; i < INTEGER_BYTES_MAX; i++) {
    const byte = bytes[at + 1 + i];
    if (byte === undefined) return undefined;
    value += (byte & 0x7f) * 2 ** (7 * i);
    if ((byte & 0x80) === 0) return { value, end: at + 2 + i };
  }
  return { value: Number.POSITIVE_INFINITY, end: at + 1 + INTEGER_BYTES_MAX };
}
/** Node refuses longer ones. */
const INTEGER_BYTES_MAX = 5;

/** Prefixes a string with its length. */
export function writeString(bytes: Uint8Array, huffman: boolean): Buffer {
  const flag = huffman ? 0x80 : 0;
  if (bytes.length < 0x7f) return Buffer.concat([Buffer.from([flag | bytes.length]), bytes]);
  const head = [flag | 0x7f];
  let rest = bytes.length - 0x7f;
  for (; rest >= 0x80; rest >>= 7) head.push((rest & 0x7f) | 0x80);
  head.push(rest);
  return Buffer.concat([Buffer.from(head), bytes]);
}
