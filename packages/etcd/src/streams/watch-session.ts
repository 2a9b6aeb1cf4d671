import { getClientAddress, getScheduler, keyCharge, WaitQueue } from '@muster/admission';
import { IntegerMap, runSteps, type Steps } from '@muster/base';
import { ERRORS, KvError } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader, WatchHandle, WatchRequest, WatchResponse } from '@muster/kv';
import { areLong, chargeForEvents } from '../messages/event-batches.ts';
import { toGrpcStatus, tooManyRequests } from '../messages/status.ts';
import { splitInSteps, type WatchMessage, type WatchStreamRequest } from '../protobuf/watch.ts';
import type { RpcEncoding } from '../rpc/encoding.ts';
import { METHODS } from '../rpc/methods.ts';
import { ProgressBarrier } from './progress-barrier.ts';
import type { Backend, CallStream, StreamSession } from './session.ts';

/** A stream that closes cancels this many of its watches in one step. 180,000 at once took 0.7 s. */
const CANCELS_PER_STEP = 256;

type Watcher = {
  readonly id: bigint;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** The bytes charged to the client for the watch's range. */
  readonly charge: number;
  handle: WatchHandle | undefined;
  created: boolean;
  /** If only the start of a batch was sent: its last revision. The store offers the whole batch again. */
  sentUpTo: number;
};

type Events = WatchResponse & { readonly type: 'events' };
type CreateRequest = WatchStreamRequest & { readonly type: 'create' };

/** The id in responses that belong to no watch: a refused creation, or the progress of the whole stream. */
const NO_WATCH_ID = -1n;
/**
 * A learner serves no watches, and another member may be stopping, or unable to catch up with the permissions. Clients
 * take a refused watch as final, but try another member when the whole stream fails.
 */
const TRY_ELSEWHERE = ['LEARNER_UNSUPPORTED', 'TIMEOUT', 'STOPPED', 'UNAVAILABLE'] as const;
/**
 * A stream may make this many requests in a row that get no response. Only a write reveals that a client has left, so
 * the millions of such requests that fit in a socket's buffer would be served long after that.
 */
const UNANSWERED_MAX = 10_000;
/** A request after such a pause is not counted. A client may ask for progress for hours before a revision exists. */
const CALM_MS = 50;

/**
 * Serves the watches of one stream. Requests create them, cancel them and ask for their progress
 * (docs/internals/etcd-behaviour.md#watches).
 */
export class WatchStreamSession<In, Out> implements StreamSession<In> {
  readonly #backend: Backend;
  readonly #encoding: RpcEncoding<In, Out>;
  readonly #stream: CallStream<Out>;
  readonly #options: EtcdCallOptions;
  readonly #watchers = new IntegerMap<bigint, Watcher>();
  /** The watches that no progress request waits for. A flood of requests thus visits each watch only once. */
  readonly #unasked = new Set<Watcher>();
  /** The watches that are paused by backpressure. */
  readonly #stalled: WaitQueue<Watcher>;
  readonly #hold: ProgressBarrier<Watcher>;
  /** True if progress was requested during the hold, whose revision is too old for that request. */
  #isAskedAgain = false;
  #nextId = 0n;
  #charged = 0;
  /** Each response adds one beyond the limit, since a client may answer the end of a watch by cancelling it. */
  #requestsLeft = UNANSWERED_MAX;
  #requestedMs = 0;
  #busy = false;
  #full = false;
  /** True while a long batch is encoded. There is one at a time, and the stream counts as full meanwhile. */
  #isEncoding = false;
  #closed = false;
  /** The lowest revision reported so far for the pending progress request; `undefined` if none is pending. */
  #progressRevision: number | undefined;
  /** The highest revision that a watch has reached. Clients resume after a progress response, so none may be lower. */
  #reached = 0;
  #lastHeader: ResponseHeader | undefined;

  constructor(backend: Backend, encoding: RpcEncoding<In, Out>, stream: CallStream<Out>) {
    this.#backend = backend;
    this.#encoding = encoding;
    this.#stream = stream;
    // `close` cancels the watches. A listener on the signal would keep each cancelled watch alive until the stream
    // ends.
    const { signal: _, ...lasting } = stream.options;
    this.#options = lasting;
    this.#hold = new ProgressBarrier(backend.clock);
    this.#stalled = new WaitQueue<Watcher>(
      backend.clock,
      () => this.#hasRoom,
      (watcher) => watcher.handle?.resume(),
    );
  }

  get ready(): boolean {
    return !this.#busy && this.#hasRoom;
  }

  get #hasRoom(): boolean {
    return !this.#full && !this.#isEncoding;
  }

  message(input: In): void {
    const nowMs = this.#backend.clock.nowMs();
    if (nowMs - this.#requestedMs < CALM_MS) this.#requestsLeft--;
    this.#requestedMs = nowMs;
    if (this.#requestsLeft < 0) return this.#stream.end(tooManyRequests());
    const request = this.#encoding.decode(METHODS.watch.request, input);
    switch (request.type) {
      case 'create':
        return this.#create(request);
      case 'cancel':
        return this.#cancel(request.watchId);
      case 'progress':
        if (this.#hold.revision === undefined) this.#requestProgress();
        else this.#isAskedAgain = true;
        return;
      case 'none':
        return;
    }
  }

  /** Watches outlive the end of the requests. */
  inputEnded(): void {}

  room(): void {
    this.#full = false;
    this.#goOn();
  }

  #goOn(): void {
    this.#stalled.advance();
    if (this.ready) this.#stream.resumeInput();
  }

  close(): void {
    this.#closed = true;
    const watchers = [...this.#watchers.values()];
    if (watchers.length <= CANCELS_PER_STEP) runSteps(cancelAll(watchers));
    else {
      const owner = { address: getClientAddress(this.#options), connection: this };
      void getScheduler(this.#backend.clock).run(cancelAll(watchers), owner);
    }
    this.#watchers.clear();
    this.#unasked.clear();
    this.#stalled.clear();
    this.#hold.end();
  }

  #create(request: CreateRequest): void {
    const refusal = this.#refusal(request);
    if (refusal !== undefined) return this.#refuse(refusal);
    const charge = keyCharge(request.watch.key.length + (request.watch.rangeEnd?.length ?? 0));
    if (!this.#charge(charge)) return;
    const watcher: Watcher = {
      id: request.watchId === 0n ? this.#freeId() : request.watchId,
      fragment: request.fragment,
      progressNotify: request.watch.progressNotify === true,
      charge,
      handle: undefined,
      created: false,
      sentUpTo: 0,
    };
    this.#busy = true;
    this.#watchers.set(watcher.id, watcher);
    this.#unasked.add(watcher);
    const { api } = this.#backend;
    try {
      watcher.handle = api.watch(
        detached(request.watch),
        (response) => this.#deliver(watcher, response),
        this.#options,
      );
    } catch (thrown) {
      this.#forgetRefused(watcher);
      this.#refuse(KvError.from(thrown).message);
    }
  }

  /** Returns false if the stream was ended because the memory budget is full. */
  #charge(bytes: number): boolean {
    if (bytes === 0) return true;
    this.#charged += bytes;
    return this.#stream.retain(this.#charged);
  }

  #refusal({ watchId }: CreateRequest): string | undefined {
    const isTaken = watchId !== 0n && this.#watchers.has(watchId);
    const duplicate = isTaken ? ERRORS.WATCH_DUPLICATE_ID.text : undefined;
    const limit =
      this.#watchers.size >= this.#backend.watchesPerStream ? ERRORS.TOO_MANY_REQUESTS.text : undefined;
    return this.#encoding.firstRefusal === 'duplicate' ? (duplicate ?? limit) : (limit ?? duplicate);
  }

  #freeId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  /** A refused creation uses up no id. */
  #forgetRefused(watcher: Watcher): void {
    this.#forget(watcher);
    if (watcher.id === this.#nextId - 1n) this.#nextId = watcher.id;
  }

  /** Tells the client that its watch was not created. */
  #refuse(cancelReason: string): void {
    this.#sendWithHeader({ watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason });
  }

  #cancel(watchId: bigint): void {
    const watcher = this.#watchers.get(watchId);
    if (watcher === undefined) return;
    watcher.handle?.cancel();
    this.#forget(watcher);
    this.#sendWithHeader({ watchId, canceled: true });
  }

  /** The response waits until every watch is up to date, so it never overtakes the events of one that lags. */
  #requestProgress(): void {
    if (this.#watchers.size === 0) return;
    this.#progressRevision = Number.MAX_SAFE_INTEGER;
    for (const watcher of [...this.#unasked]) this.#ask(watcher);
  }

  #ask(watcher: Watcher): void {
    if (this.#unasked.delete(watcher)) watcher.handle?.requestProgress();
  }

  #deliver(watcher: Watcher, response: WatchResponse): boolean | 'later' {
    if (this.#closed) return true;
    this.#lastHeader = response.header;
    switch (response.type) {
      case 'created':
        watcher.created = true;
        // The new watch may begin after the revision of the hold.
        this.#giveUpHold();
        this.#send({ header: response.header, watchId: watcher.id, created: true });
        // From now on the client applies progress responses to this watch too, so a pending one waits for its history.
        if (this.#progressRevision !== undefined) this.#ask(watcher);
        this.#answered();
        break;
      case 'events':
        if (!this.#takeEvents(watcher, response)) return 'later';
        break;
      case 'progress':
        this.#progress(watcher, response.header);
        break;
      case 'canceled':
        this.#canceled(watcher, response);
        return true;
    }
    if (!this.#hasRoom) this.#stalled.add(watcher);
    return this.#hasRoom;
  }

  /** Returns false if the store must offer the batch again. */
  #takeEvents(watcher: Watcher, offered: Events): boolean {
    const { revision } = this.#hold;
    if (this.#hasRoom && revision !== undefined && offered.batch.lastRevision > revision) {
      const start = sliceEvents(offered, watcher.sentUpTo, revision);
      if (start) this.#sendEvents(watcher, start);
      watcher.sentUpTo = start?.batch.lastRevision ?? watcher.sentUpTo;
      this.#reachedHold(watcher);
      if (this.#hold.revision !== undefined) {
        this.#hold.paused.add(watcher);
        return false;
      }
    }
    if (!this.#hasRoom) {
      // The events are declined, or else each of the stream's watches would add a batch to the full buffer.
      this.#stalled.add(watcher);
      return false;
    }
    const rest =
      watcher.sentUpTo === 0 ? offered : sliceEvents(offered, watcher.sentUpTo, offered.batch.lastRevision);
    if (offered.batch.lastRevision >= watcher.sentUpTo) watcher.sentUpTo = 0;
    if (rest) this.#sendEvents(watcher, rest);
    return true;
  }

  #sendEvents(watcher: Watcher, response: Events): void {
    const { batch, header } = response;
    this.#reached = Math.max(this.#reached, batch.lastRevision);
    if (areLong(batch.events)) return void this.#sendLong(watcher, response);
    if (!watcher.fragment) return this.#sendEncoded(this.#encoding.encodeBatch(batch, header, watcher.id));
    const fragments = this.#encoding.encodeFragments(batch, header, watcher.id, this.#backend.fragmentBytes);
    for (const fragment of fragments) this.#sendEncoded(fragment);
  }

  /** The watch is paused until its batch has been sent, so that nothing overtakes the batch. */
  async #sendLong(watcher: Watcher, response: Events): Promise<void> {
    const scheduler = getScheduler(this.#backend.clock);
    const charge = chargeForEvents(response.batch.events);
    this.#isEncoding = true;
    if (!this.#charge(charge)) return;
    try {
      // Without this, each of the streams that get the batch would use a slice of the current event-loop iteration.
      await scheduler.yield();
      const messages = await scheduler.run(this.#encodeLong(watcher, response));
      if (!this.#closed) this.#charge(-charge);
      if (this.#isOpen(watcher)) for (const message of messages) this.#sendEncoded(message);
    } catch (thrown) {
      if (!this.#closed) this.#stream.end(toGrpcStatus(thrown));
    }
    this.#isEncoding = false;
    if (this.#closed) return;
    this.#answerHold();
    this.#goOn();
  }

  *#encodeLong(watcher: Watcher, { batch, header }: Events): Steps<Out[]> {
    const encoded: Out[] = [];
    if (!this.#isOpen(watcher)) return encoded;
    const messages = watcher.fragment
      ? yield* splitInSteps(batch, header, watcher.id, this.#backend.fragmentBytes)
      : [{ header, watchId: watcher.id, events: batch.events }];
    for (const message of messages) encoded.push(yield* this.#encoding.encodeLong(message));
    return encoded;
  }

  #isOpen(watcher: Watcher): boolean {
    return this.#watchers.get(watcher.id) === watcher;
  }

  #progress(watcher: Watcher, header: ResponseHeader): void {
    const revision = header.revision ?? 0;
    this.#reached = Math.max(this.#reached, revision);
    if (this.#unasked.has(watcher) || !this.#isOpen(watcher)) {
      // During a hold, the client is about to get the progress of all watches, which must not be the lower one.
      const isHeld = revision > (this.#hold.revision ?? revision);
      if (watcher.progressNotify && !isHeld) this.#send({ header, watchId: watcher.id });
      return;
    }
    this.#unasked.add(watcher);
    if (this.#hold.revision !== undefined)
      return revision < this.#hold.revision ? this.#ask(watcher) : this.#reachedHold(watcher);
    this.#progressRevision = Math.min(this.#progressRevision ?? 0, revision);
    // Without this, a stream with many watches would ask them again and again for as long as writes go on.
    if (this.#haveAllReported && this.#progressRevision < this.#reached && !this.#isEncoding)
      this.#progressRevision = this.#deliveredUpTo(revision);
    this.#answerProgress(header);
  }

  get #haveAllReported(): boolean {
    return this.#unasked.size === this.#watchers.size;
  }

  /** Returns the highest revision, at most `limit`, up to which every watch has delivered its events. */
  #deliveredUpTo(limit: number): number {
    let revision = limit;
    for (const { handle } of this.#watchers.values())
      revision = Math.min(revision, (handle?.nextRevision ?? 0) - 1);
    return revision;
  }

  #answerProgress(header: ResponseHeader): void {
    const revision = this.#progressRevision;
    if (revision === undefined || revision === Number.MAX_SAFE_INTEGER || !this.#haveAllReported) return;
    if (revision < this.#reached) {
      this.#hold.begin(this.#reached, this.#watchers.values(), () => this.#giveUpHold());
      return this.#requestProgress();
    }
    this.#progressRevision = undefined;
    this.#send({ header: { ...header, revision }, watchId: NO_WATCH_ID });
  }

  /** The watch has no more events up to the revision of the hold. */
  #reachedHold(watcher: Watcher): void {
    this.#unasked.add(watcher);
    this.#hold.behind.delete(watcher);
    this.#answerHold();
  }

  #answerHold(): void {
    const { revision, behind } = this.#hold;
    if (revision === undefined || behind.size > 0 || this.#isEncoding) return;
    const header = { ...(this.#lastHeader as ResponseHeader), revision };
    if (this.#watchers.size > 0) this.#send({ header, watchId: NO_WATCH_ID });
    this.#progressRevision = undefined;
    this.#endHold(this.#isAskedAgain);
  }

  #giveUpHold(): void {
    if (this.#hold.revision !== undefined) this.#endHold(true);
  }

  #endHold(isRequested: boolean): void {
    this.#isAskedAgain = false;
    for (const watcher of this.#hold.end()) this.#stalled.add(watcher);
    this.#stalled.advance();
    if (isRequested) this.#requestProgress();
  }

  #canceled(watcher: Watcher, response: WatchResponse & { readonly type: 'canceled' }): void {
    const { compactRevision, reason, header } = response;
    const elsewhere = TRY_ELSEWHERE.find((code) => reason === ERRORS[code].text);
    if (elsewhere !== undefined) return this.#stream.end(toGrpcStatus(new KvError(elsewhere)));
    // As in etcd, the whole stream ends. The Go client drops the reason for which a running watch is canceled.
    if (this.#options.requireLeader && reason === ERRORS.NO_LEADER.text)
      return this.#stream.end(toGrpcStatus(new KvError('NO_LEADER')));
    if (!watcher.created) {
      this.#forgetRefused(watcher);
      const cancelReason = reason || ERRORS.COMPACTED.text;
      this.#send({ header, watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason });
      return this.#answered();
    }
    if (compactRevision > 0) {
      // etcd leaves the revision out here.
      const bare = { clusterId: header.clusterId, memberId: header.memberId, raftTerm: header.raftTerm };
      this.#send({ header: bare, watchId: watcher.id, canceled: true, compactRevision });
    } else {
      this.#send({ header, watchId: watcher.id, canceled: true, cancelReason: reason });
    }
    // This may send progress, which the client must not apply to a watch that has lost events.
    this.#forget(watcher);
  }

  #forget(watcher: Watcher): void {
    if (this.#watchers.delete(watcher.id)) this.#charge(-watcher.charge);
    this.#stalled.delete(watcher);
    const wasAsked = !this.#unasked.delete(watcher);
    this.#hold.behind.delete(watcher);
    this.#hold.paused.delete(watcher);
    if (this.#hold.revision !== undefined) this.#answerHold();
    else if (wasAsked && this.#lastHeader !== undefined) this.#answerProgress(this.#lastHeader);
    if (this.#watchers.size > 0) return;
    this.#giveUpHold();
    this.#progressRevision = undefined;
    // The next watch may be one of a store that has replaced this one, and whose revisions are lower.
    this.#reached = 0;
  }

  #send(message: WatchMessage): void {
    this.#sendEncoded(this.#encoding.encode(METHODS.watch.response, message));
  }

  #sendEncoded(encoded: Out): void {
    this.#requestsLeft = Math.max(this.#requestsLeft + 1, UNANSWERED_MAX);
    if (!this.#stream.send(encoded)) this.#full = true;
  }

  #answered(): void {
    this.#busy = false;
    if (this.ready) this.#stream.resumeInput();
  }

  /** Fetches a header from the store's status for a response that no watch produces. Requests wait meanwhile. */
  #sendWithHeader(message: Omit<WatchMessage, 'header'>): void {
    this.#busy = true;
    const { asksAsClient } = this.#encoding;
    const answer = (header: ResponseHeader): void => {
      if (this.#closed) return;
      this.#send({ header, ...message });
      this.#answered();
    };
    this.#backend.api.status({ ...(asksAsClient && this.#options), internal: true }).then(
      (status) => answer(status.header),
      (thrown) => {
        if (asksAsClient && this.#lastHeader !== undefined) answer(this.#lastHeader);
        else if (!this.#closed) this.#stream.end(toGrpcStatus(thrown));
      },
    );
  }
}

/** Returns the events after revision `after` and up to `upTo`, or `undefined` if there are none. */
function sliceEvents(response: Events, after: number, upTo: number): Events | undefined {
  const events = response.batch.events.filter(({ kv }) => kv.modRevision > after && kv.modRevision <= upTo);
  const lastRevision = events.at(-1)?.kv.modRevision;
  if (lastRevision === undefined) return undefined;
  return { ...response, batch: { headerRevision: response.batch.headerRevision, lastRevision, events } };
}

/** Copies what a watch needs. A decoded key is a view, which would keep its whole message in memory. */
function detached(request: WatchRequest): WatchRequest {
  const { key, rangeEnd, filters } = request;
  return {
    ...request,
    key: new Uint8Array(key),
    ...(rangeEnd && { rangeEnd: new Uint8Array(rangeEnd) }),
    ...(filters && { filters: [...new Set(filters)] }),
  };
}

function* cancelAll(watchers: readonly Watcher[]): Steps<void> {
  for (const [i, { handle }] of watchers.entries()) {
    if (i > 0 && i % CANCELS_PER_STEP === 0) yield;
    handle?.cancel();
  }
}
