/** Reads the rows of the tree: one page of a prefix, and the beginning of each folder that is open. */
import { type ByteRange, getFolder, prefixRange, within } from '../../api/key-ranges.ts';
import type { KeyEntry } from '../../api/raw-names.ts';
import { listFolder } from '../../store/reads.ts';

const PAGE_ROWS = 100;
const NESTED_ROWS = 20;
/** Opening a further folder closes the one that was opened first. */
export const OPEN_MAX = 20;

export type TreeRow = {
  /** `more` stands for the rest of the folder `key`, from `next` on. */
  readonly kind: 'folder' | 'key' | 'more';
  readonly key: string;
  /** The part of the key below its parent. */
  readonly name: string;
  readonly depth: number;
  readonly entry?: KeyEntry | undefined;
  readonly next?: string;
};

type Tree = {
  readonly prefix: string;
  readonly start: string | undefined;
  readonly ranges: readonly ByteRange[];
  readonly open: readonly string[];
};

export function readTree({ prefix, start, ranges, open }: Tree, signal: AbortSignal) {
  const read = async (
    folder: string,
    depth: number,
  ): Promise<{ rows: TreeRow[]; next: string | undefined }> => {
    const page = depth === 0 ? { start, limit: PAGE_ROWS } : { limit: NESTED_ROWS };
    const listing = { prefix: folder, delimiter: '/', ranges: within(ranges, prefixRange(folder)), ...page };
    const { children, next } = await listFolder(listing, signal);
    const rows = children.map(async ({ key, entry }): Promise<TreeRow[]> => {
      const row: TreeRow = {
        kind: entry ? 'key' : 'folder',
        key,
        name: key.slice(getFolder(folder).length),
        depth,
        entry,
      };
      if (entry || !open.includes(key)) return [row];
      const inner = await read(key, depth + 1);
      const more =
        inner.next && ({ kind: 'more', key, name: row.name, depth: depth + 1, next: inner.next } as const);
      return [row, ...inner.rows, ...(more ? [more] : [])];
    });
    return { rows: (await Promise.all(rows)).flat(), next };
  };
  return read(prefix, 0);
}

/** The URL has the open folders as a JSON array. */
export function parseOpen(text: string | null): readonly string[] {
  try {
    return (JSON.parse(text ?? '[]') as unknown[])
      .filter((folder) => typeof folder === 'string')
      .slice(-OPEN_MAX);
  } catch {
    return [];
  }
}
