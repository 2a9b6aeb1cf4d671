/** The registry's reports: who calls a service, who calls whom, and what has changed. */
import { onAbort } from '@muster/base';
import type { ResponseHeader } from '@muster/kv';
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
  listHistory: async (context, request) =>
    encode(context, await context.registry.listHistory(parseHistoryQuery(request), request.call)),
  diffHistory: async (context, request) =>
    encode(context, await context.registry.diffHistory(parseHistoryQuery(request), request.call)),
} satisfies Partial<Handlers>;

/** A wait ends early when its client leaves or the server stops. */
async function listObservers(context: V1Context, request: V1Request<'listObservers'>): Promise<Reply> {
  const { waitMs = 0 } = parseWait(request);
  const over = new AbortController();
  const wait = { ms: Math.min(waitMs, context.limits.longPollSeconds * 1000), signal: over.signal };
  const query = {
    ns: request.ns,
    service: request.path('name'),
    revision: request.query.revision,
    wait,
  };
  const forget = [context.onRelease(() => over.abort()), onAbort(request.signal(), () => over.abort())];
  try {
    return encode(context, await context.registry.listObservers(query, request.call));
  } finally {
    for (const one of forget) one();
  }
}

function parseHistoryQuery(request: V1Request<'listHistory'> | V1Request<'diffHistory'>) {
  const { service = '*', at } = request.query;
  return { ns: request.ns, service, at, signal: request.signal() };
}

function encode(context: V1Context, { header, result }: { header: ResponseHeader; result: unknown }): Reply {
  return json(result, 200, storeHeaders(context, header));
}
