/** One request to a server, and with which status it counts. The statuses are those that a caller would report. */
import type { IncomingHttpHeaders } from 'node:http';
import { BODY_MAX_MS, type BodyKind, isStreamType, LONG_MS } from '@muster/calls';
import { type CallStatus, classifyStatus } from '@muster/contract';
import type { AnswerProgress, ServedAnswer } from './answer.ts';

/** What is counted of an exchange. Only `pending` is followed by another result. */
export type ExchangeResult = {
  readonly status: CallStatus;
  readonly latencyMs?: number | undefined;
  readonly body?: BodyKind | undefined;
};

/** What tells a request's operation, and whose business it is. */
export type ServedRequestHead = Pick<ServedExchange, 'method' | 'path' | 'headers'>;

export class ServedExchange {
  readonly method: string;
  /** It is kept from the start, because routers change a request's `url`. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  /** The successes that were skimmed since the exchange before this one began. */
  skimmed = 0;
  readonly #sinceMs = performance.now();
  /** It is dropped at its end, so that the request's and the response's bodies are not kept. */
  #answer: ServedAnswer | undefined;
  #final: AnswerProgress | undefined;
  #endMs = 0;
  #isPending = false;

  constructor(method: string, path: string, headers: IncomingHttpHeaders, answer: ServedAnswer) {
    this.method = method;
    this.path = path;
    this.headers = headers;
    this.#answer = answer;
  }

  /** Call this once the server's listeners have had the request. */
  follow(): void {
    if (this.#answer?.hasEnded(() => this.#end())) this.#end();
  }

  /** Returns what there is to count now. A stream counts without waiting for its end, and a request that hangs is `pending` once. */
  takeResult(nowMs: number): ExchangeResult | undefined {
    if (this.#final) return toResult(this.#final, this.#endMs - this.#sinceMs);
    const waitedMs = nowMs - this.#sinceMs;
    if (waitedMs < LONG_MS) return undefined;

    const progress = (this.#answer as ServedAnswer).read();
    const { status, contentType, hasData, ending } = progress;
    // A slow reader delays the end, and Node never closes a pipelined response that has not had the socket.
    if (ending) return toResult(progress, waitedMs);
    if (status && (isStreamType(contentType) || (hasData && waitedMs >= BODY_MAX_MS))) return { status };
    if (hasData || this.#isPending) return undefined;

    this.#isPending = true;
    return { status: 'pending' };
  }

  #end(): void {
    this.#final ??= this.#answer?.read();
    this.#endMs ||= performance.now();
    this.#answer = undefined;
  }
}

export function toResult(progress: AnswerProgress, latencyMs?: number): ExchangeResult {
  const { status, ending, hasData } = progress;
  if (ending === 'left') return { status: findStatusAfterLeaving(progress) };
  if (ending !== 'complete' || status === undefined) return { status: 'reset' };
  if (status !== '200') return { status, latencyMs };

  const { contentType } = progress;
  if (isStreamType(contentType)) return { status };
  const kind = contentType.startsWith('text/html') ? 'html' : undefined;
  return { status, latencyMs, body: hasData ? kind : 'empty' };
}

/** A client leaves a stream when it has got enough, and an error as soon as it has the status. */
function findStatusAfterLeaving({ status, contentType }: AnswerProgress): CallStatus {
  if (status === undefined) return 'cancelled';
  return isStreamType(contentType) || classifyStatus(status) !== 'success' ? status : 'cancelled';
}
