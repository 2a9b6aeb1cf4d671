/** Gets a call by name through the global `fetch` of Next.js, which rebuilds, deduplicates and caches requests. */
import { createHash } from 'node:crypto';
import { isByName } from '../../calls/service-names.ts';
import { isNextFetch } from '../../process/private-names.ts';
import type { Integration } from '../integration.ts';
import { addNextServer } from './next-server.ts';

type Input = string | URL | Request;

/** The options that a `Request` holds, and the one that Next.js adds. */
const FIELDS = [
  'method',
  'headers',
  'body',
  'signal',
  'cache',
  'credentials',
  'integrity',
  'keepalive',
  'mode',
  'redirect',
  'referrer',
  'referrerPolicy',
  'next',
] as const;

export const next: Integration = {
  wrapFetch: (send, scope) => (input, init) =>
    isNextFetch()
      ? send(...flattenRequest(input, init, { ...scope, affinity: init.affinity }))
      : send(input, init),
  prepareRegistration: addNextServer,
  advise: () =>
    process.env.NEXT_PHASE === 'phase-production-build'
      ? ". This call ran during `next build`: to make it for each request instead, await connection() of 'next/server' first"
      : '',
};

/**
 * Returns the same request as a URL and plain options, because Next.js drops the `dispatcher` of any other form.
 *
 * `routing` holds whatever chooses the instances besides the URL, such as the affinity key. Next.js would share one
 * response among calls that differ only in that, so its hash becomes the URL's fragment, which is never sent.
 */
export function flattenRequest(input: Input, init: RequestInit, routing: object): [URL, RequestInit] {
  const request = input instanceof Request ? input : undefined;
  const url = new URL(request?.url ?? (input as string | URL));
  const options: Record<string, unknown> = { duplex: 'half', ...init };
  for (const field of [...FIELDS, 'dispatcher']) {
    const value = Reflect.get(init, field) ?? (request && Reflect.get(request, field));
    if (value !== undefined) options[field] = value;
  }
  const text = JSON.stringify(routing);
  if (text !== '{}' && isByName(url.origin))
    url.hash = createHash('sha256').update(text).digest('base64url').slice(0, 22);
  return [url, options];
}
