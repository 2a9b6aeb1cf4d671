import { type Dispatcher, errors } from '../undici/dispatchers.ts';

/** undici's default of both limits. */
const DEFAULT_MS = 300_000;

/** Enforces undici's `headersTimeout` and `bodyTimeout` on a request of HTTP/2. A limit of 0 never passes. */
export class ResponseTimer {
  readonly #headMs: number;
  readonly #bodyMs: number;
  readonly #fail: (error: Error) => void;
  #timer: NodeJS.Timeout | undefined;

  constructor({ headersTimeout, bodyTimeout }: Dispatcher.DispatchOptions, fail: (error: Error) => void) {
    this.#headMs = headersTimeout ?? DEFAULT_MS;
    this.#bodyMs = bodyTimeout ?? DEFAULT_MS;
    this.#fail = fail;
  }

  /** Begins the wait for the response's headers anew. */
  awaitHead(): void {
    this.#start(this.#headMs, errors.HeadersTimeoutError);
  }

  /** Begins the wait for the next piece of the response's body. */
  awaitBody(): void {
    this.#start(this.#bodyMs, errors.BodyTimeoutError);
  }

  /** Call this when the request is over, or while the caller is the one who is waited for. */
  stop(): void {
    clearTimeout(this.#timer);
  }

  #start(limitMs: number, Timeout: new () => Error): void {
    this.stop();
    if (limitMs) this.#timer = setTimeout(() => this.#fail(new Timeout()), limitMs).unref();
  }
}
