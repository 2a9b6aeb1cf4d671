/** Serializes large responses in parts, as fast as the client reads them. */
import { abortedWhen } from '@muster/admission';
import { utf8 } from '@muster/base';
import { KvError, writeJson } from '@muster/contract';
import type { CatalogListing } from '@muster/registry';
import type { Context } from 'hono';
import { abortResponseIn } from '../../http/open-requests.ts';
import type { BodyChunk, Reply, ReplyHeaders } from '../../http/reply.ts';
import { clientIdIn } from '../../http/request-body.ts';
import type { V1Context } from '../context/context.ts';

/** A response with at most this much data is serialized at once. */
export const SHORT_BYTES = 64 * 1024;
/** Sending this much takes well below a millisecond, even with TLS. */
const ONE_WRITE_BYTES = 256 * 1024;
const PART_CHARS = 64 * 1024;
/** A part also ends after this many texts, because very many short ones take longer than a few long ones. */
const PART_TEXTS = 2048;

class Lazy {
  readonly toJSON: () => unknown;

  constructor(make: () => unknown) {
    this.toJSON = make;
  }
}

/** Defers `make` until the value is serialized. */
export function lazy<T>(make: () => T): T {
  return new Lazy(make) as T;
}

class LazyList<T> {
  readonly items: readonly T[];
  readonly make: (item: T) => unknown;

  constructor(items: readonly T[], make: (item: T) => unknown) {
    this.items = items;
    this.make = make;
  }
}

/** Stands for `items.map(make)` in `jsonParts`, which makes each item only when it serializes it. */
export function lazyMap<T, Made>(items: readonly T[], make: (item: T) => Made): Made[] {
  return new LazyList(items, make) as unknown as Made[];
}

/** Serializes `body` lazily. What `lazy` and `lazyMap` make is split only if it has a long string as a member. */
export function* jsonParts(body: unknown): Generator<string, void> {
  let part = '';
  let count = 0;
  for (const text of texts(body)) {
    part += text;
    if (part.length < PART_CHARS && ++count < PART_TEXTS) continue;
    yield part;
    part = '';
    count = 0;
  }
  yield part;
}

function* texts(value: unknown): Generator<string, void> {
  if (isLongString(value)) return yield* stringTexts(value);
  if (value instanceof Lazy) return yield* madeTexts(value.toJSON());
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return yield writeJson(value);
  if (Array.isArray(value)) return yield* listTexts(value, texts);
  if (value instanceof LazyList) return yield* listTexts(value.items, (item) => madeTexts(value.make(item)));
  yield '{';
  let before = '';
  for (const [name, member] of Object.entries(value)) {
    if (member === undefined) continue;
    yield `${before}${JSON.stringify(name)}:`;
    yield* texts(member);
    before = ',';
  }
  yield '}';
}

function madeTexts(made: unknown): Iterable<string> {
  const isLong = typeof made === 'object' && made !== null && Object.values(made).some(isLongString);
  return isLong ? texts(made) : [writeJson(made)];
}

function isLongString(value: unknown): value is string {
  return typeof value === 'string' && value.length > PART_CHARS;
}

/** Escapes can make a string six times as long. A surrogate pair that is cut in two becomes two escapes, which is valid. */
function* stringTexts(text: string): Generator<string, void> {
  yield '"';
  for (let at = 0; at < text.length; at += PART_CHARS)
    yield JSON.stringify(text.slice(at, at + PART_CHARS)).slice(1, -1);
  yield '"';
}

function* listTexts<T>(
  items: readonly T[],
  formatTexts: (item: T) => Iterable<string>,
): Generator<string, void> {
  yield '[';
  let before = '';
  for (const item of items) {
    yield before;
    yield* formatTexts(item);
    before = ',';
  }
  yield ']';
}

/** `heldBytes` is the size of the data behind `value`. It is charged to the client until the response is read. */
export function streamedJson(
  context: V1Context,
  hono: Context,
  value: unknown,
  heldBytes: number,
  headers: ReplyHeaders,
): Reply {
  headers.set('content-type', 'application/json');
  const parts = jsonParts(value);
  const body =
    heldBytes <= SHORT_BYTES ? [[...parts].join('')] : createStream(context, hono, parts, heldBytes);
  return { status: 200, headers, body };
}

/**
 * Responds with `body`, whose last member is an empty list that stands for the listing. Its bytes are not copied. A long
 * one leaves as fast as the client reads it, and is charged to the client meanwhile.
 */
export function listingJson(
  context: V1Context,
  hono: Context,
  body: object,
  listing: CatalogListing<unknown>,
  headers: ReplyHeaders,
): Reply {
  return chunkedJson(context, hono, encodeChunks(body, listing), listing.bytes, headers);
}

/** Like `listingJson`, for JSON of about `bytes` that comes in chunks. Each is taken in a time slice of its own if they are long. */
export function chunkedJson(
  context: V1Context,
  hono: Context,
  chunks: Iterable<BodyChunk>,
  bytes: number,
  headers: ReplyHeaders,
): Reply {
  if (context.budget.isCrowdedBy(bytes)) {
    const detail = `this list of about ${bytes} bytes takes over half of --max-client-bytes: use a filter or a limit, or raise that flag`;
    throw new KvError('TOO_MANY_REQUESTS', { detail });
  }
  headers.set('content-type', 'application/json');
  const body = bytes <= ONE_WRITE_BYTES ? [...chunks] : createStream(context, hono, chunks, bytes);
  return { status: 200, headers, body };
}

function* encodeChunks(body: object, listing: CatalogListing<unknown>): Generator<BodyChunk, void> {
  yield JSON.stringify(body).slice(0, -']}'.length);
  for (let i = 0; i < listing.chunks; i++) yield listing.chunk(i);
  yield listing.more ? '],"more":true}' : ']}';
}

const toBytes = (chunk: BodyChunk): Uint8Array => (typeof chunk === 'string' ? utf8(chunk) : chunk);

function createStream(
  context: V1Context,
  hono: Context,
  parts: Iterable<BodyChunk>,
  heldBytes: number,
): ReadableStream<Uint8Array> {
  const clientId = clientIdIn(hono);
  const share = context.budget.share(clientId, () => abortResponseIn(hono));
  let isCanceled = false;
  const caller = abortedWhen(clientId, () => isCanceled);
  const { scheduler } = context;
  const texts = parts[Symbol.iterator]();
  return new ReadableStream(
    {
      async pull(controller) {
        // The charge starts here, because the body of a HEAD response is never read or cancelled.
        share.hold(heldBytes);
        await scheduler.yield(caller);
        if (isCanceled) return;
        const next = texts.next();
        if (!next.done) return controller.enqueue(toBytes(next.value));
        share.hold(0);
        controller.close();
      },
      cancel() {
        isCanceled = true;
        share.hold(0);
      },
    },
    { highWaterMark: 0 },
  );
}
