import { WATCH_PROTOCOL } from '@muster/contract';
import { toMusterError } from '../core/errors.ts';
import { RESPONSE_BYTES_MAX } from '../core/limits.ts';
import { randomId } from '../core/random-id.ts';
import {
  type HttpRequest,
  type HttpResponse,
  type HttpStream,
  type Transport,
  TransportError,
} from '../transport/transport.ts';
import { adaptWebSocket } from '../transport/websocket.ts';

/** Creates a transport over `fetch` and `WebSocket`. Browsers do not reveal why a connection failed. */
export function createBrowserTransport(): Transport {
  return { request: send, stream, openSocket, close: async () => {} };
}

function startRequest({ url, method, headers, body, signal }: HttpRequest): Promise<Response> {
  // A browser silently sends a request again if its connection breaks. By this id, a member refuses the copy.
  if (method === 'POST') headers = { ...headers, 'x-attempt-id': `${randomId()}` };
  return fetch(url, { method, headers, body: (body ?? null) as BodyInit | null, signal, cache: 'no-store' });
}

async function stream(what: HttpRequest): Promise<HttpStream> {
  const { status, headers, body } = await startRequest(what);
  const reader = body?.getReader();
  return {
    status,
    header: (name) => headers.get(name) ?? undefined,
    read: async () => (await reader?.read())?.value,
  };
}

async function send(what: HttpRequest): Promise<HttpResponse> {
  try {
    const response = await startRequest(what);
    const body = new Uint8Array(await response.arrayBuffer());
    if (body.length > RESPONSE_BYTES_MAX) throw new Error(`response too large: ${body.length} bytes`);
    return { status: response.status, body, header: (name) => response.headers.get(name) ?? undefined };
  } catch (error) {
    throw new TransportError(toMusterError(error).message, true, error);
  }
}

/** Browsers cannot set headers on a WebSocket, so the token and the namespace travel in frames. */
export const openSocket: Transport['openSocket'] = (url, _headers, handlers) =>
  adaptWebSocket(new WebSocket(url, WATCH_PROTOCOL), handlers);
