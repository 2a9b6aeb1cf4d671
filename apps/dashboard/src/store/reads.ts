/** Reads keys over HTTP. The SDK's own calls take no prefix that is not text, and know no folders. */
import type { KeyPage, TxnResultResource } from '@muster/contract';
import { getErrorCode } from '../api/errors.ts';
import {
  type ByteRange,
  INFINITY,
  keyRange,
  prefixRange,
  rangeParams,
  toBound,
  within,
} from '../api/key-ranges.ts';
import { permitted } from '../api/permissions.ts';
import { type KeyEntry, rawOfBase64, rawParam, toKeyEntry } from '../api/raw-names.ts';
import { type Resource, usePolled } from '../api/resource.ts';
import { call, json } from '../api/session.ts';

const WAIT_SECONDS = 25;
/** Keys that change all the time are read no more often than this. */
const PACE_MS = 400;

/** Returns what the user may read of a prefix. If that is nothing, it returns all of it, so that the server says why not. */
export function readableRanges(prefix: string): readonly ByteRange[] {
  const parts = permitted('read', prefixRange(prefix));
  return parts.length > 0 ? parts : [prefixRange(prefix)];
}

/** Resolves with `undefined` if the key did not exist at that revision, by default now. Rejects with `COMPACTED`. */
export async function readKey(key: string, signal?: AbortSignal, at?: number): Promise<KeyEntry | undefined> {
  // A range of one key, because browsers log every 404 as an error.
  const query = { ...rangeParams(keyRange(key)), at };
  return (await json<KeyPage>({ path: '/v1/kv', query }, signal)).items.map(toKeyEntry)[0];
}

/** Runs the `get`s of `POST /v1/txn` at one revision, and resolves with the entries of each. */
export async function readAtOnce(gets: readonly object[], signal: AbortSignal): Promise<KeyEntry[][]> {
  if (gets.length === 0) return [];
  const body = { then: gets.map((get) => ({ get })) };
  const { results } = await json<TxnResultResource>({ method: 'POST', path: '/v1/txn', body }, signal);
  return results.map(({ get }) => (get?.items ?? []).map(toKeyEntry));
}

/** A key without its value, or without `entry` a folder, whose `key` ends with the delimiter. */
export type Child = { readonly key: string; readonly entry?: KeyEntry };

type Listing = {
  readonly prefix: string;
  readonly delimiter: string;
  /** What may be read of the prefix. */
  readonly ranges: readonly ByteRange[];
  /** The first key. */
  readonly start?: string | undefined;
  readonly limit: number;
};

/** Lists one page of a folder in the order of its keys. `next` is the `start` of the following page. */
export async function listFolder(
  { prefix, delimiter, ranges, start = '', limit }: Listing,
  signal: AbortSignal,
): Promise<{ readonly children: readonly Child[]; readonly next: string | undefined }> {
  const children: Child[] = [];
  let from = toBound(start);
  while (children.length <= limit) {
    const [range] = within(ranges, { start: from, end: INFINITY });
    if (!range) break;
    const selection = { ...rawParam('prefix', prefix), ...rangeParams(range) };
    const query = { ...selection, delimiter, keysOnly: true, limit: limit + 1 - children.length };
    const page = await json<KeyPage>({ path: '/v1/kv', query }, signal);
    const found = listChildren(page);
    children.push(...found);
    const last = found.at(-1);
    const after = last ? (last.entry ? keyRange : prefixRange)(last.key).end : range.end;
    from = page.more || after > range.end ? after : range.end;
  }
  return { children: children.slice(0, limit), next: children[limit]?.key };
}

function listChildren({ items, prefixes = [], prefixesBase64 = [] }: KeyPage): Child[] {
  const folders = [...prefixes, ...prefixesBase64.map((base64) => rawOfBase64(base64) ?? '')];
  const children = [
    ...folders.map((key) => ({ key })),
    ...items.map(toKeyEntry).map((entry) => ({ key: entry.key, entry })),
  ];
  return children.sort((a, b) => (toBound(a.key) < toBound(b.key) ? -1 : 1));
}

/** `epoch` identifies the store, whose revisions mean nothing after it was wiped or restored. */
export type Read<T> = { readonly found: T; readonly epoch: string; readonly cursor: string };

/**
 * Calls `load` again whenever a key in `ranges` has changed. A long poll says when, so the page gets no traffic from
 * keys that it does not show. Several ranges are polled, because each long poll takes one of a browser's few connections.
 */
export function useKeys<T>(
  ranges: readonly ByteRange[],
  load: (signal: AbortSignal) => Promise<T>,
  deps: readonly unknown[],
  restarts: readonly unknown[] = [],
): Resource<Read<T>> {
  const isOne = ranges.length === 1;
  // A listing with a delimiter costs least, since it does not count the keys.
  const query = { ...rangeParams(ranges[0] as ByteRange), delimiter: '/', keysOnly: true, limit: 1 };
  const next = async (signal: AbortSignal, previous: Read<T> | undefined): Promise<Read<T>> => {
    const wait = isOne && previous && { since: previous.cursor, wait: `${WAIT_SECONDS}s` };
    const request = { path: '/v1/kv', query: { ...query, ...wait } };
    try {
      const response = await call(request, signal, wait ? (WAIT_SECONDS + 10) * 1000 : undefined);
      const [epoch, cursor] = ['epoch', 'cursor'].map((name) => response.header(`x-store-${name}`));
      const found = previous && response.status === 304 ? previous.found : await load(signal);
      return { found, epoch: epoch ?? '', cursor: cursor ?? '' };
    } catch (error) {
      if (!wait || !['COMPACTED', 'FOREIGN_EPOCH'].includes(getErrorCode(error) ?? '')) throw error;
      return next(signal, undefined);
    }
  };
  return usePolled(next, deps, isOne ? PACE_MS : undefined, [JSON.stringify(ranges), ...restarts]);
}
