/** The registry's reports: who calls a service, who calls whom, what the calls meet, and what has changed. */
import { onAbort } from '@muster/base';
import { parseDurationMs } from '@muster/contract';
import type { ResponseHeader } from '@muster/kv';
import { badRequest } from '../../http/problem-details.ts';
import type { Reply } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { Handlers, V1Request } from '../routing/router.ts';
import { parseWait } from './wait-params.ts';

export const REPORT_HANDLERS = {
  listObservers,
  listCalls: async (context, request) => {
    const query = { ns: request.ns, services: request.query.service };
    return encode(context, await context.registry.listCalls(query, request.call));
  },
  getTraffic: async (context, request) => {
    const query = { ...parseTrafficQuery(request), service: request.path('name') };
    return encode(context, await context.registry.readTraffic(query, request.call));
  },
  listTraffic: async (context, request) =>
    encode(context, await context.registry.readTraffic(parseTrafficQuery(request), request.call)),
  listEvents,
  getSyncStatus: async (context, { ns, call }) =>
    encode(context, await context.registry.getSyncStatus(ns, call)),
} satisfies Partial<Handlers>;

async function listObservers(context: V1Context, request: V1Request<'listObservers'>): Promise<Reply> {
  const { revision, local: isLocal = false } = request.query;
  const query = { ns: request.ns, service: request.path('name'), revision, isLocal };
  return respondAfterWait(context, request, parseWait(request).waitMs, (wait) =>
    context.registry.listObservers({ ...query, wait }, request.call),
  );
}

async function listEvents(context: V1Context, request: V1Request<'listEvents'>): Promise<Reply> {
  const { since, wait, ...others } = request.query;
  if (others.after === undefined && wait !== undefined)
    throw badRequest('query: wait requires after: pass the cursor of an earlier response');
  if (others.after !== undefined && others.before !== undefined)
    throw badRequest('query: before and after exclude each other');
  const sinceMs = since === undefined ? undefined : parseSince(since, context.clock.wallMs());
  const release = wait === undefined ? undefined : context.takeStream(request.call);
  return respondAfterWait(context, request, parseDurationMs(wait ?? ''), (wait) =>
    context.registry.listEvents({ ...others, ns: request.ns, sinceMs, wait }, request.call),
  ).finally(release);
}

function parseSince(text: string, nowMs: number): number {
  const agoMs = parseDurationMs(text.replace(/^(\d{1,5})d$/, (_, days) => `${days * 24}h`));
  // Without a zone, a time would be the server's local one.
  const isTime = /^\d{4}-\d\d-\d\d(T[\d:.]+(Z|[+-]\d\d:\d\d))?$/.test(text);
  const sinceMs = agoMs === undefined ? (isTime ? Date.parse(text) : Number.NaN) : nowMs - agoMs;
  if (!Number.isNaN(sinceMs)) return sinceMs;
  throw badRequest(
    'query /since: a period such as 1h or 7d, or a time such as 2026-12-31T20:00:00Z, expected',
  );
}

/** A wait ends early when its client leaves or the server stops. */
async function respondAfterWait(
  context: V1Context,
  request: Pick<V1Request<'listEvents'>, 'signal'>,
  waitMs: number | undefined,
  read: (wait: { ms: number; signal: AbortSignal }) => Promise<Parameters<typeof encode>[1]>,
): Promise<Reply> {
  const over = new AbortController();
  const ms = Math.min(waitMs ?? 0, context.limits.longPollSeconds * 1000);
  const forget = [context.onRelease(() => over.abort()), onAbort(request.signal(), () => over.abort())];
  try {
    return encode(context, await read({ ms, signal: over.signal }));
  } finally {
    for (const stopListening of forget) stopListening();
  }
}

function parseTrafficQuery({ ns, query }: V1Request<'getTraffic'> | V1Request<'listTraffic'>) {
  const { by = 'version', window = '', points } = query;
  return { ns, service: '*', by, windowMs: parseDurationMs(window), points };
}

export function encode(
  context: V1Context,
  { header, result }: { header: ResponseHeader; result: unknown },
  status = 200,
): Reply {
  return json(result, status, storeHeaders(context, header));
}
