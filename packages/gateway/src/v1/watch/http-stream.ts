/** One subscription as an HTTP response: Server-Sent Events or newline-delimited JSON. */

import type { BudgetShare } from '@muster/admission';
import { repeat } from '@muster/base';
import type { Instruction, LayerSelection } from '@muster/configs';
import type { GapReason, KvError, StreamFrame } from '@muster/contract';
import { toProblem } from '../../http/problem-details.ts';
import { headerMap, type Reply, type ReplyHeaders } from '../../http/reply.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import type { V1Context } from '../context/context.ts';
import { formatCursor } from '../params/cursors.ts';
import { RETRY_MS } from '../responses/event-source.ts';
import { ClusterFeed } from './cluster-feed.ts';
import { encodeOnce, toOneLine } from './config-encoding.ts';
import { HttpConfigFeed } from './config-feed.ts';
import type { EncodedRevision } from './event-encoding.ts';
import { Feed, type FeedOptions, type FeedSink } from './feed.ts';
import { RoutingFeed } from './routing-feed.ts';
import type { FeedSelection } from './selection.ts';

export type StreamFormat = 'sse' | 'ndjson';

export type StreamSelection = FeedSelection | LayerSelection | 'cluster';

type StreamRequest = FeedOptions & {
  readonly format: StreamFormat;
  readonly selection: StreamSelection;
  readonly epoch: string;
  /** The services that the client follows, whose rules it gets too. With `calls` it also gets their lanes. */
  readonly services?: { readonly ns: string; readonly name: string; readonly calls: boolean } | undefined;
  /** Aborts the response and drops its buffered data. */
  readonly cut: () => void;
  readonly onClosed: () => void;
};

/** Less buffered data than this is not charged to the client. */
const SMALL_BYTES = 16 * 1024;

const EVENT_NAMES: Readonly<Record<StreamFrame['t'], string>> = {
  subd: 'subscribed',
  snap: 'snapshot',
  ev: 'change',
  bm: 'bookmark',
  gap: 'gap',
  lag: 'lag',
  routing: 'routing',
  cluster: 'cluster',
  config: 'config',
  end: 'end',
};

export function streamHeaders(format: StreamFormat, epoch: string): ReplyHeaders {
  return headerMap({
    'content-type': format === 'sse' ? 'text/event-stream' : 'application/x-ndjson',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
    'x-content-type-options': 'nosniff',
    'x-store-epoch': epoch,
    vary: 'Accept',
  });
}

export class HttpWatch implements FeedSink {
  readonly #context: V1Context;
  readonly #request: StreamRequest;
  readonly #release: () => void;
  readonly #routing: RoutingFeed | undefined;
  readonly feed: Feed | ClusterFeed | HttpConfigFeed;
  #sink: ReadableStreamDefaultController<Uint8Array> | undefined;
  /** Accounts for bytes that are queued but not yet handed to Node. */
  readonly #unsent: BudgetShare;
  #stopHeartbeat: (() => void) | undefined;

  constructor(context: V1Context, cluster: ClusterWatch, request: StreamRequest) {
    this.#context = context;
    this.#request = request;
    this.#unsent = context.budget.share(request.clientId, () => {
      this.#stop();
      request.cut();
    });
    this.#release = context.takeStream(request.call);
    const { services } = request;
    this.#routing = services && new RoutingFeed(context.registry.routing, services, this);
    this.feed = this.#openFeed(cluster);
  }

  #openFeed(cluster: ClusterWatch): HttpWatch['feed'] {
    const request = this.#request;
    const { selection } = request;
    if (selection === 'cluster') {
      return new ClusterFeed(cluster, this, {
        call: () => request.call,
        onState: (state) => this.#frame({ t: 'cluster', ...state }),
        onRefused: (error) => this.end(error),
      });
    }
    if ('names' in selection) return new HttpConfigFeed(this.#context, selection, request.call, this);
    return new Feed(this.#context, selection, this, request);
  }

  response(): Reply {
    const body = new ReadableStream<Uint8Array>(
      {
        start: (controller) => this.#start(controller),
        pull: () => {
          this.#count();
          this.#routing?.pump();
          this.feed.pump();
        },
        cancel: () => this.#stop(),
      },
      new ByteLengthQueuingStrategy({ highWaterMark: this.#context.limits.bufferedBytes }),
    );
    return { status: 200, headers: streamHeaders(this.#request.format, this.#request.epoch), body };
  }

  /** Sends an `end` frame with the reason and closes the stream. */
  end(error: KvError): void {
    if (!this.#sink) return;
    this.#frame({ t: 'end', problem: toProblem(error) });
    // The budget may have cut the stream because of that frame.
    this.#sink?.close();
    this.#stop();
  }

  get hasRoom(): boolean {
    if (this.#sink === undefined) return false;
    const { limits, budget } = this.#context;
    return this.#unsentBytes < (budget.crowded ? 1 : limits.bufferedBytes);
  }

  readyForRevision(): boolean {
    return this.hasRoom;
  }

  subscribed(mode: 'resume' | 'snapshot', rev: number, newest?: number): void {
    this.#frame(
      { t: 'subd', mode, rev, ...(newest && { newest }), epoch: this.#request.epoch },
      mode === 'resume' ? rev : undefined,
    );
    this.#routing?.start(this.#request.from !== undefined);
  }

  sendRouting(frame: StreamFrame): void {
    this.#frame(frame);
  }

  snapshot(rev: number, items: string, more: boolean, replace: boolean): void {
    const members = `"rev":${rev},"more":${more}${replace ? ',"replace":true' : ''},"items":${items}}`;
    this.#write(this.#text('snap', members, more ? undefined : rev));
  }

  revision(encoded: EncodedRevision): void {
    const key = this.#request.format === 'sse' ? `sse ${this.#request.epoch}` : 'ndjson';
    const frames = encoded.frames(key, (members, isLast) =>
      Buffer.from(this.#text('ev', members, isLast ? encoded.rev : undefined)),
    );
    for (const frame of frames) this.#write(frame);
  }

  config(instruction: Instruction): void {
    const encode = (members: string) => Buffer.from(this.#text('config', toOneLine(members)));
    this.#write(encodeOnce(instruction, this.#request.format, encode));
  }

  gap(reason: GapReason, from: string, to: number): void {
    this.#frame({ t: 'gap', reason, from, to });
  }

  progress(rev: number): void {
    this.#frame({ t: 'bm', rev }, rev);
  }

  replaced(error: KvError): void {
    this.end(error);
  }

  #start(controller: ReadableStreamDefaultController<Uint8Array>): void {
    this.#sink = controller;
    // An immediate first write tells the client and any proxies that the stream is open.
    if (this.#request.format === 'sse') this.#write(`retry: ${RETRY_MS}\n${this.#formatStartId()}\n`);
    this.#startHeartbeat();
    this.feed.start(this.#request.epoch);
    // A bookmark tells a resuming client that it has caught up, even if nothing has changed.
    if (this.#request.from) this.#context.clock.defer(() => this.feed.requestProgress());
  }

  /** An `EventSource` that loses a stream of changes before its first event must resume from where that stream began. */
  #formatStartId(): string {
    const { epoch, from, snapshot, startRevision } = this.#request;
    const beginsNow = this.feed instanceof Feed && !from && !snapshot && startRevision !== undefined;
    return beginsNow ? `id: ${formatCursor(epoch, startRevision - 1)}\n` : '';
  }

  get #unsentBytes(): number {
    return this.#sink ? this.#context.limits.bufferedBytes - (this.#sink.desiredSize ?? 0) : 0;
  }

  #count(): void {
    const waiting = this.#unsentBytes;
    this.#unsent.hold(waiting < SMALL_BYTES ? 0 : waiting);
  }

  #startHeartbeat(): void {
    const { clock, limits } = this.#context;
    this.#stopHeartbeat = repeat(clock, limits.heartbeatMs, () => {
      if (!this.hasRoom) return;
      if (this.#request.format === 'sse') this.#write(':\n\n');
      else if (this.#request.selection === 'cluster') this.#write('\n');
      this.feed.requestProgress();
    });
  }

  #frame(frame: StreamFrame, cursorRevision?: number): void {
    const { t, ...members } = frame;
    this.#write(this.#text(t, JSON.stringify(members).slice(1), cursorRevision));
  }

  /** Formats one frame. `members` is its JSON object without `t` and the opening brace. */
  #text(t: StreamFrame['t'], members: string, cursorRevision?: number): string {
    if (this.#request.format === 'ndjson') return `{"t":"${t}",${members}\n`;
    const id =
      cursorRevision === undefined ? '' : `id: ${formatCursor(this.#request.epoch, cursorRevision)}\n`;
    return `${id}event: ${EVENT_NAMES[t]}\ndata: {${members}\n\n`;
  }

  #write(data: string | Buffer): void {
    this.#sink?.enqueue(typeof data === 'string' ? Buffer.from(data) : data);
    this.#count();
  }

  #stop(): void {
    if (!this.#sink) return;
    this.#sink = undefined;
    this.#unsent.hold(0);
    this.feed.close();
    this.#routing?.close();
    this.#stopHeartbeat?.();
    this.#release();
    this.#request.onClosed();
  }
}
