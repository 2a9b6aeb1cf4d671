/** Sends one HTTP request. It knows nothing of logins. */
import { MusterError } from '@muster/sdk/browser';
import { signal } from '@preact/signals';

/** The server that served this page, including any path prefix of a proxy. */
export const baseUrl: string = new URL('..', document.baseURI).href.replace(/\/$/, '');

/** The server that requests go to. It changes when the page moves to another member. */
export const endpoint = signal(baseUrl);

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

/** A request as data, so that it can be both sent and shown as a curl command. */
export type ApiRequest = {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  /** It is already encoded, such as `/v1/services`. */
  readonly path: string;
  readonly query?: Query;
  readonly headers?: Readonly<Record<string, string>>;
  /** A string is sent as it is, and anything else as JSON. */
  readonly body?: string | object;
  /** Default: 10 s. */
  readonly timeoutMs?: number;
};

/** Returns `?a=1&b=2`, or nothing if no value is defined. */
export function queryString(query: Query = {}): string {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined);
  const text = pairs.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join('&');
  return text && `?${text}`;
}

/** Returns the request as it goes over the wire, without credentials. */
export function encode({ method = 'GET', path, query, headers, body }: ApiRequest) {
  const isJson = typeof body === 'object';
  return {
    method,
    url: `${endpoint.peek()}${path}${queryString(query)}`,
    headers: { ...(isJson && { 'content-type': 'application/json' }), ...headers },
    body: isJson ? JSON.stringify(body) : body,
  };
}

/** Resolves with a successful response or a 304, and otherwise rejects with a `MusterError`. */
export async function send(request: ApiRequest, token?: string, signal?: AbortSignal): Promise<Response> {
  const { method, url, headers, body = null } = encode(request);
  const timeout = AbortSignal.timeout(request.timeoutMs ?? 10_000);
  // etcd's JSON API takes the token alone.
  const scheme = request.path.startsWith('/v3/') ? '' : 'Bearer ';
  const response = await fetch(url, {
    method,
    body,
    headers: { ...headers, ...(token !== undefined && { authorization: scheme + token }) },
    signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    cache: 'no-store',
  }).catch((cause) => {
    const doubt = method === 'GET' ? '' : ' The request may have been applied all the same.';
    throw new MusterError('CONNECTION_LOST', `${new URL(url).host} did not answer.${doubt}`, { cause });
  });
  if (response.ok || response.status === 304) return response;
  const { status } = response;
  const problem = await response.json().catch(() => undefined);
  const message = problem?.detail ?? problem?.title ?? problem?.message ?? `The server answered ${status}.`;
  const code = typeof problem?.code === 'string' ? problem.code : 'BAD_RESPONSE';
  throw new MusterError(code, message, { status, problem });
}
