/** Selections of keys: `/v1/kv?prefix=`. */

import { binaryString, compareBytes, fromBinaryString, keyAfter, prefixEnd, utf8 } from '@muster/base';
import { type KeyPage, KvError } from '@muster/contract';
import { countBytes } from '@muster/etcd';
import type {
  EtcdCallOptions,
  KeyValue,
  RangeResult,
  ResponseHeader,
  SortOrder,
  SortTarget,
} from '@muster/kv';
import { coversRegistry } from '@muster/services';
import { type ScanTotals, scan, startingOver } from '@muster/store-access';
import { badRequest } from '../../http/problem-details.ts';
import { emptyReply, type Reply } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { keyName, toEntry } from '../json/kv-entries.ts';
import { requireAllowedParams, requireValues } from '../params/allowed-params.ts';
import {
  decodePosition,
  encodePosition,
  foreignCursor,
  formatCursor,
  isOfStore,
  type PagePosition,
  type ParsedCursor,
  parseCursor,
} from '../params/cursors.ts';
import { hashSelection, parsePrefer } from '../params/etags.ts';
import {
  ALL_KEYS,
  type KeySpan,
  parseQueryKey,
  parseQueryPrefix,
  parseQuerySpan,
  SPAN_PARAMETERS,
} from '../params/keys.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import { type ReadResult, respondConditionally } from '../responses/long-poll.ts';
import { type Hold, withReadMemory } from '../responses/read-memory.ts';
import { lazyMap, streamedJson } from '../responses/streamed-json.ts';
import { refusePreconditions } from '../routing/preconditions.ts';
import type { V1Request } from '../routing/router.ts';
import { deleteKey, getKey, PREV } from './kv.ts';
import { parseLongPoll } from './wait-params.ts';

/** Grouping by a delimiter yields to other work after this many bytes. */
const SLICE_BYTES = 256 * 1024;

type ListRequest = V1Request<'listKeys'>;
/** One attempt to read a page. `cursor` is absent for the first page. */
type PageRead = {
  readonly query: ListRequest['query'];
  readonly span: Required<KeySpan>;
  readonly cursor: ParsedCursor | undefined;
  readonly sample: ScanTotals;
  readonly serializable: boolean;
  readonly call: EtcdCallOptions;
};

export async function listKeys(context: V1Context, request: ListRequest): Promise<Reply> {
  const { query } = request;
  const span = parseQuerySpan(query) ?? ALL_KEYS;
  const key = parseQueryKey(query);
  if (key) return getKey(context, request, key);
  checkCombination(query);
  const cursor = query.cursor === undefined ? undefined : parseCursor(query.cursor);
  const attempt = (sample: ScanTotals) => readListing(context, request, { span, cursor, sample });
  const isCurrent = cursor === undefined && !query.at;
  const read = () => (isCurrent ? startingOver(context.limits, attempt) : attempt({ items: 0, bytes: 0 }));
  return respondConditionally(context, { getSpan: () => span, read, ...parseLongPoll(request) });
}

export async function deleteKeys(context: V1Context, request: V1Request<'deleteKeys'>): Promise<Reply> {
  const { query } = request;
  const span = parseQuerySpan(query);
  const key = parseQueryKey(query);
  if (key && !query.dryRun) return deleteKey(context, request, key);
  const target = key ? { key } : (span ?? ALL_KEYS);
  if (coversRegistry(target) && query.all !== true) {
    throw badRequest('this would delete the whole registry: give a longer prefix, or confirm with all=true', [
      { in: 'query', pointer: '/prefix', expected: 'a longer prefix, or all=true' },
    ]);
  }
  refusePreconditions(request, key ? 'a dry run' : 'a selection of keys');
  requireValues(query.encoding, query.prev === true, PREV);
  if (query.dryRun) {
    requireAllowedParams(query, 'dryRun', [...SPAN_PARAMETERS, 'all', 'dryRun']);
    const { header, count } = await context.api.range({ ...target, countOnly: true }, request.call);
    const body = { deleted: count, revision: getRevision(header), dryRun: true };
    return json(body, 200, storeHeaders(context, header));
  }
  const result = await context.api.deleteRange({ ...target, prevKv: query.prev === true }, request.call);
  const headers = storeHeaders(context, result.header);
  if (parsePrefer(request.header('prefer')).minimal) return emptyReply(204, headers);
  const { deleted, prevKvs } = result;
  const prev = { prev: lazyMap(prevKvs, (kv) => toEntry(kv, query.encoding)) };
  const body = { deleted, revision: getRevision(result.header), ...(query.prev && prev) };
  return streamedJson(context, request.hono, body, countBytes(prevKvs), headers);
}

const COUNTED = [...SPAN_PARAMETERS, 'countOnly', 'minModRevision', 'at', 'consistency', 'wait', 'since'];

function checkCombination(query: ListRequest['query']): void {
  const sorted = query.sort !== undefined && query.sort !== 'key';
  const bad = (detail: string) => badRequest(`query: ${detail}`);
  if (query.cursor !== undefined && sorted) throw bad('cursor requires sort=key');
  if (query.cursor !== undefined && query.at !== undefined)
    throw bad('cursor has its own revision: omit the parameter at');
  if (query.delimiter !== undefined && (sorted || query.order === 'desc')) {
    throw bad('delimiter requires sort=key and order=asc');
  }
  const isByAge = query.minCreateRevision !== undefined || query.maxCreateRevision !== undefined;
  if (isByAge && query.sort !== 'create') {
    throw bad('minCreateRevision and maxCreateRevision require sort=create');
  }
  if (query.countOnly) requireAllowedParams(query, 'countOnly', COUNTED);
  requireValues(query.encoding, query.keysOnly !== true, 'one of encoding and keysOnly');
}

type Page = RangeResult & {
  readonly header: ResponseHeader;
  readonly prefixes?: readonly Uint8Array[];
  /** The start of the next page or, in descending order, its exclusive end. */
  readonly next?: Uint8Array;
};

async function readListing(
  context: V1Context,
  request: ListRequest,
  listing: Pick<PageRead, 'span' | 'cursor' | 'sample'>,
): Promise<ReadResult> {
  const { query, call } = request;
  const first = { ...listing, query, call, serializable: request.serializable };
  const { page, rest } = await context.readAt(first.serializable, call, async (serializable, call) => {
    const read = { ...first, serializable, call };
    const page = await readOwnPage(context, read);
    const mayChange = listing.cursor === undefined && !query.at;
    return {
      page,
      rest: page.more && mayChange ? await summarize(context, read, page) : [],
    };
  });
  call.caller?.hold?.(countPageBytes(page));
  const pairs = [
    ...page.kvs,
    ...(page.prefixes ?? []).map((key) => ({ key, modRevision: 0 })),
    // `more` and `count` are part of the body, and can change while the page's keys stay the same.
    { key: utf8(page.more ? 'more' : 'count'), modRevision: page.count },
    ...rest,
  ];
  const etag = await context.inSlices(call, hashSelection(pairs, context.getEpoch(page.header)));
  const next = page.next && (await encodePosition(context, toPagedRead(first, page.revision), page.next));
  return { header: page.header, etag, respond: () => respondWithPage(context, request, page, next, etag) };
}

/** etcd loads all keys of a selection to find its newest one, so a larger selection is not searched. */
const SEARCHED_KEYS_MAX = 100_000;

/**
 * Returns pairs for the ETag of a first page that change with any key of the selection. A put raises the newest revision,
 * and a deletion alone lowers the count.
 */
async function summarize(context: V1Context, { query, span, serializable, call }: PageRead, page: Page) {
  const range = { ...span, revision: page.revision, serializable };
  const { count } =
    query.delimiter === undefined ? page : await context.api.range({ ...range, countOnly: true }, call);
  if (count > SEARCHED_KEYS_MAX) return [{ key: utf8('revision'), modRevision: page.revision }];

  const newest = { keysOnly: true, limit: 1, sortTarget: 'mod', sortOrder: 'descend' } as const;
  const { kvs } = await context.api.range({ ...range, ...newest }, call);
  return [...kvs, { key: utf8('all'), modRevision: count }];
}

function toPagedRead(read: PageRead, revision: number) {
  const { order, delimiter, minModRevision, minCreateRevision, maxCreateRevision } = read.query;
  const criteria = [order === 'desc', delimiter, minModRevision, minCreateRevision, maxCreateRevision];
  return { ...read, criteria, revision };
}

function respondWithPage(
  context: V1Context,
  request: ListRequest,
  page: Page,
  next: PagePosition | undefined,
  etag: string,
): Reply {
  const { query } = request;
  const epoch = context.getEpoch(page.header);
  const headers = storeHeaders(context, page.header, page.revision).set('etag', etag);
  const body: KeyPage = {
    revision: page.revision,
    cursor: formatCursor(epoch, page.revision),
    count: page.count,
    items: lazyMap(page.kvs, (kv) => toEntry(kv, query.encoding, query.keysOnly)),
    ...(page.prefixes ? encodePrefixes(page.prefixes) : {}),
    ...(page.more ? { more: true } : {}),
  };
  if (next) {
    body.nextCursor = formatCursor(epoch, page.revision, next);
    headers.set('link', `<${formatNextUrl(request, body.nextCursor)}>; rel="next"`);
  }
  return streamedJson(context, request.hono, body, countPageBytes(page), headers);
}

function countPageBytes({ kvs, prefixes = [] }: Page): number {
  return prefixes.reduce((sum, prefix) => sum + prefix.length, countBytes(kvs));
}

function encodePrefixes(groups: readonly Uint8Array[]): Pick<KeyPage, 'prefixes' | 'prefixesBase64'> {
  const prefixes: string[] = [];
  const prefixesBase64: string[] = [];
  for (const name of groups.map(keyName)) {
    if ('key' in name) prefixes.push(name.key);
    else prefixesBase64.push(name.keyBase64);
  }
  return prefixesBase64.length === 0 ? { prefixes } : { prefixes, prefixesBase64 };
}

function formatNextUrl(request: ListRequest, cursor: string): string {
  const kept = request.url.query
    .split('&')
    .filter((pair) => pair !== '' && !/^(cursor|since|wait|at)=/.test(pair));
  return `${request.url.path}?${[...kept, `cursor=${cursor}`].join('&')}`;
}

/** A cursor from another store is reported as FOREIGN_EPOCH, whether or not its revision is readable here. */
async function readOwnPage(context: V1Context, read: PageRead): Promise<Page> {
  const { span, cursor, serializable, call } = read;
  const page = readPage(context, read);
  if (cursor === undefined) return page;
  const header = await page.then(
    ({ header }) => header,
    (error) => {
      if (serializable && KvError.from(error).code === 'FUTURE_REVISION') throw error;
      return context.newest(span.key, call);
    },
  );
  if (await isOfStore(context, cursor, header, span.key, call)) return page;
  throw foreignCursor(cursor, context.getEpoch(header));
}

async function readPage(context: V1Context, read: PageRead): Promise<Page> {
  const { query, span, cursor, sample, serializable, call } = read;
  const descending = query.order === 'desc';
  const from =
    cursor?.page && (await decodePosition(context, toPagedRead(read, cursor.revision), cursor.page));
  const rest = from === undefined ? span : descending ? { ...span, rangeEnd: from } : { ...span, key: from };
  const revision = cursor?.revision ?? query.at ?? 0;
  const limit = query.limit ?? context.limits.pageItemsDefault;
  const filter = query.minModRevision === undefined ? {} : { minModRevision: query.minModRevision };
  const { minCreateRevision, maxCreateRevision, keysOnly = false } = query;
  if (query.countOnly || (query.sort !== undefined && query.sort !== 'key')) {
    const result = await context.api.range(
      {
        ...rest,
        ...filter,
        ...(minCreateRevision !== undefined && { minCreateRevision }),
        ...(maxCreateRevision !== undefined && { maxCreateRevision }),
        revision,
        serializable,
        countOnly: query.countOnly === true,
        keysOnly,
        limit,
        sortTarget: (query.sort ?? 'key') as SortTarget,
        sortOrder: (descending ? 'descend' : 'ascend') as SortOrder,
      },
      call,
    );
    return { ...result, revision: revision || getRevision(result.header) };
  }
  const options = { span: rest, revision, serializable, keysOnly, descending, sample, ...filter };
  return withReadMemory(context.budget, call, (charged, hold) =>
    query.delimiter === undefined
      ? readPlain(context, { ...options, limit, counted: true }, charged, hold)
      : readGrouped(context, query, options, limit, charged, hold),
  );
}

async function readPlain(
  context: V1Context,
  options: Parameters<typeof scan>[1],
  call: EtcdCallOptions,
  hold: Hold,
): Promise<Page> {
  const { limits } = context;
  const kvs: KeyValue[] = [];
  let bytes = 0;
  let count = 0;
  for await (const slice of scan(context.api, options, limits, call)) {
    if (kvs.length === 0) count = slice.count;
    const before = bytes;
    let { more } = slice;
    for (const kv of slice.kvs) {
      // The size of a slice is only a guess.
      if (bytes >= limits.pageBytes) {
        more = true;
        break;
      }
      kvs.push(kv);
      bytes += kv.key.length + kv.value.length;
    }
    const full = kvs.length >= (options.limit as number) || bytes >= limits.pageBytes;
    if (more && !full) {
      hold(bytes - before);
      continue;
    }
    const last = kvs.at(-1);
    const page = { header: slice.header, revision: slice.revision, kvs, count, more };
    if (!more || !last) return page;
    return { ...page, next: options.descending ? last.key : keyAfter(last.key) };
  }
  throw new KvError('INTERNAL', { detail: 'a scan ended without a slice' });
}

/** A slice asks for at most this many keys for each key or group that the slice before it added to the page. */
const KEYS_PER_ENTRY = 32;
/** After a compaction has overtaken a page, few calls matter more, so this many slices are exempt from that. */
const FULL_SLICES = 8;

/** Skips the rest of each group after its first key, so the cost depends on the size of the response. */
async function readGrouped(
  context: V1Context,
  query: ListRequest['query'],
  options: Parameters<typeof scan>[1],
  limit: number,
  call: EtcdCallOptions,
  hold: Hold,
): Promise<Page> {
  const { limits } = context;
  const prefixLength = parseQueryPrefix(query).length;
  const mark = binaryString(utf8(query.delimiter ?? ''));
  const groups: Uint8Array[] = [];
  const kvs: KeyValue[] = [];
  let at: KeySpan = options.span;
  let revision = options.revision ?? 0;
  let bytes = 0;
  let scanned = 0;
  let next: Uint8Array | undefined;
  let most = limit;
  const fullSlices = options.sample?.items ? FULL_SLICES : 0;
  for (let calls = 0; ; calls++) {
    if (calls > limits.scanItemsTotal)
      throw new KvError('UNPROCESSABLE', { detail: 'too many keys: use a longer prefix' });
    const left = limit - kvs.length - groups.length;
    const sliceOptions = { ...options, span: at, revision, limit: Math.min(left, most) };
    const { value: slice } = await scan(context.api, sliceOptions, limits, call).next();
    if (!slice) throw new KvError('INTERNAL', { detail: 'a scan ended without a slice' });
    revision = slice.revision;
    const before = bytes;
    let { more } = slice;
    next = undefined;
    for (const kv of slice.kvs) {
      scanned += kv.key.length;
      if (scanned > SLICE_BYTES) {
        scanned = 0;
        await context.scheduler.yield(call.caller);
        if (call.caller?.aborted) throw new KvError('CANCELED');
      }
      if (next && compareBytes(kv.key, next) < 0) continue;
      if (bytes >= limits.pageBytes) {
        more = true;
        break;
      }
      const text = binaryString(kv.key);
      const end = text.indexOf(mark, prefixLength);
      if (end === -1) {
        kvs.push(kv);
        bytes += kv.key.length + kv.value.length;
        next = keyAfter(kv.key);
      } else {
        const group = fromBinaryString(text.slice(0, end + mark.length));
        groups.push(group);
        bytes += group.length;
        next = prefixEnd(group);
      }
    }
    const page = { header: slice.header, revision, kvs, count: kvs.length + groups.length, prefixes: groups };
    if (!more || !next) return { ...page, more: false };
    const full = kvs.length + groups.length >= limit || bytes >= limits.pageBytes;
    if (full) return { ...page, more: true, next };
    hold(bytes - before);
    at = { ...at, key: next };
    if (calls + 1 >= fullSlices) most = KEYS_PER_ENTRY * (left - (limit - page.count));
  }
}
