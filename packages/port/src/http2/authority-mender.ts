import { decodeHuffman, encodeHuffman, readInteger, writeString } from './hpack-string.ts';

/** Go accepts these characters in an authority, but Node's HTTP/2 does not. */
const REFUSED = /[ "#/<>?@\\^`{|}\x80-\xff]/g;
/** No web host name has this character, so a mended name cannot pass for another. Its Huffman code is short too. */
const INSTEAD = '_';

/** Indexes into HPACK's static table, and its size (RFC 7541, appendix A). */
const AUTHORITY = 1;
const METHODS = [2, 3];
const HOST = 38;
const STATIC_ENTRIES = 61;
/** Node announces a table of 4096 bytes, and an entry takes at least 32. */
const DYNAMIC_ENTRIES_MAX = 128;

/** A longer field name cannot be an authority's, with or without Huffman coding. */
const NAME_BYTES_MAX = 16;
/** Longer authorities are left as they are. Paths of Unix sockets have 108 bytes at most. */
const VALUE_BYTES_MAX = 1024;

type Step = { readonly end: number; readonly instead?: Buffer };

const EMPTY = Buffer.alloc(0);
/** Node also refuses an empty or missing authority. These replacements do not enter the dynamic table. */
const NO_AUTHORITY = Buffer.from([AUTHORITY, 1, INSTEAD.charCodeAt(0)]);
const NO_HOST = Buffer.from([0x0f, HOST - 0x0f, 1, INSTEAD.charCodeAt(0)]);

/**
 * Rewrites the authorities in one connection's field blocks, because Node resets streams whose authority Go would
 * accept. etcd's Go client 3.4 sends the whole endpoint (`http://10.0.0.1:2379`), 3.5.0 sends
 * `#initially=[10.0.0.1:2379]`, and others send the path of a Unix socket.
 *
 * Every request is inspected, since the client sends the authority again when HPACK's table has evicted it. Characters
 * are replaced one for one, because both sides must agree on the size of that table.
 */
export class AuthorityMender {
  /** An incomplete item from the previous fragment. */
  #carried: Buffer = EMPTY;
  #next: 'field' | 'name' | 'value' = 'field';
  /** The remaining bytes of a string that needs no inspection. */
  #skipped = 0;
  #isAuthority = false;
  #isKept = false;
  /** Whether the block is a request rather than trailers, and whether it has an authority. */
  #isRequest = false;
  #isNamed = false;
  /** The number of fields ever added to the dynamic table, and which of them were authorities. */
  #kept = 0;
  #keptAuthorities: number[] = [];

  /** Returns the fragment to pass to Node, which is the same buffer if nothing had to change. */
  mend(fragment: Buffer, isLast: boolean): Buffer {
    const bytes = this.#carried.length === 0 ? fragment : Buffer.concat([this.#carried, fragment]);
    const parts: Buffer[] = [];
    let taken = 0;
    let at = 0;
    while (at < bytes.length) {
      const step = this.#read(bytes, at);
      if (step === undefined) break;
      if (step.instead !== undefined) {
        parts.push(bytes.subarray(taken, at), step.instead);
        taken = step.end;
      }
      at = step.end;
    }
    // Pass a truncated block on, so that Node refuses it.
    const end = isLast ? bytes.length : at;
    parts.push(bytes.subarray(taken, end));
    if (isLast && this.#isRequest && !this.#isNamed) parts.push(NO_HOST);
    if (isLast) this.#begin();
    else this.#carried = Buffer.from(bytes.subarray(at));
    if (parts.length > 1) return Buffer.concat(parts);
    return bytes === fragment && end === fragment.length ? fragment : bytes.subarray(0, end);
  }

  #begin(): void {
    this.#carried = EMPTY;
    this.#next = 'field';
    this.#skipped = 0;
    this.#isRequest = false;
    this.#isNamed = false;
  }

  /** Reads one item, or skips part of a string. Returns `undefined` if the item is incomplete. */
  #read(bytes: Buffer, at: number): Step | undefined {
    if (this.#skipped > 0) {
      const end = Math.min(bytes.length, at + this.#skipped);
      this.#skipped -= end - at;
      return { end };
    }
    if (this.#next === 'field') return this.#readField(bytes, at);
    const length = readInteger(bytes, at, 7);
    if (length === undefined) return undefined;
    const isName = this.#next === 'name';
    const bytesMax = isName ? NAME_BYTES_MAX : this.#isAuthority ? VALUE_BYTES_MAX : -1;
    if (length.value > bytesMax) {
      this.#skipped = length.value;
      if (isName) this.#next = 'value';
      else this.#endField();
      return { end: length.end };
    }
    const end = length.end + length.value;
    if (end > bytes.length) return undefined;
    const isHuffman = ((bytes[at] as number) & 0x80) !== 0;
    const string = bytes.subarray(length.end, end);
    const text = isHuffman ? decodeHuffman(string) : string.toString('latin1');
    if (isName) {
      this.#takeName(text);
      return { end };
    }
    const instead = this.#mendValue(text);
    this.#endField();
    if (instead === text || instead === undefined) return { end };
    const coded = isHuffman ? encodeHuffman(instead) : Buffer.from(instead, 'latin1');
    return { end, instead: writeString(coded, isHuffman) };
  }

  #readField(bytes: Buffer, at: number): Step | undefined {
    const first = bytes[at] as number;
    const isIndexed = first >= 0x80;
    const isResize = (first & 0xe0) === 0x20;
    this.#isKept = (first & 0xc0) === 0x40;
    const index = readInteger(bytes, at, isIndexed ? 7 : this.#isKept ? 6 : isResize ? 5 : 4);
    if (index === undefined || isResize) return index;
    this.#isAuthority = this.#isAuthorityAt(index.value);
    this.#isNamed ||= this.#isAuthority;
    this.#isRequest ||= METHODS.includes(index.value);
    if (!isIndexed) this.#next = index.value === 0 ? 'name' : 'value';
    // The static table's authority is empty.
    return isIndexed && index.value === AUTHORITY ? { end: index.end, instead: NO_AUTHORITY } : index;
  }

  #takeName(name: string | undefined): void {
    this.#isAuthority = name === ':authority' || name === 'host';
    this.#isNamed ||= this.#isAuthority;
    this.#isRequest ||= name === ':method';
    this.#next = 'value';
  }

  /** An empty value that enters the dynamic table must stay empty, because its length counts there. */
  #mendValue(text: string | undefined): string | undefined {
    return text === '' && !this.#isKept ? INSTEAD : text?.replace(REFUSED, INSTEAD);
  }

  #endField(): void {
    this.#next = 'field';
    if (!this.#isKept) return;
    this.#kept++;
    if (this.#isAuthority) this.#keptAuthorities.push(this.#kept);
    if ((this.#keptAuthorities[0] as number) <= this.#kept - DYNAMIC_ENTRIES_MAX)
      this.#keptAuthorities.shift();
  }

  /** The newest field has the first index after the static table. */
  #isAuthorityAt(index: number): boolean {
    if (index <= STATIC_ENTRIES) return index === AUTHORITY || index === HOST;
    return this.#keptAuthorities.includes(this.#kept - (index - STATIC_ENTRIES - 1));
  }
}
