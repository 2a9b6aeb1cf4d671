import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

type LookupResult = Parameters<Parameters<LookupFunction>[2]>;

const running = new Map<string, Promise<LookupResult>>();

/**
 * Works like `dns.lookup`, but equal lookups in flight share one. Node runs only two at a time and cannot cancel them, so
 * repeated attempts at one slow name would hold up every other name.
 */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  const key = [host, options.family, options.hints, options.all].join();
  const found =
    running.get(key) ??
    new Promise<LookupResult>((resolve) => dns.lookup(host, options, (...result) => resolve(result))).finally(
      () => running.delete(key),
    );
  running.set(key, found);
  found.then(
    (result) => callback(...result),
    (error) => callback(error, []),
  );
};
