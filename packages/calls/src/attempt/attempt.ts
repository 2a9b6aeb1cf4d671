import type { Socket } from 'node:net';
import { type CallStatus, classifyStatus, type Instance, isError } from '@muster/contract';
import { MusterError } from '@muster/contract/client';
import type { Balancer } from '../pick/balancer.ts';
import { isConnectFailure } from '../pick/outlier-detection.ts';
import type { Scheme } from '../pick/scheme.ts';
import type { Target } from '../pick/target.ts';
import { removePrefix } from '../route/base-path.ts';
import type { Operation, RequestKind } from '../route/operation.ts';
import type { StickySession } from '../route/session.ts';
import type { Visit } from '../route/visit.ts';
import { type HandlerHeaders, parseGrpcTimeoutMs, rewriteHeader } from '../transport/headers.ts';
import type { CallSpan } from './call-span.ts';
import type { CallClock } from './connect-timer.ts';
import type { Connections } from './connections.ts';
import type { Decoding } from './decompression-errors.ts';
import type { ConnectionDrains } from './drains.ts';
import type { Retry } from './failure.ts';
import {
  type AttemptState,
  CONSEQUENCES,
  classifyEnding,
  classifyFailure,
  type FailureFacts,
  isCausedByCaller,
  isHeadersTimeout,
} from './failure.ts';
import { isHtml, setPrivateCookie } from './pages.ts';
import { ResponseProgress } from './response-progress.ts';
import type { TrafficMeter } from './traffic-meter.ts';
import { followWebSocket } from './websockets.ts';

/** `node:http` gives a request no error if its response is cut short. */
const CUT = { code: 'ECONNRESET', message: 'the response was cut short' };
/** An attempt that lasts this long is reported before its end. */
export const LONG_MS = 2_000;
/** A body that has lasted this long may be a stream without a label, so it is reported with the time until then. */
export const BODY_MAX_MS = 10_000;
/** A client's deadline began before its request arrived here, so this part of it counts as all. */
const DEADLINE_PART = 0.8;

/** The call that an attempt belongs to. `ServiceCall` explains these members. */
type ParentCall = {
  readonly kind: RequestKind & { readonly operation: Operation; readonly path: string };
  readonly scheme: Scheme;
  readonly caller?: string | undefined;
  readonly session?: StickySession | undefined;
  readonly visit?: Visit | undefined;
  readonly span: CallSpan | undefined;
  decoding: Decoding | undefined;
  readonly isRandom: boolean;
  readonly hasBodyFailed: boolean;
  readonly isBodyWhole: boolean;
  getHeader(name: string): string | undefined;
  connected(attempt: Attempt): boolean;
  declines(status: number, headers: HandlerHeaders): boolean;
  answered(): void;
  tryNext(failed: Attempt, retry: Retry, error: Error): boolean;
  settled(): void;
};

/** The service that an attempt reports to. */
type Service = Pick<Balancer, 'record' | 'recordHead'> & {
  readonly clock: CallClock;
  readonly drains: ConnectionDrains;
  readonly meter?: TrafficMeter | undefined;
};

/** An attempt sends one request to one instance, and reports its status to the balancer, the meter and the span. */
export class Attempt {
  readonly target: Target;
  /** The call replaces these if they are closed before the request is transmitted. */
  connections: Connections;
  readonly sinceMs: number;
  readonly isHttp2: boolean;
  /** Whether the instance broke connections before this request. If it breaks this connection too, the request is not the cause. */
  readonly wasCutOff: boolean;
  /** The `Host` that a proxy has passed on. */
  virtualHost: string | undefined;
  /** Whether the connection has failed because the instance's certificate needs the other kind of check. */
  needsOtherTrust = false;
  readonly #trust: Connections['trust'];
  readonly #service: Service;
  readonly #call: ParentCall;
  #state: AttemptState = 'connecting';
  #response: ResponseProgress | undefined;
  #isOver = false;
  #isLong = false;
  readonly #isRandom: boolean;
  readonly #unwatch: (() => void) | undefined;
  /** Whether the response has begun with good headers, and whether the meter has counted the attempt. */
  #hasBegun = false;
  #isCounted = false;

  constructor(service: Service, target: Target, connections: Connections, call: ParentCall, sinceMs: number) {
    this.connections = connections;
    this.isHttp2 = connections.isHttp2 || call.scheme === 'grpc';
    this.#trust = connections.trust;
    this.target = target;
    this.#service = service;
    this.#call = call;
    this.sinceMs = sinceMs;
    this.wasCutOff = target.isCutOff;
    this.#isRandom = call.isRandom;
    this.#unwatch = service.meter?.watch(() => this.#reportIfLong());
    target.requestStarted(this.sinceMs, call.kind);
  }

  /**
   * Called before the request is written. Throws if another attempt of the call has connected sooner. Throwing leaves the new
   * connection in undici's pool, whereas an abort would close it.
   */
  connected(): void {
    if (this.#call.connected(this)) return;
    this.#state = 'overtaken';
    throw new Error('the request went to another instance');
  }

  /** Records that the request is being written, because the caller has not aborted it meanwhile. */
  sent(): void {
    this.#state = 'sent';
  }

  /** Throws if the call declines a response, in order to ask another version. */
  checkAsset(status: number, headers: HandlerHeaders): void {
    if (this.#call.isBodyWhole && this.#call.declines(status, headers)) throw this.decline();
  }

  /** Drops a response that the call declines. Returns the error with which the attempt must then fail. */
  decline(): Error {
    this.#state = 'declined';
    this.target.responded();
    return new Error(`${this.target.identity} does not have the file`);
  }

  /** Throws if the response is not fit to be passed on. The pool then fails the request. */
  answered(status: number, headers: HandlerHeaders): void {
    // An informational response is skipped, because the final response follows it.
    if (this.#response || (status < 200 && status !== 101)) return;
    const nowMs = this.#service.clock.nowMs();
    const response = new ResponseProgress(status, headers, this.sinceMs, nowMs);
    if (response.isMisdirected) {
      this.#state = 'misdirected';
      // If the request's body cannot be sent again, the 421 is passed on. `fetch` then repeats the request if it still has the body.
      if (this.#call.isBodyWhole) throw createMisdirectedError(this.target.instance);
    }

    this.#response = response;
    this.#call.span?.answered(status);
    this.target.isCutOff = false;
    // An instance can send headers and then hang, so headers count as a sign of life only for an upgrade or a stream.
    if (status === 101 || response.isLabelledStream) this.target.responded();

    this.#hasBegun = status < 500 && this.#state !== 'misdirected';
    if (this.#hasBegun) {
      this.#call.answered();
      this.#call.kind.operation.addLatency(response.latencyMs);
      this.#service.recordHead(this.target, this.#call.kind, nowMs);
    } else this.#record(status < 500 ? 'refused' : String(status), nowMs);

    if (status === 101) this.#count('101', response.latencyMs);
    this.#call.settled();
  }

  /** Adapts a response's redirect, session and visit to the caller, in each form in which the client has the headers. */
  rewriteHeaders(status: number, ...forms: unknown[]): void {
    const { prefix } = this.connections;
    const { session, visit } = this.#call;
    const { instance } = this.target;
    for (const headers of forms as HandlerHeaders[]) {
      if (prefix && status >= 300 && status < 400)
        rewriteHeader(headers, 'location', (to) => removePrefix(to, prefix, this.virtualHost));
      if (session)
        rewriteHeader(headers, session.responseHeader, (line) => session.addPrefix(line, instance));
      if (visit?.formatCookie && isHtml(headers)) setPrivateCookie(headers, visit.formatCookie(instance));
    }
  }

  /** Records that a part of the body has arrived. Only gRPC needs the `chunk`. */
  received(chunk?: Uint8Array): void {
    this.#response?.received(this.#service.clock.nowMs(), chunk);
    if (this.#response?.isFlowing) this.target.responded();
  }

  /** Records that the response is complete. */
  finished(trailers: HandlerHeaders = null): void {
    this.#end(true);
    this.#response?.completed(this.#service.clock.nowMs());
    this.target.responded();

    const status = this.isHttp2 ? this.#response?.readStatus(trailers) : undefined;
    this.#recordEnding(status, undefined, this.#response?.heardMs);
  }

  /** Counts a stream without waiting for its end, and a request that hangs without a deadline. Returns whether it has. */
  #reportIfLong(): boolean {
    const response = this.#response;
    const nowMs = this.#service.clock.nowMs();
    const waitedMs = nowMs - this.sinceMs;
    if (waitedMs < LONG_MS) return false;

    const isLong = response ? this.#hasBegun : this.#call.kind.operation.isOverdue(waitedMs);
    if (!isLong) return false;
    if (response?.hasData && !response.isLabelledStream && waitedMs < BODY_MAX_MS) return false;

    if (response?.hasData) this.#count(String(response.status), response.measureDurationMs(nowMs));
    else this.#count('pending');
    return true;
  }

  #end(isAnswered: boolean): void {
    this.#isOver = true;
    this.#isLong = this.target.requestEnded(this.sinceMs, isAnswered);
    this.#unwatch?.();
  }

  #hasExpired(nowMs: number): boolean {
    return nowMs - this.sinceMs >= DEADLINE_PART * parseGrpcTimeoutMs(this.#call.getHeader('grpc-timeout'));
  }

  /** Records an abort, and returns whether it is really a timeout. Neither a proxy's client nor an `AbortController` says why it leaves. */
  #recordAbort(nowMs: number): boolean {
    const { operation } = this.#call.kind;
    const waitedMs = nowMs - this.sinceMs;
    if (this.#hasExpired(nowMs)) return true;
    return operation.addAbort(waitedMs, nowMs) || (!this.#response && operation.isOverdue(waitedMs));
  }

  /** An upgraded connection counts as a request in flight until it closes. `head` was read together with the headers. */
  upgraded(status: number, headers: HandlerHeaders, socket: Socket, head?: Buffer): void {
    this.answered(status, headers);
    if (this.#response?.isWebSocket) followWebSocket(socket, this.target, this.#service.drains, head);
    this.#call.span?.end();
    this.#endOnClose(socket);
  }

  /** Ends the attempt when its upgraded connection closes. */
  #endOnClose(socket: Socket): void {
    const read = socket.bytesRead - socket.readableLength;
    const written = socket.bytesWritten;
    let isEndedByInstance = false;
    socket.prependOnceListener('end', () => {
      isEndedByInstance = !socket.writableEnded;
    });

    socket.once('close', () => {
      const isReset = (socket.errored as { code?: unknown } | null)?.code === 'ECONNRESET';
      // A WebSocket that closes in order carries a frame in each direction.
      const isOneWay = socket.bytesRead === read || socket.bytesWritten === written;
      if (this.#response?.isWebSocket && isOneWay && (isEndedByInstance || isReset))
        this.failed(null, false, false);
      else {
        this.received();
        this.finished();
      }
    });
  }

  /**
   * Called instead of `finished`. `isPaused` means that the caller was not reading the response's body. Returns whether the request
   * goes on at another instance.
   */
  failed(error: unknown, isAborted: boolean, isPaused: boolean): boolean {
    // undici also calls this method with an error that the caller's handler throws at the end of a response.
    if (this.#isOver) return !this.#response;
    this.#end(false);

    const symptoms: FailureFacts = {
      error,
      state: this.#state,
      hasResponse: this.#response !== undefined,
      isAborted,
      hasBodyFailed: this.#call.hasBodyFailed,
    };
    if (!this.#response) return this.#failBeforeResponse(symptoms);

    this.#failDuringResponse(this.#response, symptoms, isPaused);
    return false;
  }

  /** Classifies the failure, and carries out its row of `CONSEQUENCES`. Returns whether the request goes on. */
  #failBeforeResponse(symptoms: FailureFacts): boolean {
    const { error, state, isAborted } = symptoms;
    const nowMs = this.#service.clock.nowMs();
    const isLate = isHeadersTimeout(error) || (isAborted && state === 'sent' && this.#recordAbort(nowMs));
    const isUnread = !isCausedByCaller(symptoms) && this.#learnWhetherUnread(error);
    const failure = classifyFailure(symptoms, { isLate, isUnread });

    const { status, boundsLatency, cutsOff, isTraced, retry } = CONSEQUENCES[failure];
    if (status) this.#record(status);
    if (boundsLatency) this.target.latency.measureNoFaster(nowMs - this.sinceMs, nowMs);
    if (cutsOff) this.target.isCutOff = true;
    if (isTraced) this.#call.span?.attemptFailed(this.target.instance, error ?? CUT);
    if (this.#call.tryNext(this, retry, error as Error)) return true;

    const isCancelled = isAborted && !isLate;
    this.#call.span?.end(isCancelled ? undefined : (error ?? CUT));
    return false;
  }

  #failDuringResponse(response: ResponseProgress, symptoms: FailureFacts, isPaused: boolean): void {
    const nowMs = this.#service.clock.nowMs();
    const status = response.incomplete(classifyEnding(symptoms), isPaused, nowMs, this.#hasExpired(nowMs));
    if (!status) this.target.responded();

    const isLate = status === 'cancelled' && this.#recordAbort(nowMs);
    this.#recordEnding(isLate ? 'timeout' : status, symptoms.error ?? CUT);
  }

  /** Lets the connections learn the instance's protocol and authority from an error. Returns whether the instance has left the request unread, and it can be sent again. */
  #learnWhetherUnread(error: unknown): boolean {
    if (this.#trust && this.#state === 'connecting')
      this.needsOtherTrust = this.connections.learnTrust(this.#trust, error);
    if (this.needsOtherTrust) return this.#call.isBodyWhole;

    const needsHttp2 = this.#call.scheme === 'grpc';
    return this.connections.learnFrom(error, this.isHttp2, needsHttp2) && this.#call.isBodyWhole;
  }

  #record(status: CallStatus, nowMs = this.#service.clock.nowMs()): void {
    const { sinceMs } = this;
    const tookMs = this.#response?.latencyMs ?? nowMs - sinceMs;
    // An aborted request gives a lower bound for the latency.
    const measuredMs = status === 'cancelled' ? undefined : tookMs;
    const latencyMs = this.#isLong ? Number.NaN : measuredMs;

    const result = { status, sinceMs, latencyMs, kind: this.#call.kind, hasBegun: this.#hasBegun };
    this.#service.record(this.target, result, nowMs);

    // The balancer has got the time until the headers, because a large body or a slow reader says nothing about an instance's load.
    const durationMs = this.#response?.measureDurationMs(nowMs) ?? tookMs;
    this.#count(status, isConnectFailure(status) ? undefined : durationMs);
  }

  /** A stream that fails after it was counted as a success counts again. */
  #count(status: CallStatus, latencyMs?: number): void {
    if (this.#isCounted && !isError(classifyStatus(status))) return;
    this.#isCounted = status !== 'pending';

    const { name } = this.#call.kind.operation;
    // Plain TCP has no status. The one that opens its tunnel is no answer of the instance.
    const isConnection = this.#call.scheme === 'tcp' && classifyStatus(status) === 'success';
    const body = this.#isRandom && status === '200' && !isConnection ? this.#response?.bodyKind : undefined;
    this.#service.meter
      ?.forCaller(this.#call.caller)
      .record(
        this.target,
        name,
        isConnection ? 'connected' : status,
        latencyMs,
        this.#isRandom,
        body,
        this.#call.visit?.id,
      );
  }

  /** Records the end of a response. Without a status of its own, it has that of its headers. */
  #recordEnding(ending: CallStatus | undefined, error: unknown, nowMs?: number): void {
    const { span, decoding } = this.#call;
    const hasFailed = ending !== undefined && isError(classifyStatus(ending));
    span?.end(hasFailed ? (error ?? { code: ending }) : undefined);
    if (!this.#hasBegun || !this.#response) return;

    const status = ending ?? String(this.#response.status);
    // The caller can report a body that does not decompress. That report is ignored for a redirect, because `fetch` returns a later body.
    if (decoding && !hasFailed && this.#response.status < 300 && this.#response.isEncoded)
      void decoding().then((isCorrupt) => this.#record(isCorrupt ? 'reset' : status));
    else this.#record(status, nowMs);
  }
}

function createMisdirectedError({ service, id, url }: Instance): MusterError {
  const text = `no instance of ${service} can be called: the server at ${url}, where ${id} was, is not registered as ${service}`;
  const remedy = 'If it does serve that name, register the name in its own process';
  return new MusterError('NO_INSTANCE', `${text}. ${remedy}`, { retryable: true });
}
