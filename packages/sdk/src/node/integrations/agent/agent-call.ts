import type { ClientRequest, IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import type { Socket } from 'node:net';
import {
  type Attempt,
  isConnectionLost,
  isIdempotent,
  logsInConnection,
  type RequestOutline,
  readHeader,
  type Scheme,
  ServiceCall,
} from '@muster/calls';
import { abridgeForCloseReason } from '../../calls/close-reason.ts';
import { bindToLane } from '../../process/lane-context.ts';
import { failRequest } from '../../process/private-names.ts';
import { holdWrites } from './hold-writes.ts';
import { InstanceAgent } from './instance-agent.ts';
import { replaceRequest } from './request-copy.ts';
import { addressTo } from './request-head.ts';

export type AgentCallOptions = RequestOptions & { readonly affinity?: string | undefined };

const TIMED_OUT = { name: 'TimeoutError' };

/**
 * A call that a user of `node:http` has made. A `ClientRequest` can be written only once, so it goes on to another
 * instance only while it has no connection. The exception is one without a body that may have met an idle connection's end,
 * the death of all local instances, or a version that lacks an asset.
 */
export class AgentCall extends ServiceCall {
  readonly hasBodyFailed = false;
  /** This becomes true when a copy takes the request's place. */
  protected isIdempotent = false;
  readonly #original: ClientRequest;
  #request: ClientRequest;
  readonly #options: AgentCallOptions;
  #isWaiting = true;
  #timeout: NodeJS.Timeout | undefined;

  constructor(request: ClientRequest, options: AgentCallOptions, scheme: Scheme, path: string) {
    super(scheme, request.method, path, options.affinity);
    this.#request = this.#original = request;
    this.#options = options;
    bindToLane(request);
  }

  /** Node acts on `destroy` and `timeout` only through a socket. This does so for a request that has to wait for one. */
  waitIfUnconnected(): void {
    if (!this.#isWaiting) return;
    const request = this.#request;
    if (request.destroyed) {
      this.fail(undefined);
      return;
    }
    holdWrites(request);
    const { destroy } = request;
    request.destroy = (error) => {
      destroy.call(request, error);
      this.fail(undefined);
      return request;
    };
    const { timeout } = this.#options;
    if (timeout) this.#timeout = setTimeout(() => request.emit('timeout'), timeout).unref();
  }

  protected transmit(attempt: Attempt, path: string): void {
    const { connections } = attempt;
    if (!this.#isWaiting) {
      // The request was destroyed while the instances were being listed.
      attempt.failed(undefined, true, false);
      return;
    }
    const failed = (error: Error) => {
      if (!attempt.failed(error, false, false)) this.fail(error);
    };
    const connected = () => {
      try {
        attempt.connected();
        const added = { ...this.addedHeaders, ...this.routedHeaders };
        addressTo(this.#request, path, connections.serviceHeader, added);
      } catch (error) {
        failed(error as Error);
        return false;
      }
      this.#stopWaiting();
      attempt.sent();
      report(this.#request, attempt, {
        afterError: (error) => this.#retry(attempt, error),
        afterResponse: (response) => {
          this.#retireLoggedInConnection();
          return this.#askOtherVersion(attempt, response);
        },
      });
      return true;
    };
    try {
      if (connections.isHttp2)
        throw new Error(`${connections.url} speaks only HTTP/2: call it with muster.fetch`);
      const agent = (connections.agent ??= new InstanceAgent(connections)) as InstanceAgent;
      // A retry must not meet the same fate.
      if (this.isIdempotent) agent.closeIdle();
      agent.connect(this.#request, this.#options, { connected, failed });
    } catch (error) {
      failed(error as Error);
    }
  }

  /**
   * Makes Node close the connection after the response, so that no other call inherits a login. This must wait for the response,
   * because a request can get its headers after its connection.
   */
  #retireLoggedInConnection(): void {
    if (logsInConnection(this.readHeader('authorization'))) this.#request.shouldKeepAlive = false;
  }

  /** Returns whether a copy has taken the request's place, which reports the error if it cannot be sent. */
  #retry(attempt: Attempt, error: Error): boolean {
    const { reusedSocket, socket, destroyed } = this.#request;
    const isHangUp = !destroyed && isCausedByPeer(socket, error) && isConnectionLost(error);
    const copy =
      isHangUp &&
      (reusedSocket || this.canLeaveCluster()) &&
      isIdempotent(this) &&
      replaceRequest(this.#request, this.#options);
    if (!copy) return false;

    this.#goOnWith(copy, attempt, error);
    return true;
  }

  /** Returns whether the response is dropped, and a copy has taken the request's place. */
  #askOtherVersion(attempt: Attempt, response: IncomingMessage): boolean {
    const isDeclined = this.declines(response.statusCode as number, response.rawHeaders);
    const copy = isDeclined && replaceRequest(this.#request, this.#options);
    if (!copy) return false;

    response.destroy();
    this.#goOnWith(copy, attempt, attempt.decline());
    return true;
  }

  #goOnWith(copy: ClientRequest, attempt: Attempt, error: Error): void {
    this.#request = copy;
    this.#isWaiting = this.isIdempotent = true;
    if (attempt.failed(error, false, false)) this.waitIfUnconnected();
    else this.fail(error);
  }

  /** Without an error, the request reports the one with which it was destroyed. */
  fail(error: Error | undefined): void {
    if (!this.#isWaiting) return;
    this.span?.end(error);
    this.#stopWaiting();
    this.abandon();
    const isWebSocket = /websocket/i.test(this.getHeader('upgrade') ?? '');
    failRequest(this.#request, error && isWebSocket ? abridgeForCloseReason(error) : error);
  }

  #stopWaiting(): void {
    this.#isWaiting = false;
    clearTimeout(this.#timeout);
  }

  protected get outline(): RequestOutline {
    return {
      method: this.method,
      path: this.path,
      headers: [this.#options.headers, this.#original.getHeaders()],
    };
  }

  get isBodyWhole(): boolean {
    return this.#isWaiting;
  }

  /** Node keeps no table of headers that were given as a list. */
  protected readHeader(name: string): string | undefined {
    const { headers } = this.#options;
    if (Array.isArray(headers)) return readHeader(headers.flat(), name);
    const value = this.#original.getHeader(name);
    return value === undefined ? value : readHeader([name, value], name);
  }
}

/** Each function returns whether the request is sent again, in which case its caller must not get the event. */
type Retries = { afterError(error: Error): boolean; afterResponse(response: IncomingMessage): boolean };

/**
 * Reports to an attempt what becomes of its request. Listeners would not do, because Node treats a request differently
 * if it has some for `response`, `upgrade` or `error`.
 */
function report(request: ClientRequest, attempt: Attempt, retry: Retries): void {
  const emit = request.emit as (...values: unknown[]) => boolean;
  const onData = () => attempt.received();
  let response: IncomingMessage | undefined;
  let failure: Error | undefined;
  let hasTimedOut = false;
  let isOver = false;
  request.emit = (event: string | symbol, ...values: unknown[]) => {
    if (isOver) return emit.call(request, event, ...values);
    const isRetried =
      event === 'response'
        ? retry.afterResponse(values[0] as IncomingMessage)
        : event === 'error' && !response && retry.afterError(values[0] as Error);
    if (isRetried) {
      isOver = true;
      return true;
    }
    if (event === 'response') {
      response = values[0] as IncomingMessage;
      const status = response.statusCode as number;
      attempt.answered(status, response.rawHeaders);
      attempt.rewriteHeaders(status, response.rawHeaders, response.headers);
      request.socket?.on('data', onData);
    } else if (event === 'upgrade' || event === 'connect') {
      isOver = true;
      const { statusCode, rawHeaders, headers } = values[0] as IncomingMessage;
      attempt.rewriteHeaders(statusCode as number, rawHeaders, headers);
      attempt.upgraded(statusCode as number, rawHeaders, values[1] as Socket, values[2] as Buffer);
    } else if (event === 'error') failure ??= values[0] as Error;
    else if (event === 'timeout') hasTimedOut = true;
    else if (event === 'close') {
      isOver = true;
      const { socket } = request;
      socket?.off('data', onData);
      if (response?.complete) {
        // `onData` has missed a body that came together with the headers.
        if (response.readableDidRead || response.readableLength > 0) attempt.received();
        attempt.finished();
      } else {
        const isAborted = !isCausedByPeer(socket, failure);
        const isTimeout = hasTimedOut || (failure?.cause as Error | undefined)?.name === TIMED_OUT.name;
        const isPaused = response?.readableFlowing !== true && (response?.readableLength ?? 0) > 0;
        attempt.failed(isAborted && isTimeout ? TIMED_OUT : failure, isAborted, isPaused);
      }
    }
    return emit.call(request, event, ...values);
  };
}

/** The connection ended, broke, or carried something that is not HTTP. Otherwise the caller has destroyed the request. */
function isCausedByPeer(socket: Socket | null, error: NodeJS.ErrnoException | undefined): boolean {
  const isOfSocket = error?.syscall === 'read' || error?.syscall === 'write';
  return socket?.readableEnded === true || isOfSocket || /^(HPE|ERR_SSL)_/.test(error?.code ?? '');
}
