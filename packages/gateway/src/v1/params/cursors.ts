/** A cursor is `<epoch>.<revision>`; a page's cursor adds `.<position>[.<skip>]`. Clients treat it as opaque. */
import { compareBytes, concatBytes, crc32c, equalBytes, keyAfter, utf8 } from '@muster/base';
import { fromBase64, KvError, toBase64Url } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader } from '@muster/kv';
import { scan } from '@muster/store-access';
import { badRequest } from '../../http/problem-details.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import type { KeySpan } from './keys.ts';

/** The next page starts `skip` keys after `position`. */
export type PagePosition = { readonly position: Uint8Array; readonly skip: number };

export type ParsedCursor = {
  readonly epoch: string;
  readonly revision: number;
  readonly page?: PagePosition;
};

/** Cursors travel in URLs and headers, which are commonly limited to 8 or 16 KiB. */
const POSITION_BYTES_MAX = 1024;

export function formatCursor(epoch: string, revision: number, page?: PagePosition): string {
  const at = `${epoch}.${revision}`;
  if (page === undefined) return at;
  return `${at}.${toBase64Url(page.position)}${page.skip === 0 ? '' : `.${page.skip}`}`;
}

/** What a position depends on. `criteria` is whatever else decides which keys a listing has, and their order. */
type PagedRead = {
  readonly span: Required<KeySpan>;
  readonly criteria: readonly unknown[];
  readonly revision: number;
  readonly serializable: boolean;
  readonly call: EtcdCallOptions;
};

/** Encodes `at` compactly. A long key becomes its prefix and the number of keys between that prefix and the key. */
export async function encodePosition(
  context: V1Context,
  read: PagedRead,
  at: Uint8Array,
): Promise<PagePosition> {
  const prefix = at.subarray(0, POSITION_BYTES_MAX);
  const position = concatBytes(computeChecksum(read), prefix);
  if (at.length <= POSITION_BYTES_MAX) return { position, skip: 0 };
  const { span, revision, serializable, call } = read;
  const between = { key: later(prefix, span.key), rangeEnd: at };
  const { count } = await context.api.range({ ...between, revision, serializable, countOnly: true }, call);
  if (count > context.limits.scanItemsTotal) {
    throw new KvError('UNPROCESSABLE', {
      detail: `more than ${context.limits.scanItemsTotal} keys begin with the same ${POSITION_BYTES_MAX} bytes: use a longer prefix`,
    });
  }
  return { position, skip: count };
}

/** The inverse of `encodePosition`. Rejects with BAD_REQUEST if the position has another checksum. */
export async function decodePosition(
  context: V1Context,
  read: PagedRead,
  { position, skip }: PagePosition,
): Promise<Uint8Array> {
  const { span, revision, serializable, call } = read;
  const checksum = computeChecksum(read);
  if (!equalBytes(position.subarray(0, checksum.length), checksum))
    throw badRequest(
      'the cursor belongs to another selection: repeat the prefix or range, order, delimiter and filters of the first page, or omit the cursor',
    );
  let key = later(position.subarray(checksum.length), span.key);
  if (skip === 0) return key;
  const limit = Math.min(skip, context.limits.scanItemsTotal) + 1;
  const options = { span: { ...span, key }, revision, serializable, keysOnly: true, limit };
  let seen = 0;
  for await (const { kvs } of scan(context.api, options, context.limits, call)) {
    seen += kvs.length;
    key = kvs.at(-1)?.key ?? key;
  }
  return seen > skip ? key : keyAfter(key);
}

/** A position means nothing in another selection, so it begins with these four bytes, which tell selections apart. */
function computeChecksum({ span, criteria }: PagedRead): Uint8Array {
  const sum = crc32c(
    span.rangeEnd,
    crc32c(span.key, crc32c(utf8(JSON.stringify([span.key.length, criteria])))),
  );
  return Uint8Array.of(sum >>> 24, sum >>> 16, sum >>> 8, sum);
}

const later = (a: Uint8Array, b: Uint8Array): Uint8Array => (compareBytes(a, b) < 0 ? b : a);

const CURSOR = /^([A-Za-z0-9_-]{1,64})\.(0|[1-9][0-9]{0,15})(?:\.([A-Za-z0-9_-]*)(?:\.([1-9][0-9]{0,5}))?)?$/;

/** Throws BAD_REQUEST if the cursor is malformed. */
export function parseCursor(text: string): ParsedCursor {
  const match = CURSOR.exec(text);
  const revision = Number(match?.[2]);
  const position = match?.[3] === undefined ? undefined : fromBase64(match[3]);
  if (!match || !Number.isSafeInteger(revision) || (match[3] !== undefined && position === undefined)) {
    throw badRequest(
      `${JSON.stringify(text.slice(0, 100))} is not a cursor; use one from an earlier response`,
    );
  }
  const cursor = { epoch: match[1] as string, revision };
  return position === undefined ? cursor : { ...cursor, page: { position, skip: Number(match[4] ?? 0) } };
}

/**
 * Whether the cursor belongs to the store that produced `header`. A cursor ahead of `header` is checked with a
 * linearizable read, because this member may just be lagging.
 */
export async function isOfStore(
  context: V1Context,
  cursor: ParsedCursor,
  header: ResponseHeader,
  key: Uint8Array,
  call: EtcdCallOptions,
): Promise<boolean> {
  const fits = (at: ResponseHeader) =>
    cursor.epoch === context.getEpoch(at) && cursor.revision <= getRevision(at);
  if (fits(header)) return true;
  return cursor.epoch === context.getEpoch(header) && fits(await context.newest(key, call));
}

export function foreignCursor(cursor: ParsedCursor, epoch: string): KvError {
  const detail =
    cursor.epoch === epoch
      ? `the cursor is ahead of the store at revision ${cursor.revision}: the store was replaced`
      : `the cursor belongs to store ${cursor.epoch}, but this is store ${epoch}`;
  return new KvError('FOREIGN_EPOCH', { detail: `${detail}: read again from the beginning` });
}
