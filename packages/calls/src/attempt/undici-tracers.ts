/**
 * Tracers add their headers when undici announces a request, which is after a call has written the headers of its lane. If the request
 * has a `traceparent` by then, Elastic APM adds none, and New Relic adds a second. So the tracers go first, and the lane has the last word.
 */
import { AsyncResource } from 'node:async_hooks';
import type { Dispatcher } from 'undici';
import { buildLaneHeaders, readTraceContext } from '../route/lane-headers.ts';
import { requestCreated } from '../transport/announced-request.ts';
import { readHeader, replaceHeaders } from '../transport/headers.ts';

/** `headers` is a list of alternating names and values. */
type Request = Dispatcher.DispatchOptions & { headers: string[] };

/** Whether something in this process may add headers to undici's requests. */
export const isUndiciTraced = (): boolean => requestCreated.hasSubscribers;

/** Merges what tracers add to the attempts of one call with the headers of the call's lane. */
export class LaneTracing {
  /** A retry begins in the context of a connection, where a tracer would find the trace of the request that opened the connection. */
  readonly #context = new AsyncResource('MusterCall');
  readonly #lane: string;
  readonly #hasOwnTraceparent: boolean;

  /** `hasOwnTraceparent` is false if the call has a `traceparent` only for the sake of its lane. */
  constructor(lane: string, hasOwnTraceparent: boolean) {
    this.#lane = lane;
    this.#hasOwnTraceparent = hasOwnTraceparent;
  }

  /** `send` must create undici's request before it returns, as a `Pool` does if its connections are not limited. */
  dispatch(options: Request, send: (options: Request) => void): void {
    const fallback = readTraceContext((name) => readHeader(options.headers, name));
    const headers = this.#hasOwnTraceparent
      ? options.headers
      : replaceHeaders(options.headers, { traceparent: '' });

    const mergeHeaders = (message: unknown) => {
      const { request } = message as { request: Request };
      // A tracer may send a request of its own meanwhile.
      if (request.origin !== options.origin) return;

      const merged = buildLaneHeaders((name) => readHeader(request.headers, name), this.#lane, fallback);
      request.headers = replaceHeaders(request.headers, merged);
    };

    // The latest subscriber runs last.
    requestCreated.subscribe(mergeHeaders);
    try {
      this.#context.runInAsyncScope(() => send({ ...options, headers }));
    } finally {
      requestCreated.unsubscribe(mergeHeaders);
    }
  }
}
