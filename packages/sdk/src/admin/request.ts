/** Encodes an `ApiRequest`, and sends it. */
import { type Clock, onAbort, utf8Text } from '@muster/base';
import type { ConfigRollout } from '@muster/contract';
import type { Client } from '../client.ts';
import { durationMs } from '../core/duration.ts';
import { MusterError } from '../core/errors.ts';
import { checkOptions, omitUndefined } from '../core/options.ts';
import { CALL_OPTIONS, type CallOptions, isJsonResponse, parseJsonBody } from '../transport/rest-client.ts';
import type { HttpResponse } from '../transport/transport.ts';
import { SOCKET_CONTEXTS } from '../watch/socket-context.ts';
import type { ApiRequest, ApiResponse, Query } from './api-request.ts';
import { awaitChange, findGoal, requireSuccess, toPoll } from './config-change.ts';
import { explainUnknownPath } from './unknown-path.ts';

/** Returns `?a=1&b=2`, or nothing if no value is defined. */
export function encodeQuery(query: Query = {}): string {
  const text = Object.entries(query)
    .flatMap(([name, values = []]) => [values].flat().map((value) => `${name}=${encodeURIComponent(value)}`))
    .join('&');
  return text && `?${text}`;
}

/** Returns the request as it goes over the wire, without the client's own headers and credentials. */
export function encodeRequest({ method = 'GET', path, query, headers, body }: ApiRequest) {
  const encoded = body === undefined ? undefined : encodeBody(body);
  return {
    method,
    path: path + encodeQuery(query),
    headers: { ...(encoded && { 'content-type': encoded.type }), ...headers },
    ...(encoded && { body: encoded.body }),
  };
}

function encodeBody(body: object | string): { type: string; body: string | Uint8Array } {
  if (typeof body === 'string') return { type: 'text/plain; charset=utf-8', body };
  if (body instanceof Uint8Array) return { type: 'application/octet-stream', body };
  return { type: 'application/json', body: JSON.stringify(body) };
}

/**
 * Resolves with a successful response or a 304, and otherwise rejects with a `MusterError`. A `GET` is retried at other
 * members, and any other request only if it had no effect. With `retry: false` the first failure ends the call.
 *
 * @example
 * const { body } = await send(muster, overrideInstance({ service: 'orders', id: 'a' }, { status: 'draining' }));
 */
export async function send<T>(
  client: Pick<Client, 'kv'>,
  request: ApiRequest<T>,
  options: CallOptions & {
    /** Whether a failed request may be tried again. Default: true. */
    readonly retry?: boolean;
  } = {},
): Promise<ApiResponse<T>> {
  checkOptions('send', options, { retry: 1, ...CALL_OPTIONS });
  const { restClient, clock } = SOCKET_CONTEXTS.get(client) ?? {};
  if (!restClient || !clock) throw new MusterError('BAD_REQUEST', 'expected a client from connect()');
  const startMs = clock.nowMs();
  const encoded = encodeRequest(request);
  // The SDK's own calls never use PUT, but here the caller has chosen the method.
  const method = encoded.method as Exclude<typeof encoded.method, 'PUT'>;
  const repeat = method === 'GET' ? 'safe' : 'once';
  const isSingleAttempt = options.retry === false;
  const { isLongPoll, timeout } = request;
  const spec = {
    ...encoded,
    method,
    repeat,
    isSingleAttempt,
    isLongPoll,
    lacksRevision: true,
  } as const;
  const response = await restClient
    .call(spec, { ...(timeout && { timeout }), ...omitUndefined(options) })
    .catch(explainUnknownPath);
  const first = { status: response.status, header: response.header, body: readBody(request, response) as T };
  if (!request.outcome) return first;

  const rollout = first.body as ConfigRollout;
  const leftMs = toTimeoutMs(options.timeout) - (clock.nowMs() - startMs);
  const follow = (signal: AbortSignal) =>
    awaitChange(rollout, { poll: toPoll((...args) => send(client, ...args), signal), clock, signal });
  const last = request.outcome === 'follow' ? await limit(clock, leftMs, options.signal, follow) : rollout;
  requireSuccess(last, findGoal(rollout));
  return { ...first, status: 200, body: last as T };
}

function toTimeoutMs(timeout: CallOptions['timeout'] = Number.POSITIVE_INFINITY): number {
  return typeof timeout === 'number' ? timeout : durationMs(timeout, 'timeout');
}

/** Runs work with a signal that fires with the caller's, or after `ms`. In the second case it rejects with `DEADLINE`. */
async function limit<T>(
  clock: Clock,
  ms: number,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const stopListening = onAbort(signal, () => ended.abort(signal?.reason));
  const timer = Number.isFinite(ms) ? clock.schedule(Math.max(0, ms), () => ended.abort()) : undefined;
  try {
    return await work(ended.signal);
  } catch (error) {
    if (!ended.signal.aborted || signal?.aborted) throw error;
    throw new MusterError('DEADLINE', 'the timeout has passed, and the servers go on with the change', {
      ambiguous: true,
    });
  } finally {
    stopListening();
    if (timer !== undefined) clock.cancel(timer);
  }
}

function readBody({ isText, isBytes }: ApiRequest, response: HttpResponse): unknown {
  if (isBytes) return response.body;
  if (isText && response.status !== 304) return utf8Text(response.body);
  const isJson = response.body.length > 0 && isJsonResponse(response);
  return isJson ? parseJsonBody(response) : utf8Text(response.body) || undefined;
}
