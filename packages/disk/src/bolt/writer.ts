import { assert } from '@muster/base';
import {
  BRANCH,
  BUCKET_BYTES,
  COUNT_MAX,
  ELEMENT_BYTES,
  FREELIST,
  IS_BUCKET,
  LEAF,
  metaPage,
  PAGE_HEADER_BYTES,
  type PageHeader,
  writePageHeader,
} from './format.ts';

export const PAGE_BYTES = 4096;
const FREELIST_PAGE = 2;
/** A fixed transaction id, so that equal content gives identical files. */
const TRANSACTION = 2n;
/** Pages are gathered to this size before they are handed out. */
const BLOCK_BYTES = 256 * 1024;
/** bbolt's minimum. With fewer children, a level of long keys would be no smaller than the level below. */
const CHILDREN_MIN = 2;
/** bbolt refuses longer keys. */
const KEY_BYTES_MAX = 32_768;

type Element = { readonly key: Uint8Array; readonly value: Uint8Array; readonly flags: number };
type Node = { elements: Element[]; bytes: number };

const NO_KEY = new Uint8Array(0);

/**
 * Builds a bbolt file from sorted entries in one pass. Trees are built from the bottom up, with only the current page
 * of each level in memory. Pages come out in order, from page 2 on; the two meta pages before them come last.
 */
export class BoltWriter {
  #nextPage = FREELIST_PAGE;
  /** One buffer serves for all blocks, because every 64 MB of new buffers cost the process a full garbage collection. */
  #block: Buffer = Buffer.alloc(2 * BLOCK_BYTES);
  #blockBytes = 0;
  readonly #buckets: Element[] = [];
  #tree: Tree | undefined;
  #name = NO_KEY;

  constructor() {
    const header = { id: FREELIST_PAGE, flags: FREELIST, count: 0, overflow: 0 };
    writePageHeader(this.#room(PAGE_BYTES), header);
  }

  /** Buckets come in the order of their names. */
  beginBucket(name: Uint8Array): void {
    assert(!this.#tree, 'a bucket within a bucket');
    const before = this.#buckets.at(-1)?.key;
    assert(!before || Buffer.compare(before, name) < 0, 'buckets in order');
    this.#name = name as typeof NO_KEY;
    this.#tree = new Tree((flags, elements) => this.#page(flags, elements));
  }

  /** Keys ascend within a bucket. */
  add(key: Uint8Array, value: Uint8Array): void {
    assert(this.#tree, 'an entry outside of a bucket');
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, () => `a key of ${key.length} bytes`);
    this.#tree.add({ key, value, flags: 0 });
  }

  endBucket(): void {
    assert(this.#tree, 'no bucket to end');
    const value = Buffer.alloc(BUCKET_BYTES);
    value.writeBigUInt64LE(BigInt(this.#tree.finish()), 0);
    this.#buckets.push({ key: this.#name, value, flags: IS_BUCKET });
    this.#tree = undefined;
  }

  /** True when `take` should be called, so that memory stays bounded. */
  get full(): boolean {
    return this.#blockBytes >= BLOCK_BYTES;
  }

  /**
   * The pages since the last call; they follow each other in the file from `PAGES_START` on. They are valid until another
   * method is called.
   */
  take(): Buffer {
    const block = this.#block.subarray(0, this.#blockBytes);
    this.#blockBytes = 0;
    return block;
  }

  /** Ends the file: call `take` once more, then write these pages to its beginning. */
  finish(): Buffer {
    assert(!this.#tree, 'the last bucket is not ended');
    const tree = new Tree((flags, elements) => this.#page(flags, elements));
    for (const bucket of this.#buckets) tree.add(bucket);
    const root = tree.finish();
    const meta = { pageSize: PAGE_BYTES, root, pages: this.#nextPage };
    return Buffer.concat([
      metaPage({ ...meta, transaction: TRANSACTION }, 0, FREELIST_PAGE),
      metaPage({ ...meta, transaction: TRANSACTION - 1n }, 1, FREELIST_PAGE),
    ]);
  }

  #page(flags: number, elements: readonly Element[]): number {
    const id = this.#nextPage;
    const length = pageLength(flags, elements);
    const pages = Math.ceil(length / PAGE_BYTES);
    encodePage(this.#room(pages * PAGE_BYTES), { id, flags, overflow: pages - 1 }, elements);
    return id;
  }

  /** The next pages of the file, all zero. */
  #room(bytes: number): Buffer {
    const end = this.#blockBytes + bytes;
    if (end > this.#block.length) this.#block = Buffer.concat([this.#block], 2 * end);
    const room = this.#block.subarray(this.#blockBytes, end).fill(0);
    this.#nextPage += bytes / PAGE_BYTES;
    this.#blockBytes = end;
    return room;
  }
}

/** The file offset of the first block from `BoltWriter.take`. */
export const PAGES_START: number = 2 * PAGE_BYTES;

type MakePage = (flags: number, elements: readonly Element[]) => number;

/** One B+tree: level 0 are leaves, above it branches whose values are page numbers. */
class Tree {
  readonly #makePage: MakePage;
  readonly #levels: Node[] = [{ elements: [], bytes: PAGE_HEADER_BYTES }];

  constructor(makePage: MakePage) {
    this.#makePage = makePage;
  }

  /** Returns the root's page. */
  finish(): number {
    for (let level = 0; ; level++) {
      const node = this.#levels[level] as Node;
      if (level === this.#levels.length - 1)
        return this.#makePage(level === 0 ? LEAF : BRANCH, node.elements);
      this.#close(level);
    }
  }

  add(element: Element, level = 0): void {
    const node = (this.#levels[level] ??= { elements: [], bytes: PAGE_HEADER_BYTES });
    const bytes = ELEMENT_BYTES + element.key.length + (level === 0 ? element.value.length : 0);
    const isFull = node.bytes + bytes > PAGE_BYTES || node.elements.length >= COUNT_MAX;
    if (isFull && node.elements.length >= (level === 0 ? 1 : CHILDREN_MIN)) this.#close(level);
    node.elements.push(element);
    node.bytes += bytes;
  }

  /** Writes the level's current page and enters it in the level above. */
  #close(level: number): void {
    const node = this.#levels[level] as Node;
    const key = (node.elements[0] as Element).key;
    const page = Buffer.alloc(8);
    page.writeBigUInt64LE(BigInt(this.#makePage(level === 0 ? LEAF : BRANCH, node.elements)), 0);
    node.elements = [];
    node.bytes = PAGE_HEADER_BYTES;
    this.add({ key, value: page, flags: 0 }, level + 1);
  }
}

function pageLength(flags: number, elements: readonly Element[]): number {
  let length = PAGE_HEADER_BYTES + elements.length * ELEMENT_BYTES;
  for (const { key, value } of elements) length += key.length + (flags === LEAF ? value.length : 0);
  return length;
}

function encodePage(page: Buffer, header: Omit<PageHeader, 'count'>, elements: readonly Element[]): void {
  const isLeaf = header.flags === LEAF;
  writePageHeader(page, { ...header, count: elements.length });
  let at = PAGE_HEADER_BYTES;
  let data = PAGE_HEADER_BYTES + elements.length * ELEMENT_BYTES;
  for (const element of elements) {
    const { key, value } = element;
    if (isLeaf) {
      page.writeUInt32LE(element.flags, at);
      page.writeUInt32LE(data - at, at + 4);
      page.writeUInt32LE(key.length, at + 8);
      page.writeUInt32LE(value.length, at + 12);
    } else {
      page.writeUInt32LE(data - at, at);
      page.writeUInt32LE(key.length, at + 4);
      page.set(value, at + 8);
    }
    page.set(key, data);
    data += key.length;
    if (isLeaf) {
      page.set(value, data);
      data += value.length;
    }
    at += ELEMENT_BYTES;
  }
}
