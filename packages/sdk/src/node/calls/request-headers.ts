import type { TraceHeaders } from '../tracing/context.ts';
import { type Dispatcher, errors } from '../transport/undici.ts';
import { SERVICE_HEADER } from './misdirected.ts';

type Given = Dispatcher.DispatchOptions['headers'];

/**
 * Copies a request's headers into a list of alternating names and values, which every attempt can read. `Host` is left
 * out, because undici would expect that name in the instance's certificate. The list ends with the header for the service,
 * whose value is still empty. It replaces any that a proxy has copied from its own request, and so do the headers of `trace`.
 */
export function headerList(given: Given, trace?: TraceHeaders): string[] {
  if (!given && !trace) return [SERVICE_HEADER, ''];
  const headers: NonNullable<Given> = given ?? [];
  const list: unknown[] = trace ? Object.entries(trace).flat() : [];
  const add = (name: unknown, value: unknown) => {
    const lower = String(name).toLowerCase();
    if (lower !== 'host' && lower !== SERVICE_HEADER && !(trace && Object.hasOwn(trace, lower)))
      list.push(name, value);
  };
  if (Array.isArray(headers) && !Array.isArray(headers[0])) {
    if (headers.length % 2 !== 0) throw malformed();
    for (let i = 0; i < headers.length; i += 2) add(headers[i], headers[i + 1]);
  } else {
    const pairs = Symbol.iterator in headers ? headers : Object.entries(headers);
    for (const pair of pairs as Iterable<unknown>) {
      if (!Array.isArray(pair) || pair.length !== 2) throw malformed();
      add(pair[0], pair[1]);
    }
  }
  list.push(SERVICE_HEADER, '');
  return list as string[];
}

const malformed = () => new errors.InvalidArgumentError('expected a name and a value for each header');

/** An idempotency key lets the server recognize a duplicate, which makes a retry safe. */
export function hasIdempotencyKey(list: readonly string[]): boolean {
  return list.some(
    (name, i) =>
      i % 2 === 0 && /^(x-)?idempotency-key$/i.test(name) && String(list[i + 1] ?? '').trim() !== '',
  );
}
