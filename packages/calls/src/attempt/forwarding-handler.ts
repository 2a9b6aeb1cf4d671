/**
 * Forwards events from a pool to the request's handler. Handlers have one interface up to undici 7 (Node 24) and another
 * from undici 8 (Node 26). The pools of undici 7 accept both. Each kind has its own class, because translating would
 * lose the raw headers.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Dispatcher } from 'undici';
import type { LegacyHandler } from '../transport/handler.ts';
import { MISDIRECTED, readHeader } from '../transport/headers.ts';
import type { Attempt } from './attempt.ts';
import { checkHead } from './response-progress.ts';

type Handler = Dispatcher.DispatchHandler;
type Controller = Dispatcher.DispatchController;
type Headers = Dispatcher.ResponseData['headers'];

export function createForwardingHandler(handler: Handler, attempt: Attempt): Handler {
  return handler.onRequestStart
    ? new ForwardingHandler(handler, attempt)
    : new LegacyForwardingHandler(handler as LegacyHandler, attempt);
}

/** Reports an error to a handler of either kind that has received no event yet. */
export function fail(handler: Handler, error: Error): void {
  if (handler.onRequestStart) handler.onResponseError?.(NOTHING_TO_CONTROL, error);
  else handler.onError?.(error);
}

const NOTHING_TO_CONTROL: Controller = {
  aborted: false,
  paused: false,
  reason: null,
  abort() {},
  pause() {},
  resume() {},
};

class ForwardingHandler implements Handler {
  readonly #to: Handler;
  readonly #attempt: Attempt;

  constructor(to: Handler, attempt: Attempt) {
    this.#to = to;
    this.#attempt = attempt;
  }

  onRequestStart(controller: Controller, context: unknown): void {
    this.#attempt.connected();
    this.#to.onRequestStart?.(controller, context);
    this.#attempt.sent();
  }

  onRequestUpgrade(controller: Controller, status: number, headers: Headers, socket: Duplex): void {
    this.#attempt.upgraded(status, headers, socket as Socket);
    this.#attempt.rewriteHeaders(status, controller.rawHeaders, headers);
    this.#to.onRequestUpgrade?.(controller, status, headers, socket);
  }

  onResponseStarted(): void {
    this.#to.onResponseStarted?.();
  }

  onResponseStart(controller: Controller, status: number, headers: Headers, text?: string): void {
    checkHead(status, headers);
    this.#attempt.checkAsset(status, headers);
    this.#attempt.answered(status, headers);
    this.#attempt.rewriteHeaders(status, controller.rawHeaders, headers);
    this.#to.onResponseStart?.(controller, status, headers, text);
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    this.#attempt.received(chunk);
    this.#to.onResponseData?.(controller, chunk);
  }

  onResponseEnd(controller: Controller, trailers: Headers): void {
    this.#attempt.finished(trailers);
    this.#to.onResponseEnd?.(controller, trailers);
  }

  onResponseError(controller: Controller, error: Error): void {
    if (this.#attempt.failed(error, controller?.aborted === true, controller?.paused === true)) return;
    this.#to.onResponseError?.(controller ?? NOTHING_TO_CONTROL, error);
  }
}

class LegacyForwardingHandler implements LegacyHandler {
  readonly #to: LegacyHandler;
  readonly #attempt: Attempt;
  #isAborted = false;
  #isPaused = false;
  #held: Parameters<LegacyHandler['onHeaders']> | undefined;

  constructor(to: LegacyHandler, attempt: Attempt) {
    this.#to = to;
    this.#attempt = attempt;
  }

  onConnect(abort: (reason?: Error) => void, context?: unknown): void {
    this.#attempt.connected();
    const own = (reason?: Error) => {
      this.#isAborted = true;
      abort(reason);
    };
    this.#to.onConnect(own, context);
    this.#attempt.sent();
  }

  onResponseStarted(): void {
    this.#to.onResponseStarted?.();
  }

  onHeaders(status: number, headers: Buffer[], resume: () => void, text: string): boolean {
    checkHead(status, headers);
    this.#attempt.checkAsset(status, headers);
    const mayWait = this.#to.waitsForBody && status >= 200 && status !== MISDIRECTED;
    if (!mayWait || !readHeader(headers, 'content-length'))
      return this.#passHead(status, headers, resume, text);
    this.#held = [status, headers, resume, text];
    return true;
  }

  #passHead(status: number, headers: Buffer[], resume: () => void, text: string): boolean {
    this.#held = undefined;
    this.#attempt.answered(status, headers);
    this.#attempt.rewriteHeaders(status, headers);
    const own = () => {
      this.#isPaused = false;
      resume();
    };
    this.#isPaused = this.#to.onHeaders(status, headers, own, text) === false;
    return !this.#isPaused;
  }

  onUpgrade(status: number, headers: Buffer[] | string[] | null, socket: Duplex): void {
    this.#attempt.upgraded(status, headers, socket as Socket);
    this.#attempt.rewriteHeaders(status, headers);
    this.#to.onUpgrade(status, headers, socket);
  }

  onData(chunk: Buffer): boolean {
    if (this.#held) this.#passHead(...this.#held);
    this.#attempt.received(chunk);
    this.#isPaused = this.#to.onData(chunk) === false;
    return !this.#isPaused;
  }

  onComplete(trailers: string[] | null): void {
    if (this.#held) this.#passHead(...this.#held);
    this.#attempt.finished(trailers);
    this.#to.onComplete(trailers);
  }

  onError(error: Error): void {
    // A 304 ends with its head, but undici misses the body whose length that may name (RFC 9110, 8.6).
    if (this.#held?.[0] === 304) return this.onComplete([]);
    if (!this.#attempt.failed(error, this.#isAborted, this.#isPaused)) this.#to.onError(error);
  }

  onBodySent(chunk: unknown, total?: unknown): void {
    this.#to.onBodySent?.(chunk, total);
  }

  onRequestSent(): void {
    this.#to.onRequestSent?.();
  }
}
