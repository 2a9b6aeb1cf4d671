/**
 * Tracers learn of a `fetch` through undici's diagnostics channels. A request over HTTP/2 does not pass through undici, so it is
 * announced on those channels here. The messages have the shapes that undici documents under "Diagnostics Channel Support".
 */
import { channel } from 'node:diagnostics_channel';
import type { Dispatcher } from 'undici';
import { toBuffers } from './headers.ts';

/** Its message is `{ request }`, to which a subscriber may add headers. */
export const requestCreated = channel('undici:request:create');
const responseBegun = channel('undici:request:headers');
const responseEnded = channel('undici:request:trailers');
const requestFailed = channel('undici:request:error');

/** What a tracer sees of a request. All lists of headers have alternating names and values. */
export class AnnouncedRequest {
  readonly origin: string;
  readonly method: string;
  readonly path: string;
  /** A tracer may change or replace this list while the request is announced. */
  headers: string[];
  completed = false;

  /** Announces a request, and returns it with the headers that tracers have added. Returns `undefined` if nobody listens. */
  static announce(
    options: Dispatcher.DispatchOptions,
    path: string,
    headers: string[],
  ): AnnouncedRequest | undefined {
    if (!requestCreated.hasSubscribers) return undefined;

    const request = new AnnouncedRequest(options, path, headers);
    requestCreated.publish({ request });
    return request;
  }

  private constructor({ origin, method }: Dispatcher.DispatchOptions, path: string, headers: string[]) {
    this.origin = String(origin);
    this.method = method;
    this.path = path;
    this.headers = headers;
  }

  addHeader(name: string, value: unknown): this {
    this.headers.push(name, String(value));
    return this;
  }

  announceHead(statusCode: number, headers: readonly string[]): void {
    const response = { statusCode, statusText: '', headers: toBuffers(headers) };
    responseBegun.publish({ request: this, response });
  }

  announceEnd(trailers: readonly string[]): void {
    this.completed = true;
    responseEnded.publish({ request: this, trailers: toBuffers(trailers) });
  }

  announceFailure(error: unknown): void {
    requestFailed.publish({ request: this, error });
  }
}
