import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type BudgetShare, headerCharge, type MemoryBudget } from '@muster/admission';
import type { Clock } from '@muster/base';
import { getClientId } from './request-body.ts';
import { coalesceUnread } from './unread-body.ts';

/** The estimated memory of one queued request. */
const WAITING_BYTES = 8 * 1024;

/** The requests of one connection. */
type Pipeline = {
  latest: ServerResponse;
  /** The charge for the headers of the request that started last. They stay in memory until the next one starts. */
  startedBytes: number;
  waitingBytes: number;
  share: BudgetShare | undefined;
  /** How many requests have started. */
  started: number;
  isWatched: boolean;
};

type PipelineOptions = {
  readonly budget: MemoryBudget;
  readonly clock: Clock;
  /** A connection that is not read is closed if its queue has not moved for between one and two of these. */
  readonly stalledMs: number;
};

/**
 * Runs pipelined HTTP/1.1 requests one at a time, as Go's servers do. Node dispatches them all at once, so a client
 * that reads nothing could make the server buffer hundreds of large responses per connection. It also
 * charges large headers to their client, and keeps bodies compact while they wait.
 */
export function serializePipelined(listener: RequestListener, options: PipelineOptions): RequestListener {
  const { budget } = options;
  const pipelines = new WeakMap<Socket, Pipeline>();
  const account = (pipeline: Pipeline, req: IncomingMessage): boolean => {
    const bytes = pipeline.startedBytes + pipeline.waitingBytes;
    if (bytes > 0) pipeline.share ??= getShare(req, budget);
    return pipeline.share?.hold(bytes) ?? true;
  };
  const start = (pipeline: Pipeline, req: IncomingMessage, res: ServerResponse, charge: number): void => {
    pipeline.started++;
    pipeline.startedBytes = charge;
    if (account(pipeline, req)) listener(req, res);
  };
  return (req, res) => {
    coalesceUnread(req);
    // HTTP/2 has flow control per response, and the port charges for its requests.
    if (req.httpVersionMajor !== 1) return listener(req, res);
    const charge = headerCharge(req.rawHeaders, req.url);
    const { socket } = req;
    const known = pipelines.get(socket);
    const before = known?.latest;
    const pipeline = known ?? {
      latest: res,
      startedBytes: 0,
      waitingBytes: 0,
      share: undefined,
      started: 0,
      isWatched: false,
    };
    if (known === undefined) pipelines.set(socket, pipeline);
    pipeline.latest = res;
    if (before === undefined || before.closed) return start(pipeline, req, res, charge);
    let held = 0;
    const add = (bytes: number): void => {
      held += bytes;
      pipeline.waitingBytes += bytes;
      if (!socket.destroyed) account(pipeline, req);
    };
    add(WAITING_BYTES + charge);
    if (!pipeline.isWatched && !socket.destroyed) closeIfStalled(pipeline, socket, options);
    // Node goes on parsing, and keeps the body and the trailers of each queued request.
    const { push } = req;
    req.push = (piece: Buffer | null) => {
      add(piece?.length ?? headerCharge(req.rawTrailers));
      return push.call(req, piece);
    };
    before.once('close', () => {
      if (socket.destroyed) return;
      req.push = push;
      pipeline.waitingBytes -= held;
      start(pipeline, req, res, charge);
    });
  };
}

/**
 * Queued requests can pause a connection, and the end of a paused connection goes unnoticed. A watch or a lock at the
 * head of the queue would then outlive its client for ever.
 */
function closeIfStalled(pipeline: Pipeline, socket: Socket, { clock, stalledMs }: PipelineOptions): void {
  pipeline.isWatched = true;
  let { started } = pipeline;
  const poll = (): void => {
    if (pipeline.started === started && pipeline.waitingBytes > 0 && socket.isPaused())
      return void socket.destroy();
    started = pipeline.started;
    timer = clock.schedule(stalledMs, poll);
  };
  let timer = clock.schedule(stalledMs, poll);
  socket.once('close', () => clock.cancel(timer));
}

/** Accounts for a connection's requests until it closes. */
function getShare(req: IncomingMessage, budget: MemoryBudget): BudgetShare {
  const { socket } = req;
  const share = budget.share(getClientId(req), () => socket.destroy());
  socket.once('close', () => share.hold(0));
  return share;
}
