import type { Duplex } from 'node:stream';
import { type Dispatcher, util } from '../undici/dispatchers.ts';

/** A handler of undici, with what a proxy adds to it. */
export type CallHandler = Dispatcher.DispatchHandler & {
  /**
   * A proxy sets this to get a head that announces a length only when the body begins. Servers such as uvicorn write the two
   * apart, and a request can be repeated if its instance dies in between.
   */
  readonly waitsForBody?: boolean;
  /** A proxy tells here whether its client has left, so that the call stops waiting for an instance. */
  isAbandoned?(): boolean;
};

/** Alternating names and values. */
type HeaderList = Buffer[] | string[];

const ignore = () => {};

/** Reports a request that undici does not send to a handler of undici, and is the handler's means to pause and abort it. */
export class RequestController implements Dispatcher.DispatchController {
  aborted = false;
  /** The sender reads this after each report, and then stops reading until `onResume` is called. */
  paused = false;
  reason: Error | null = null;
  rawHeaders: HeaderList | null = null;
  rawTrailers: HeaderList | null = null;
  readonly #handler: Dispatcher.DispatchHandler;
  readonly #onAbort: (reason: Error | undefined) => void;
  readonly #onResume: () => void;

  constructor(
    handler: Dispatcher.DispatchHandler,
    onAbort: (reason: Error | undefined) => void = ignore,
    onResume: () => void = ignore,
  ) {
    this.#handler = handler;
    this.#onAbort = onAbort;
    this.#onResume = onResume;
  }

  abort(reason?: Error): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason ?? null;
    this.#onAbort(reason);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    this.#onResume();
  }

  /** Call this when there is a connection, and before anything is written. */
  reportStart(): void {
    this.#handler.onRequestStart?.(this, null);
  }

  reportHead(status: number, headers: HeaderList, text = ''): void {
    this.rawHeaders = headers;
    this.#handler.onResponseStart?.(this, status, util.parseHeaders(headers), text);
  }

  reportUpgrade(headers: HeaderList, socket: Duplex): void {
    this.rawHeaders = headers;
    this.#handler.onRequestUpgrade?.(this, 101, util.parseHeaders(headers), socket);
  }

  reportData(chunk: Buffer): void {
    this.#handler.onResponseData?.(this, chunk);
  }

  reportEnd(trailers: HeaderList = []): void {
    this.rawTrailers = trailers;
    this.#handler.onResponseEnd?.(this, util.parseHeaders(trailers));
  }

  reportError(error: Error): void {
    this.#handler.onResponseError?.(this, error);
  }
}

/**
 * Returns a wrapper for the listeners of one request. A wrapped listener does nothing once the request is over, and an error that it
 * throws fails the request, as in undici.
 */
export function createGuard(isOver: () => boolean, fail: (error: Error) => void) {
  return <T extends unknown[]>(listener: (...values: T) => void) =>
    (...values: T): void => {
      try {
        if (!isOver()) listener(...values);
      } catch (error) {
        fail(error as Error);
      }
    };
}
