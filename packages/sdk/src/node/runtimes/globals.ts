/** The `fetch` and `WebSocket` of Bun and Deno are not undici's, and ignore dispatchers. This file makes up for that. */
import { parseUrl } from '@muster/contract';
import { reportLookup } from '../agent/dns-warning.ts';
import { isDispatchInstalled } from '../calls/global-dispatcher.ts';
import { serviceIn } from '../calls/name-dispatcher.ts';
import { WebSocket as UndiciWebSocket } from '../transport/undici.ts';
import { type FetchArguments, fetchWithUndici } from './undici-fetch.ts';

const IGNORES_DISPATCHERS = 'bun' in process.versions || 'deno' in process.versions;
const wrappers = new WeakSet<object>();

/** Works like the global `fetch`, and sends calls by name through `init.dispatcher` on every runtime. */
export function dispatchingFetch(input: FetchArguments[0], init: RequestInit): Promise<Response> {
  return IGNORES_DISPATCHERS && namedHost(input) ? fetchWithUndici(input, init) : fetch(input, init);
}

/**
 * Makes the globals treat service names as Node's do: they use the given or the installed dispatcher, and a lookup in DNS
 * is reported. Other hosts are left to the runtime. It is idempotent.
 */
export function wrapGlobals(): void {
  if (!IGNORES_DISPATCHERS) return;
  // Proxies keep the runtime's additions, such as Bun's `fetch.preconnect`.
  if (!wrappers.has(globalThis.fetch)) {
    globalThis.fetch = new Proxy(globalThis.fetch, {
      apply: (native, self, args: FetchArguments) =>
        isDispatched(args[0], args[1]) ? fetchWithUndici(...args) : Reflect.apply(native, self, args),
    });
  }
  if (!wrappers.has(globalThis.WebSocket)) {
    globalThis.WebSocket = new Proxy(globalThis.WebSocket, {
      construct: (native, args: ConstructorParameters<typeof UndiciWebSocket>, target) =>
        isDispatched(args[0], args[1])
          ? new UndiciWebSocket(...args)
          : Reflect.construct(native, args, target),
    });
  }
  wrappers.add(globalThis.fetch).add(globalThis.WebSocket);
}

function isDispatched(input: unknown, options: unknown): boolean {
  const host = namedHost(input);
  if (host === undefined) return false;
  if (isDispatchInstalled() || Object(options).dispatcher) return true;
  reportLookup(host);
  return false;
}

/** Returns the host of a URL or a `Request` if it names a service. */
function namedHost(input: unknown): string | undefined {
  const url = input instanceof Request ? input.url : String(input);
  const parsed = /\.muster/i.test(url) ? parseUrl(url) : undefined;
  return parsed && serviceIn(parsed.origin.replace(/^ws/, 'http')) !== undefined
    ? parsed.hostname
    : undefined;
}
