/** Conditional GET, optionally as a long poll that waits for a change. */

import { onAbort, type Timer } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader, WatchHandle, WatchResponse } from '@muster/kv';
import { toCancelError } from '@muster/store-access';
import { emptyReply, headerMap, type Reply } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { foreignCursor, formatCursor, isOfStore, type ParsedCursor } from '../params/cursors.ts';
import { type EtagList, matchesNone } from '../params/etags.ts';
import type { KeySpan } from '../params/keys.ts';

/** The result of one read, from which a response can be built. */
export type ReadResult = {
  readonly header: ResponseHeader;
  readonly etag: string;
  /** The key does not exist. Its absence has an ETag too, with which a client waits for the key to be written. */
  readonly isMissing?: true;
  respond(): Reply | Promise<Reply>;
};

type ConditionalGet = {
  /** Returns the keys to watch. Most requests do not wait, and never need them. */
  readonly getSpan: () => KeySpan;
  readonly read: () => Promise<ReadResult>;
  readonly ifNoneMatch: EtagList | undefined;
  /** How long to wait for a change. If absent, the request is answered at once. */
  readonly waitMs?: number | undefined;
  /** Waits for the next change, whatever the current state is. */
  readonly fromNow?: boolean | undefined;
  /** Waits for a change after this cursor. */
  readonly since?: ParsedCursor | undefined;
  /** Called when a permitted request begins to wait. The result is called when it has ended. */
  readonly onWait?: (() => () => void) | undefined;
  readonly signal: () => AbortSignal | undefined;
  readonly call: EtcdCallOptions;
};

/** Responds at once or when the selection changes, or with 304 if it does not change in time. */
export async function respondConditionally(context: V1Context, request: ConditionalGet): Promise<Reply> {
  const first = await request.read();
  const { since, ifNoneMatch, call } = request;
  if (since && !(await isOfStore(context, since, first.header, request.getSpan().key, call)))
    throw foreignCursor(since, context.getEpoch(first.header));
  if (since || (!ifNoneMatch && request.fromNow)) return waitForChange(context, request, withoutBody(first));
  if (!ifNoneMatch || isNews(ifNoneMatch, first)) return first.respond();
  if (request.waitMs === undefined) return first.isMissing ? first.respond() : notModified(context, first);
  return waitForChange(context, request, withoutBody(first), ifNoneMatch);
}

/** `*` stands for any key that exists. */
const isNews = (known: EtagList, { etag, isMissing }: ReadResult): boolean =>
  known === '*' ? isMissing === true : matchesNone(known, etag);

/** What a long poll keeps while it waits. Thousands of them must not each hold a copy of a large value. */
type ReadSummary = Pick<ReadResult, 'header' | 'etag'> & { readonly respondMissing?: ReadResult['respond'] };

function withoutBody({ header, etag, isMissing, respond }: ReadResult): ReadSummary {
  return isMissing ? { header, etag, respondMissing: respond } : { header, etag };
}

/** A change to a state that has one of the `known` ETags does not count. */
async function waitForChange(
  context: V1Context,
  request: ConditionalGet,
  first: ReadSummary,
  known: EtagList = [],
): Promise<Reply> {
  const release = context.takeStream(request.call);
  const waitMs = Math.min(request.waitMs ?? 0, context.limits.longPollSeconds * 1000);
  // Jitter keeps long polls that started together from ending together.
  const deadline = context.clock.nowMs() + waitMs + context.prng.float() * (waitMs / 16);
  const change = new NextChange(context, request, first.header, deadline);
  const endWait = request.onWait?.();
  let last = first;
  /** Returns the response if the selection has changed. It has its own function so that nothing else outlives it. */
  const readAgain = async (isSure: boolean): Promise<Reply | undefined> => {
    const result = await yieldAndRead(context, request);
    const mayDiffer = isSure || result.etag !== last.etag;
    last = withoutBody(result);
    return mayDiffer && isNews(known, result) ? result.respond() : undefined;
  };
  const nextChange = () => {
    // What the last read has read is not kept.
    request.call.caller?.hold?.(0);
    return change.next();
  };
  try {
    for (let news = await nextChange(); news !== 'timeout'; news = await nextChange()) {
      const response = await readAgain(news === 'changed');
      if (response !== undefined) return response;
    }
    if (!change.hasReadHistory) {
      if (request.signal()?.aborted) throw new KvError('CANCELED');
      // The history may hold a change, so 304 could be wrong. The current state is always right.
      return await (await yieldAndRead(context, request)).respond();
    }
    if (last.respondMissing && !request.ifNoneMatch) return last.respondMissing();
    return notModified(context, last, Math.round(waitMs / 1000));
  } catch (error) {
    const code = error instanceof KvError ? error.code : undefined;
    // A client without a cursor only asked for a change, and a new store is one.
    if (code === 'FOREIGN_EPOCH' && !request.since)
      return await (await yieldAndRead(context, request)).respond();
    // The watch of a deleted user ends as forbidden. A read tells whether the token has ended, so that a login can help.
    if (code === 'PERMISSION_DENIED') await yieldAndRead(context, request);
    throw error;
  } finally {
    change.close();
    endWait?.();
    release();
  }
}

/** One write may wake thousands of polls. */
async function yieldAndRead(context: V1Context, request: ConditionalGet): Promise<ReadResult> {
  const { scheduler } = context;
  if (scheduler.shouldYield) await scheduler.yield(request.call.caller);
  return request.read();
}

function notModified(context: V1Context, result: ReadSummary, waitedSeconds?: number): Reply {
  const headers = headerMap({
    'x-store-revision': String(getRevision(result.header)),
    'x-store-epoch': context.getEpoch(result.header),
    'x-store-cursor': formatCursor(context.getEpoch(result.header), getRevision(result.header)),
    vary: 'Accept',
    etag: result.etag,
  });
  if (waitedSeconds !== undefined) headers.set('preference-applied', `wait=${waitedSeconds}`);
  return emptyReply(304, headers);
}

/**
 * Reduces a watch to one bit: whether anything has changed since the last call of `next`. However short the wait, it
 * first reads the history that exists already, for up to the request's timeout.
 */
class NextChange {
  readonly #context: V1Context;
  readonly #watch: (startRevision: number) => WatchHandle;
  #handle: WatchHandle;
  #timer: Timer;
  readonly #forget: readonly (() => void)[];
  hasReadHistory: boolean;
  #isOverdue = false;
  #dirty = false;
  /** After a compaction has ended the watch, a new one begins at the present, where none can overtake it. */
  #gap: 'open' | 'closing' | 'closed' | undefined;
  #ended: 'timeout' | KvError | undefined;
  #wake = () => {};

  constructor(
    context: V1Context,
    { getSpan, call, signal, since }: ConditionalGet,
    firstRead: ResponseHeader,
    deadlineMs: number,
  ) {
    this.#context = context;
    const epoch = context.getEpoch(firstRead);
    const upTo = getRevision(firstRead);
    const after = since?.revision ?? upTo;
    this.hasReadHistory = after >= upTo;
    const take = (response: WatchResponse): boolean => {
      if (response.type === 'events') this.#note();
      if (response.type === 'progress') {
        this.hasReadHistory ||= getRevision(response.header) >= upTo;
        // The watch of a stand-alone gateway may be at a member that lags behind the one that answered the read.
        if (!this.hasReadHistory) this.#handle.requestProgress();
        else if (this.#isOverdue) this.#end('timeout');
      }
      if (response.type === 'created' && this.#gap === 'closing') this.#noteGap('closed');
      if (response.type === 'canceled') {
        if (response.compactRevision > 0 && !since) this.#noteGap('open');
        else this.#end(toCancelError(response, epoch));
      }
      // One batch sets the bit, so the watch is paused instead of reading more history.
      return response.type !== 'events';
    };
    this.#watch = (startRevision) =>
      context.api.watch({ ...getSpan(), startRevision }, take, context.watchCall(call));
    this.#handle = this.#watch(after + 1);
    if (!this.hasReadHistory) this.#handle.requestProgress();
    const { clock, limits } = context;
    this.#timer = clock.schedule(deadlineMs - clock.nowMs(), () => {
      if (this.hasReadHistory) return this.#end('timeout');
      this.#isOverdue = true;
      this.#timer = clock.schedule(call.timeoutMs ?? limits.deadlineMs, () => this.#end('timeout'));
    });
    const giveUp = () => this.#end('timeout');
    // The client may have left during the first read.
    this.#forget = [context.onRelease(giveUp), onAbort(signal(), giveUp)];
  }

  /**
   * Yields `changed` at least once after every change, `unknown` if a compaction may have hidden one, and `timeout` at
   * the deadline or on disconnect.
   */
  async next(): Promise<'changed' | 'unknown' | 'timeout'> {
    while (!this.#dirty && this.#ended === undefined && this.#gap !== 'closed') {
      if (this.#gap === 'open') {
        this.#gap = 'closing';
        this.#handle = this.#watch(0);
        continue;
      }
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#wake = resolve;
      await promise;
    }
    if (this.#dirty) {
      this.#dirty = false;
      this.#handle.resume();
      return 'changed';
    }
    if (this.#ended instanceof KvError) throw this.#ended;
    if (this.#ended) return 'timeout';
    this.#gap = undefined;
    return 'unknown';
  }

  close(): void {
    this.#handle.cancel();
    this.#context.clock.cancel(this.#timer);
    for (const forget of this.#forget) forget();
  }

  #note(): void {
    this.#dirty = true;
    this.#wake();
  }

  #noteGap(gap: 'open' | 'closed'): void {
    this.#gap = gap;
    this.#wake();
  }

  #end(reason: 'timeout' | KvError): void {
    this.#ended ??= reason;
    this.#wake();
  }
}
