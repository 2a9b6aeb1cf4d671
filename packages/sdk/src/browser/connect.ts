import { longTimers } from '@muster/base';
import { type Client, type ConnectOptions, checkConnectOptions, createClient } from '../client.ts';
import { randomId } from '../core/random-id.ts';
import { browserClock } from './browser-clock.ts';
import { createBrowserTransport } from './browser-transport.ts';
import { explainTo, STREAM_LIMIT } from './network-errors.ts';
import { followVisibility } from './visibility.ts';

/**
 * Creates a client for browsers. Its socket pauses while the page is hidden and then resumes where it stopped. The
 * first working endpoint is preferred, so list the page's origin first.
 *
 * @example
 * const muster = connect({ auth: { token: async () => (await fetch('/token')).text() } });
 */
export function connect(options: ConnectOptions = {}): Client {
  checkConnectOptions(options);
  // Applications may choose leases and deadlines that exceed the range of `setTimeout`.
  const timers = longTimers(
    (run, delayMs) => setTimeout(run, delayMs),
    (handle) => clearTimeout(handle),
  );
  // Bun, Deno and the like have no page.
  const page = globalThis.location?.origin;
  return createClient(options, {
    clock: { ...browserClock, ...timers },
    prng: { float: Math.random },
    randomId,
    transport: createBrowserTransport(),
    defaultEndpoints: () => page ?? '',
    explain: explainTo(page),
    streamLimit: STREAM_LIMIT,
    supervise: (connection) => followVisibility(connection, browserClock),
  }).client;
}
