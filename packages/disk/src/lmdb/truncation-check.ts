/**
 * Finds out whether an LMDB file has lost its end. LMDB itself would read zeros there, or be ended by a signal. A sound
 * file may also end before its last page, because pages that one transaction allocates and frees are never written. So
 * the trees of a short file are walked with plain reads. The layout is that of lmdb 3.5 on 64-bit little-endian machines.
 */
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';

const MAGIC = 0xbeefc0de;
const VERSION = 2;
const HEADER = { flags: 18, lower: 20, bytes: 24 };
const META = { magic: 24, version: 28, trees: [48, 96], lastPage: 144, transaction: 152 };
const NODE = { flags: 4, keyBytes: 6, bytes: 8 };
/** The offset of the root page in the record of a tree, and of the page count in a reference to overflow pages. */
const TREE_ROOT = 40;
const OVERFLOW_PAGES = 16;
const IS_BRANCH = 1;
const HAS_OVERFLOW = 1;
const HAS_TREE = 2;

type Pages = { readonly count: number; read(page: number): Buffer };

/** Whether the newest commit uses a page beyond the end of the file. A file that is missing or not LMDB's gives false. */
export function isTruncated(path: string, pageBytes: number): boolean {
  if (!statSync(path, { throwIfNoEntry: false })) return false;
  const fd = openSync(path, 'r');
  try {
    const read = (page: number): Buffer => {
      const bytes = Buffer.alloc(pageBytes);
      readSync(fd, bytes, 0, pageBytes, page * pageBytes);
      return bytes;
    };
    const [meta] = [read(0), read(1)]
      .filter(
        (page) => page.readUInt32LE(META.magic) === MAGIC && page.readUInt16LE(META.version) === VERSION,
      )
      .sort((a, b) => numberAt(b, META.transaction) - numberAt(a, META.transaction));
    const count = Math.floor(fstatSync(fd).size / pageBytes);
    if (!meta || numberAt(meta, META.lastPage) < count) return false;
    return (
      count < 2 ||
      leavesFile(
        META.trees.flatMap((at) => rootAt(meta, at)),
        { count, read },
      )
    );
  } finally {
    closeSync(fd);
  }
}

function leavesFile(todo: number[], pages: Pages): boolean {
  for (let visited = 0; todo.length > 0; visited++) {
    const number = todo.pop() as number;
    // Only a damaged tree has more pages than the file.
    if (number >= pages.count || visited > pages.count) return true;
    const page = pages.read(number);
    const isBranch = page.readUInt16LE(HEADER.flags) & IS_BRANCH;
    for (let slot = 0; slot < page.readUInt16LE(HEADER.lower); slot += 2) {
      const node = HEADER.bytes + page.readUInt16LE(HEADER.bytes + slot);
      const flags = page.readUInt16LE(node + NODE.flags);
      const data = node + NODE.bytes + page.readUInt16LE(node + NODE.keyBytes);
      if (isBranch) todo.push(page.readUIntLE(node, 6));
      else if (flags & HAS_TREE) todo.push(...rootAt(page, data));
      else if (
        flags & HAS_OVERFLOW &&
        numberAt(page, data) + numberAt(page, data + OVERFLOW_PAGES) > pages.count
      )
        return true;
    }
  }
  return false;
}

/** An empty tree has the root -1. */
function rootAt(page: Buffer, tree: number): number[] {
  const root = numberAt(page, tree + TREE_ROOT);
  return root < 0 ? [] : [root];
}

const numberAt = (page: Buffer, at: number): number => Number(page.readBigInt64LE(at));
