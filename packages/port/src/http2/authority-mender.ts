import { decodeHuffman, encodeHuffman, readInteger, writeString } from './hpack-string.ts';

/** What Go's clients and servers take in the name of a host, and Node's HTTP/2 does not. */
const REFUSED = /[ "#/<>?@\\^`{|}\x80-\xff]/g;
/** No name of a host on the Web has it, so that a mended one passes for no other; and no code is shorter. */
const INSTEAD = '_';

/** Places in HPACK's static table, and their number (RFC 7541, appendix A). */
const AUTHORITY = 1;
const METHODS = [2, 3];
const HOST = 38;
const STATIC_ENTRIES = 61;
/** Of 32 bytes at least each, in a table of 4096: the size that Node's HTTP/2 announces. */
const DYNAMIC_ENTRIES_MAX = 128;

/** Longer names are of other fields, Huffman-coded or not. */
const NAME_BYTES_MAX = 16;
/** Longer authorities are left as they are. Paths of Unix sockets have 108 bytes at most. */
const VALUE_BYTES_MAX = 1024;

type Step = { readonly end: number; readonly instead?: Buffer };

const EMPTY = Buffer.alloc(0);
/** What stands for no name at all, which Node refuses too: fields that no table keeps. */
const NO_AUTHORITY = Buffer.from([AUTHORITY, 1, INSTEAD.charCodeAt(0)]);
const NO_HOST = Buffer.from([0x0f, HOST - 0x0f, 1, INSTEAD.charCodeAt(0)]);

/**
 * Mends the authorities in the field blocks of one connection, so that Node's HTTP/2 takes what Go's does. The Go client
 * of etcd 3.4 sends the whole endpoint (`http://10.0.0.1:2379`), that of 3.5.0 `#initially=[10.0.0.1:2379]`, others the
 * path of a Unix socket. Node compares nothing with the name, but resets streams for characters that it has not.
 *
 * Every request has to be looked at: a field that was mended once is mended wherever a client refers to it, but HPACK's
 * table forgets it once enough other fields have come, and it is sent again. One character stands for one, because both
 * sides have to agree about the bytes in that table.
 */
export class AuthorityMender {
  /** The beginning of what is read at once, from the fragment before. */
  #carried: Buffer = EMPTY;
  #next: 'field' | 'name' | 'value' = 'field';
  /** Bytes of a string that nobody has to look at. */
  #skipped = 0;
  #isAuthority = false;
  #isKept = false;
  /** Whether the block is of a request, not of trailers, and names an authority. */
  #isRequest = false;
  #isNamed = false;
  /** Fields that the table took in since the beginning, and which of them were authorities. */
  #kept = 0;
  #keptAuthorities: number[] = [];

  /** The next fragment of a block as Node is to read it: the same buffer if there is nothing to mend. */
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
    // A block that ends within a field is for Node to refuse.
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

  /** Reads one item, or as much of a string as is there; nothing if the item is not whole. */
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
    // The static table has it with an empty value.
    return isIndexed && index.value === AUTHORITY ? { end: index.end, instead: NO_AUTHORITY } : index;
  }

  #takeName(name: string | undefined): void {
    this.#isAuthority = name === ':authority' || name === 'host';
    this.#isNamed ||= this.#isAuthority;
    this.#isRequest ||= name === ':method';
    this.#next = 'value';
  }

  /** An empty one that the table keeps has to stay: there its length counts. */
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

  /** The newest field has the first place after the static table. */
  #isAuthorityAt(index: number): boolean {
    if (index <= STATIC_ENTRIES) return index === AUTHORITY || index === HOST;
    return this.#keptAuthorities.includes(this.#kept - (index - STATIC_ENTRIES - 1));
  }
}
