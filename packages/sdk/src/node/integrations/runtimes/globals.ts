/** The `fetch` and `WebSocket` of Bun and Deno are not undici's, and ignore dispatchers. This file makes up for that. */

import { WebSocket as UndiciWebSocket } from '@muster/calls/undici-web';
import { parseUrl } from '@muster/contract';
import { reportLookup } from '../../calls/dns-warning.ts';
import { isDispatchInstalled } from '../../calls/global-dispatcher.ts';
import { isByName } from '../../calls/service-names.ts';
import type { NodeServer } from '../../registration/app-server.ts';
import type { Integration } from '../integration.ts';
import { type FetchArguments, fetchWithUndici } from './undici-fetch.ts';

const wrappers = new WeakSet<object>();
/** A server may be registered under several names, which must share what stops it. */
const adapters = new WeakMap<object, NodeServer>();

/** `adapt` returns `false` for a server that is not this runtime's. */
export function createRuntimeIntegration(
  runtime: string,
  adapt: (server: object) => NodeServer | false,
): Integration {
  const prepareRegistration: Integration['prepareRegistration'] = (what) => {
    const { server } = what;
    if (!server || typeof server !== 'object' || 'close' in server) return what;
    const adapter = adapters.get(server) ?? adapt(server);
    if (adapter) adapters.set(server, adapter);
    return adapter ? { ...what, server: adapter } : what;
  };
  if (!(runtime in process.versions)) return { prepareRegistration };
  return {
    prepareRegistration,
    setUp: wrapGlobals,
    wrapFetch: (next) => (input, init) =>
      findNamedHost(input) ? fetchWithUndici(input, init) : next(input, init),
  };
}

/**
 * Makes the globals treat service names as Node's do: they use the given or the installed dispatcher, and a lookup in DNS
 * is reported. Other hosts are left to the runtime. It is idempotent.
 */
function wrapGlobals(): void {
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
  const host = findNamedHost(input);
  if (host === undefined) return false;
  if (isDispatchInstalled() || Object(options).dispatcher) return true;
  reportLookup(host);
  return false;
}

/** Returns the host of a URL or a `Request` if it names a service. */
function findNamedHost(input: unknown): string | undefined {
  const url = input instanceof Request ? input.url : String(input);
  const parsed = /\.muster/i.test(url) ? parseUrl(url) : undefined;
  return parsed && isByName(parsed.origin.replace(/^ws/, 'http')) ? parsed.hostname : undefined;
}
