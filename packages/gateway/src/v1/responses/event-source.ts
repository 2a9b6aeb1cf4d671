/** A browser's `EventSource` reconnects after the end of a stream, but gives up for good at any status other than 200. */
import type { Prng } from '@muster/base';
import { headerMap, type Reply } from '../../http/reply.ts';

/** Tells an EventSource how long to wait before it reconnects. */
export const RETRY_MS = 1000;

const PASSING_FAILURES: ReadonlySet<number> = new Set([429, 503, 504]);

/** Whether `reply` would make an `EventSource` give up, although a later try may succeed. */
export function discouragesEventSource({ method, headers }: Request, path: string, reply: Reply): boolean {
  const isWatch = PASSING_FAILURES.has(reply.status) && method === 'GET' && path === '/v1/watch';
  return isWatch && headers.get('accept') === 'text/event-stream';
}

/** Turns the reply with a problem document into a stream that has only the `end` event. */
export function toEndedStream(problem: Reply, prng: Prng): Reply {
  const pauseMs = Math.max(RETRY_MS, 1000 * Number(problem.headers.get('retry-after') ?? 0));
  // Jitter keeps the pages that an outage has cut off from coming back together.
  const retry = `retry: ${prng.int(pauseMs, 2 * pauseMs)}\n\n`;
  const end = `event: end\ndata: {"problem":${(problem.body as string[]).join('')}}\n\n`;

  const headers = headerMap({
    'content-type': 'text/event-stream',
    'cache-control': 'no-store',
    vary: 'Accept',
  });
  return { status: 200, headers, body: [retry + end] };
}
