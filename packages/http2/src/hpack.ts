/** Header compression for HTTP/2 (RFC 7541). Names and values are Latin-1 text, as in `node:http`. */
import { decodeHuffman } from './huffman.ts';
import { ConnectionError, Http2Code } from './protocol.ts';

/** One header field. It is checked once, however often the peer refers to it in the dynamic table. */
export type HeaderField = {
  readonly name: string;
  readonly value: string;
  readonly isNameValid: boolean;
  readonly isValueValid: boolean;
};

/** The protocol's default, which Muster does not change. */
const TABLE_BYTES_MAX = 4096;
/** What a field counts besides its name and value, in the table and in a header list. */
const FIELD_OVERHEAD = 32;
/** No index or length needs more bits than this after its prefix. */
const INTEGER_BITS_MAX = 28;

/** A token in lower case, with a colon before it if it is a pseudo-header (RFC 9113, section 8.2.1). */
export const FIELD_NAME = /^:?[a-z0-9!#$%&'*+\-.^_`|~]+$/;
export const FIELD_VALUE = /^[\t\x20-\x7e\x80-\xff]*$/;

function createField(name: string, value: string, isNameValid = FIELD_NAME.test(name)): HeaderField {
  return { name, value, isNameValid, isValueValid: FIELD_VALUE.test(value) };
}

const measureField = ({ name, value }: HeaderField): number => name.length + value.length + FIELD_OVERHEAD;
const invalid = (what: string) => new ConnectionError(Http2Code.COMPRESSION_ERROR, `HPACK: ${what}`);

/** Appendix A. The first entry has the index 1. */
const STATIC_TABLE: readonly HeaderField[] = `
  :authority :method=GET :method=POST :path=/ :path=/index.html :scheme=http :scheme=https :status=200 :status=204
  :status=206 :status=304 :status=400 :status=404 :status=500 accept-charset accept-encoding=gzip,+deflate
  accept-language accept-ranges accept access-control-allow-origin age allow authorization cache-control
  content-disposition content-encoding content-language content-length content-location content-range content-type
  cookie date etag expect expires from host if-match if-modified-since if-none-match if-range if-unmodified-since
  last-modified link location max-forwards proxy-authenticate proxy-authorization range referer refresh retry-after
  server set-cookie strict-transport-security transfer-encoding user-agent vary via www-authenticate`
  .trim()
  .split(/\s+/)
  .map((entry) => entry.split('='))
  .map(([name = '', value = '']) => createField(name, value.replace('+', ' ')));

/** The indexes of the static table's fields, by name and then by value. */
const STATIC_INDEXES = new Map<string, Map<string, number>>();
for (const [i, { name, value }] of STATIC_TABLE.entries()) {
  const ofName = STATIC_INDEXES.get(name) ?? new Map<string, number>();
  STATIC_INDEXES.set(name, ofName.set(value, i + 1));
}

/** Decodes the field blocks of one connection, which must all pass through it in order. */
export class HpackDecoder {
  /** The latest block's fields that tell which form an answer must have. They are known even if that block was too large. */
  readonly essentials = { method: '', contentType: '' };
  /** The dynamic table, with the newest field last. */
  readonly #table: HeaderField[] = [];
  #tableBytes = 0;
  #capacity = TABLE_BYTES_MAX;
  #at = 0;

  /**
   * Returns the fields, or `undefined` if they exceed `listBytesMax`, counted as in SETTINGS_MAX_HEADER_LIST_SIZE. The
   * table stays valid in that case. Throws `ConnectionError` if the block cannot be decoded.
   */
  decode(block: Buffer, listBytesMax: number): HeaderField[] | undefined {
    const fields: HeaderField[] = [];
    let listBytes = 0;
    this.essentials.method = this.essentials.contentType = '';
    for (this.#at = 0; this.#at < block.length;) {
      const first = block[this.#at] as number;
      if ((first & 0xe0) === 0x20) {
        if (listBytes > 0) throw invalid('a table size update follows a field');
        this.#resize(this.#integer(block, 5));
        continue;
      }
      const field =
        first >= 0x80 ? this.#entry(this.#integer(block, 7)) : this.#literal(block, first >= 0x40);
      if (field.name === ':method') this.essentials.method = field.value;
      else if (field.name === 'content-type') this.essentials.contentType = field.value;
      listBytes += measureField(field);
      if (listBytes <= listBytesMax) fields.push(field);
    }
    return listBytes <= listBytesMax ? fields : undefined;
  }

  #entry(index: number): HeaderField {
    const field =
      index <= STATIC_TABLE.length
        ? STATIC_TABLE[index - 1]
        : this.#table[this.#table.length - (index - STATIC_TABLE.length)];
    if (field === undefined) throw invalid(`the table has no index ${index}`);
    return field;
  }

  #literal(block: Buffer, isIndexed: boolean): HeaderField {
    const index = this.#integer(block, isIndexed ? 6 : 4);
    const field =
      index === 0 ? createField(this.#string(block), this.#string(block)) : this.#named(index, block);
    if (isIndexed) {
      this.#table.push(field);
      this.#tableBytes += measureField(field);
      this.#evict();
    }
    return field;
  }

  /** A name from the table is not scanned again, because two bytes of input can refer to 4 KiB. */
  #named(index: number, block: Buffer): HeaderField {
    const { name, isNameValid } = this.#entry(index);
    return createField(name, this.#string(block), isNameValid);
  }

  #resize(capacity: number): void {
    if (capacity > TABLE_BYTES_MAX) throw invalid(`a table of ${capacity} bytes exceeds ${TABLE_BYTES_MAX}`);
    this.#capacity = capacity;
    this.#evict();
  }

  #evict(): void {
    while (this.#tableBytes > this.#capacity)
      this.#tableBytes -= measureField(this.#table.shift() as HeaderField);
  }

  #integer(block: Buffer, prefixBits: number): number {
    const prefixMax = (1 << prefixBits) - 1;
    let value = this.#byte(block) & prefixMax;
    if (value < prefixMax) return value;
    for (let shift = 0; shift < INTEGER_BITS_MAX; shift += 7) {
      const byte = this.#byte(block);
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw invalid('an integer is too large');
  }

  #byte(block: Buffer): number {
    if (this.#at >= block.length) throw invalid('the block ends inside a field');
    return block[this.#at++] as number;
  }

  #string(block: Buffer): string {
    const isHuffman = (block[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(block, 7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > block.length) throw invalid('the block ends inside a string');
    const text = isHuffman
      ? decodeHuffman(block, start, this.#at)
      : block.toString('latin1', start, this.#at);
    if (text === undefined) throw invalid('a Huffman string is invalid');
    return text;
  }
}

/**
 * Encodes header fields, given as alternating names and values. Names must be in lower case, and both in Latin-1. The
 * dynamic table is not used, so one block can be sent any number of times and on any connection.
 */
export function encodeFields(fields: readonly string[]): Buffer {
  let text = '';
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    const value = fields[i + 1] as string;
    const whole = STATIC_INDEXES.get(name)?.get(value);
    if (whole !== undefined) text += String.fromCharCode(0x80 | whole);
    else text += `\0${lengthPrefixed(name)}${lengthPrefixed(value)}`;
  }
  return Buffer.from(text, 'latin1');
}

function lengthPrefixed(text: string): string {
  if (text.length < 0x7f) return String.fromCharCode(text.length) + text;
  let prefix = '\x7f';
  let rest = text.length - 0x7f;
  for (; rest >= 0x80; rest >>= 7) prefix += String.fromCharCode(0x80 | (rest & 0x7f));
  return prefix + String.fromCharCode(rest) + text;
}
