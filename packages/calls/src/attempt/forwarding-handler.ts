import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Dispatcher } from 'undici';
import { type CallHandler, RequestController } from '../transport/handler.ts';
import { MISDIRECTED } from '../transport/headers.ts';
import type { Attempt } from './attempt.ts';
import { checkHead } from './response-progress.ts';

type Controller = Dispatcher.DispatchController;
type Headers = Dispatcher.ResponseData['headers'];
type Head = [controller: Controller, status: number, headers: Headers, text: string | undefined];

/** Forwards events from a pool to the request's handler, and tells the attempt of them. */
export class ForwardingHandler implements Dispatcher.DispatchHandler {
  readonly #to: CallHandler;
  readonly #attempt: Attempt;
  /** The head that waits for the body, because the handler has asked for that. */
  #held: Head | undefined;

  constructor(to: CallHandler, attempt: Attempt) {
    this.#to = to;
    this.#attempt = attempt;
  }

  onRequestStart(controller: Controller, context: unknown): void {
    this.#attempt.connected();
    this.#to.onRequestStart?.(controller, context);
    this.#attempt.sent();
  }

  onBodySent(chunk: Buffer): void {
    this.#to.onBodySent?.(chunk);
  }

  onRequestSent(): void {
    this.#to.onRequestSent?.();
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
    const mayWait = this.#to.waitsForBody && status >= 200 && status !== MISDIRECTED;
    if (mayWait && headers['content-length']) this.#held = [controller, status, headers, text];
    else this.#passHead(controller, status, headers, text);
  }

  #passHead(controller: Controller, status: number, headers: Headers, text: string | undefined): void {
    this.#held = undefined;
    this.#attempt.answered(status, headers);
    this.#attempt.rewriteHeaders(status, controller.rawHeaders, headers);
    this.#to.onResponseStart?.(controller, status, headers, text);
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    if (this.#held) this.#passHead(...this.#held);
    this.#attempt.received(chunk);
    this.#to.onResponseData?.(controller, chunk);
  }

  onResponseEnd(controller: Controller, trailers: Headers): void {
    if (this.#held) this.#passHead(...this.#held);
    this.#attempt.finished(trailers);
    this.#to.onResponseEnd?.(controller, trailers);
  }

  /** undici has no controller for a request that has got no connection. */
  onResponseError(given: Controller | null | undefined, error: Error): void {
    const controller = given ?? new RequestController(this.#to);
    // A 304 ends with its head, but undici misses the body whose length that may name (RFC 9110, 8.6).
    if (this.#held?.[1] === 304) return this.onResponseEnd(controller, {});
    if (this.#attempt.failed(error, controller.aborted, controller.paused)) return;
    this.#to.onResponseError?.(controller, error);
  }
}
