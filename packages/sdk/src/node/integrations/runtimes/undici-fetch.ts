/** Converts between the classes of undici's `fetch` and those of Bun and Deno. */
import { isReadable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { REPLAY_BYTES_MAX } from '@muster/calls';
import type { Dispatcher } from '@muster/calls/undici';
import {
  getGlobalDispatcher,
  FormData as UndiciFormData,
  fetch as undiciFetch,
} from '@muster/calls/undici-web';
import { IS_READABLE } from '../../process/private-names.ts';

export type FetchArguments = [input: string | URL | Request, init?: RequestInit & { dispatcher?: unknown }];

/** undici decodes a body if it knows all of its codings. */
const DECODED = /^((x-gzip|gzip|deflate|br|zstd)\s*(,\s*|$))+$/i;
/** undici cancels an unread body when its own response is collected, which must not happen before the runtime's is. */
const origins = new WeakMap<Response, Response>();

/** Fetches with undici. It takes and returns the runtime's classes. */
export async function fetchWithUndici(...[input, init]: FetchArguments): Promise<Response> {
  const request = input instanceof Request ? input : undefined;
  // A proxy may pass a `Request` as `init`, and a spread would lose its fields.
  const field = <Name extends keyof RequestInit & keyof Request>(name: Name) =>
    init?.[name] === undefined ? request?.[name] : init[name];
  const headers = new Headers(field('headers'));
  const owner = init instanceof Request ? init : init?.body == null ? request : undefined;
  const observed = new Observed((init?.dispatcher as Dispatcher | undefined) ?? getGlobalDispatcher());
  const response = await undiciFetch(request?.url ?? String(input), {
    method: field('method'),
    headers: [...headers],
    body: owner ? await readBody(owner) : convertBody(init?.body),
    duplex: 'half',
    cache: field('cache'),
    integrity: field('integrity'),
    redirect: field('redirect'),
    signal: field('signal'),
    dispatcher: observed,
  } as unknown as Parameters<typeof undiciFetch>[1]);
  field('signal')?.throwIfAborted();
  return toNativeResponse(
    response as unknown as Response,
    makeFailable(response.body as ReadableStream | null, observed.failure),
  );
}

/** Passes requests on to a dispatcher, and remembers how the last one failed. */
class Observed {
  failure: Error | undefined;
  readonly #to: Pick<Dispatcher, 'dispatch'>;
  #last: object | undefined;

  constructor(to: Pick<Dispatcher, 'dispatch'>) {
    this.#to = to;
  }

  dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const { onResponseError } = handler;
    this.#last = handler;
    this.failure = undefined;
    handler.onResponseError = (controller, error) => {
      if (handler === this.#last) this.failure = error;
      onResponseError?.call(handler, controller, error);
    };
    return this.#to.dispatch(options, handler);
  }
}

/**
 * undici fails a body only if `isReadable` holds for it, which on Deno 2.9 it does for no web stream. The reader of a body
 * that was cut or aborted would wait for ever. `failure` is one that undici has dropped already.
 */
function makeFailable(body: ReadableStream | null, failure: Error | undefined): ReadableStream | null {
  if (!body || isReadable(body as never) !== null) return body;
  if (!failure) return Object.assign(body, { [IS_READABLE]: true });
  return new ReadableStream({
    start: (stream) => stream.error(new TypeError('terminated', { cause: failure })),
  });
}

/** undici knows every kind of body except the runtime's `FormData`, which it would send as `[object FormData]`. */
function convertBody(body: RequestInit['body']): unknown {
  if (!(body instanceof FormData)) return body;
  const form = new UndiciFormData();
  for (const [name, value] of body) form.append(name, value);
  return form;
}

/**
 * A `Request` shows its body only as a stream. A short one that is complete already is passed on as bytes, so that it has
 * a `Content-Length` and can follow a redirect.
 */
async function readBody(request: Request): Promise<Uint8Array | AsyncIterable<Uint8Array> | null> {
  if (request.bodyUsed) throw new TypeError('the body of the Request has been read already');
  if (!request.body) return null;
  const reader = request.body.getReader();
  const chunks: Uint8Array[] = [];
  const nextTurn = setImmediate();
  let next = reader.read();
  for (let bytes = 0; bytes <= REPLAY_BYTES_MAX; next = reader.read()) {
    const read = await Promise.race([next, nextTurn]);
    if (!read) break;
    if (read.done) return Buffer.concat(chunks);
    chunks.push(Buffer.from(read.value));
    bytes += read.value.length || 1;
  }
  // The failure is reported when undici reads that far, which it may never do.
  next.catch(() => {});
  return (async function* () {
    try {
      yield* chunks;
      for (let read = await next; !read.done; read = await reader.read()) yield read.value;
    } finally {
      reader.cancel().catch(() => {});
    }
  })();
}

/** `Bun.serve` and `Deno.serve` accept only their own `Response`, which a proxy returns as it got it. */
function toNativeResponse(from: Response, body: ReadableStream | null): Response {
  const { status, statusText, url, redirected, type } = from;
  const headers = new Headers([...from.headers]);
  // A proxy would otherwise announce an encoding and a length that the body no longer has.
  if (body && DECODED.test(headers.get('content-encoding') ?? '')) {
    headers.delete('content-encoding');
    headers.delete('content-length');
  }
  // The constructor refuses a status above 599, which `fetch` passes on.
  const response = new Response(body, { status: Math.min(status, 599), statusText, headers });
  origins.set(response, from);
  return setFields(response, { status, url, redirected, type });
}

/** Sets the fields that the constructor of `Response` cannot, on a response and on its clones. */
function setFields(response: Response, fields: Partial<Response>): Response {
  const clone = () => setFields(Response.prototype.clone.call(response), fields);
  for (const [name, value] of Object.entries({ ...fields, clone }))
    Object.defineProperty(response, name, { value, configurable: true });
  return response;
}
