import {
  BoltDamaged,
  BRANCH,
  BUCKET_BYTES,
  ELEMENT_BYTES,
  IS_BUCKET,
  LEAF,
  type Meta,
  PAGE_HEADER_BYTES,
  type PageHeader,
  readMeta,
  readPageHeader,
} from './format.ts';
import type { BoltSource } from './source.ts';

/** A tree of more levels than this does not fit into any disk. */
const DEPTH_MAX = 64;
const PAGE_SIZES = [4096, 8192, 16_384, 32_768, 65_536, 1024, 2048];

type BoltEntry = readonly [key: Buffer, value: Buffer];
type BoltBucket = { readonly name: Buffer; readonly entries: () => Generator<BoltEntry> };

type Element = { readonly key: Buffer; readonly value: Buffer; readonly isBucket: boolean };
type Page = { readonly header: PageHeader; readonly bytes: Buffer; readonly where: string };

/** Reads a bbolt file. On any input it terminates, with entries in ascending order or with `BoltDamaged`. */
export class BoltFile {
  readonly meta: Meta;
  readonly #source: BoltSource;

  /** `size` is how much of the source is the file: a checksum may follow it. */
  constructor(source: BoltSource, size: number = source.size) {
    this.#source = source;
    this.meta = newestMeta(source, size);
    const { pages, pageSize } = this.meta;
    if (pages * pageSize > size) {
      throw new BoltDamaged(
        `the database says that it has ${pages} pages of ${pageSize} bytes, but the file has ${size} bytes: ` +
          'it was cut short',
      );
    }
  }

  /** Bytes that the database fills. */
  get bytes(): number {
    return this.meta.pages * this.meta.pageSize;
  }

  /**
   * The buckets at the top, in order of their names; the entries of each may be read once. Buckets within buckets are
   * refused: etcd has none.
   */
  *buckets(): Generator<BoltBucket> {
    // A page that was visited has a 1 at its id.
    const seen = new Uint8Array(this.meta.pages);
    for (const { key, value, isBucket } of this.#walk(this.meta.root, seen, 0)) {
      if (!isBucket)
        throw new BoltDamaged(
          `entry "${printable(key)}" is at the top level, where only buckets are allowed`,
        );
      yield { name: key, entries: () => this.#entries(key, value, seen) };
    }
  }

  *#entries(name: Buffer, value: Buffer, seen: Uint8Array): Generator<BoltEntry> {
    const where = `bucket "${printable(name)}"`;
    if (value.length < BUCKET_BYTES) throw new BoltDamaged(`${where} has a header of ${value.length} bytes`);
    const root = value.readBigUInt64LE(0);
    const elements =
      root === 0n ? leafElements(inlinePage(value, where)) : this.#walk(pageNumber(root, where), seen, 0);
    let before: Buffer | undefined;
    for (const { key, value: found, isBucket } of elements) {
      if (isBucket) throw new BoltDamaged(`${where} has a bucket "${printable(key)}" in it`);
      if (before && Buffer.compare(before, key) >= 0) {
        throw new BoltDamaged(`${where}: key "${printable(key)}" is out of order`);
      }
      before = key;
      yield [key, found];
    }
  }

  *#walk(id: number, seen: Uint8Array, depth: number): Generator<Element> {
    if (depth > DEPTH_MAX) throw new BoltDamaged(`page ${id} is ${depth} levels deep`);
    const page = this.#page(id, seen);
    if (page.header.flags === LEAF) return yield* leafElements(page);
    if (page.header.flags !== BRANCH) {
      throw new BoltDamaged(`page ${id} is of kind ${page.header.flags}, expected a branch or a leaf`);
    }
    for (const child of branchChildren(page)) yield* this.#walk(child, seen, depth + 1);
  }

  #page(id: number, seen: Uint8Array): Page {
    const { pageSize, pages } = this.meta;
    if (id < 2 || id >= pages)
      throw new BoltDamaged(`page ${id} is not a data page of this ${pages}-page file`);
    visitPage(seen, id);
    const first = this.#source.read(id * pageSize, pageSize);
    const header = readPageHeader(first);
    if (header.id !== id) throw new BoltDamaged(`page ${id} says that it is page ${header.id}`);
    if (id + header.overflow >= pages)
      throw new BoltDamaged(`page ${id} has ${header.overflow} overflow pages, past the end of the file`);
    for (let next = id + 1; next <= id + header.overflow; next++) {
      visitPage(seen, next);
    }
    const bytes =
      header.overflow === 0 ? first : this.#source.read(id * pageSize, (header.overflow + 1) * pageSize);
    return { header, bytes, where: `page ${id}` };
  }
}

function newestMeta(source: BoltSource, size: number): Meta {
  const found: Meta[] = [];
  const at = (position: number, pageSize: number) => {
    if (position + pageSize > size) return;
    const meta = readMeta(source.read(position, pageSize));
    if (meta && (meta.pageSize === pageSize || position === 0)) found.push(meta);
  };
  at(0, Math.min(1024, size));
  const first = found[0]?.pageSize;
  for (const pageSize of first === undefined ? PAGE_SIZES : [first]) at(pageSize, pageSize);
  const valid = found.filter(({ pageSize }) => PAGE_SIZES.includes(pageSize));
  const newest = valid.sort((a, b) => (a.transaction > b.transaction ? -1 : 1))[0];
  if (!newest)
    throw new BoltDamaged(
      'neither meta page is valid: this is not a bbolt database, or its header is damaged',
    );
  return newest;
}

function inlinePage(value: Buffer, where: string): Page {
  const bytes = value.subarray(BUCKET_BYTES);
  if (bytes.length < PAGE_HEADER_BYTES) throw new BoltDamaged(`${where} ends within its inline page`);
  const header = readPageHeader(bytes);
  if (header.flags !== LEAF) throw new BoltDamaged(`${where} has an inline page of kind ${header.flags}`);
  return { header, bytes, where };
}

function* leafElements({ header, bytes, where }: Page): Generator<Element> {
  // bbolt stores entries one after another. If they could overlap, a small file could stand for any amount of data.
  let free = 0;
  for (let i = 0; i < header.count; i++) {
    const at = elementAt(bytes, i, where);
    const flags = bytes.readUInt32LE(at);
    const start = at + bytes.readUInt32LE(at + 4);
    const middle = start + bytes.readUInt32LE(at + 8);
    const end = middle + bytes.readUInt32LE(at + 12);
    if (end > bytes.length) throw new BoltDamaged(`${where}: entry ${i} extends past its page`);
    if (start < free) throw new BoltDamaged(`${where}: entry ${i} overlaps the one before it`);
    free = end;
    yield {
      key: bytes.subarray(start, middle),
      value: bytes.subarray(middle, end),
      isBucket: (flags & IS_BUCKET) !== 0,
    };
  }
}

function* branchChildren({ header, bytes, where }: Page): Generator<number> {
  if (header.count === 0) throw new BoltDamaged(`${where} is a branch without children`);
  for (let i = 0; i < header.count; i++) {
    yield pageNumber(bytes.readBigUInt64LE(elementAt(bytes, i, where) + 8), where);
  }
}

function elementAt(bytes: Buffer, i: number, where: string): number {
  const at = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
  if (at + ELEMENT_BYTES > bytes.length) throw new BoltDamaged(`${where} has more entries than room`);
  return at;
}

function pageNumber(id: bigint, where: string): number {
  if (id > BigInt(Number.MAX_SAFE_INTEGER)) throw new BoltDamaged(`${where} leads to page ${id}`);
  return Number(id);
}

function printable(name: Buffer): string {
  return name
    .subarray(0, 40)
    .toString('latin1')
    .replace(/[^ -~]/g, '?');
}

function visitPage(seen: Uint8Array, id: number): void {
  if (seen[id]) throw new BoltDamaged(`page ${id} is used twice`);
  seen[id] = 1;
}
