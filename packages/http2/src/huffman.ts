/** Decodes HPACK's Huffman code (RFC 7541, appendix B). The server never encodes with it. */

/** The end-of-string symbol. Only the first bits of its code may appear, as padding. */
const EOS = 256;

const ascii = (text: string): number[] => [...Buffer.from(text, 'latin1')];

/** The symbols by the length of their codes in bits. The code is canonical, so their order determines it. */
const SYMBOLS: Readonly<Record<number, readonly number[]>> = {
  5: ascii('012aceiost'),
  6: ascii(' %-./3456789=A_bdfghlmnpru'),
  7: ascii(':BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz'),
  8: ascii('&*,;XZ'),
  10: ascii('!"()?'),
  11: ascii("'+|"),
  12: ascii('#>'),
  13: ascii('\0$@[]~'),
  14: ascii('^}'),
  15: ascii('<`{'),
  19: [92, 195, 208],
  20: [128, 130, 131, 162, 184, 194, 224, 226],
  21: [153, 161, 167, 172, 176, 177, 179, 209, 216, 217, 227, 229, 230],
  22: [
    129, 132, 133, 134, 136, 146, 154, 156, 160, 163, 164, 169, 170, 173, 178, 181, 185, 186, 187, 189, 190,
    196, 198, 228, 232, 233,
  ],
  23: [
    1, 135, 137, 138, 139, 140, 141, 143, 147, 149, 150, 151, 152, 155, 157, 158, 165, 166, 168, 174, 175,
    180, 182, 183, 188, 191, 197, 231, 239,
  ],
  24: [9, 142, 144, 145, 148, 159, 171, 206, 215, 225, 236, 237],
  25: [199, 207, 234, 235],
  26: [192, 193, 200, 201, 202, 205, 210, 213, 218, 219, 238, 240, 242, 243, 255],
  27: [203, 204, 211, 212, 214, 221, 222, 223, 241, 244, 245, 246, 247, 248, 250, 251, 252, 253, 254],
  28: [
    2, 3, 4, 5, 6, 7, 8, 11, 12, 14, 15, 16, 17, 18, 19, 20, 21, 23, 24, 25, 26, 27, 28, 29, 30, 31, 127, 220,
    249,
  ],
  30: [10, 13, 22, EOS],
};
const CODE_BITS_MIN = 5;
const CODE_BITS_MAX = 30;
const PADDING_BITS_MAX = 7;

/** For each length: the first code that is longer, and what to add to a code to get its index in `IN_ORDER`. */
const LIMITS = new Int32Array(CODE_BITS_MAX + 1);
const OFFSETS = new Int32Array(CODE_BITS_MAX + 1);
const IN_ORDER: number[] = [];
for (let bits = CODE_BITS_MIN, first = 0; bits <= CODE_BITS_MAX; bits++) {
  const symbols = SYMBOLS[bits] ?? [];
  OFFSETS[bits] = IN_ORDER.length - first;
  LIMITS[bits] = first + symbols.length;
  IN_ORDER.push(...symbols);
  first = 2 * (first + symbols.length);
}

/** Ordinary strings are decoded here, which saves an allocation. */
const SCRATCH = Buffer.allocUnsafeSlow(4096);

/** Returns `bytes[start, end)` as Latin-1 text, or `undefined` if they hold EOS or wrong padding. */
export function decodeHuffman(bytes: Uint8Array, start: number, end: number): string | undefined {
  const lengthMax = Math.ceil(((end - start) * 8) / CODE_BITS_MIN);
  const text = lengthMax <= SCRATCH.length ? SCRATCH : Buffer.allocUnsafe(lengthMax);
  let length = 0;
  let code = 0;
  let bits = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    for (let shift = 7; shift >= 0; shift--) {
      code = (code << 1) | ((byte >> shift) & 1);
      if (code >= (LIMITS[++bits] as number)) continue;
      const symbol = IN_ORDER[code + (OFFSETS[bits] as number)] as number;
      if (symbol === EOS) return undefined;
      text[length++] = symbol;
      code = 0;
      bits = 0;
    }
  }
  const isPadding = bits <= PADDING_BITS_MAX && code === (1 << bits) - 1;
  return isPadding ? text.toString('latin1', 0, length) : undefined;
}
