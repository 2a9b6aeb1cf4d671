/** Bytes that are not UTF-8. The message names the encoding that they seem to have, and quotes nothing. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError';
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const LENIENT_UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });
const LINE_FEED = 0x0a;

/** Decodes a file that a person has saved, and drops its byte order mark. Throws an `EncodingError` that begins with `name`. */
export function decodeText(bytes: Uint8Array, name?: string): string {
  return dropByteOrderMark(decodeVerbatim(bytes, name));
}

/** Works like `decodeText`, but keeps a byte order mark, so that the text encodes to the same bytes. */
export function decodeVerbatim(bytes: Uint8Array, name = 'the text'): string {
  const refuse = (sign: string) => new EncodingError(`${name} is not UTF-8 (${sign}): save it as UTF-8`);
  const wide = findWideEncoding(bytes);
  if (wide) throw refuse(`it is ${wide}`);

  try {
    return UTF8.decode(bytes);
  } catch {
    throw refuse(`line ${findInvalidLine(bytes)} may be Windows-1252`);
  }
}

export function dropByteOrderMark(text: string): string {
  return text.startsWith('\uFEFF') ? text.slice(1) : text;
}

/** Without a byte order mark, these encodings show in the zeros beside the first character. */
function findWideEncoding([first, second, third, fourth]: Uint8Array): string | undefined {
  const hasMark = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  if (second === undefined || !(hasMark || first === 0 || second === 0)) return undefined;

  const hasZeroHalf = (first === 0 && second === 0) || (third === 0 && fourth === 0);
  return hasZeroHalf ? 'UTF-32' : 'UTF-16';
}

function findInvalidLine(bytes: Uint8Array): number {
  const repaired = new TextEncoder().encode(LENIENT_UTF8.decode(bytes));
  let line = 1;
  for (let i = 0; i < bytes.length && bytes[i] === repaired[i]; i++) {
    if (bytes[i] === LINE_FEED) line++;
  }
  return line;
}
