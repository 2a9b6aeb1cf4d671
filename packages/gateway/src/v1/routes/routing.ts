/** Traffic rules, rollouts and lanes. */
import { keyEtag } from '../params/etags.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import type { Handlers, OperationId, V1Request } from '../routing/router.ts';
import { readPrecondition } from './registry-precondition.ts';
import { encode } from './reports.ts';

const parseServiceId = (request: Pick<V1Request<OperationId>, 'ns' | 'path'>) => ({
  ns: request.ns,
  service: request.path('name'),
});

export const ROUTING_HANDLERS = {
  async getRules(context, request) {
    const { header, document, modRevision } = await context.registry.rules.read(
      parseServiceId(request),
      request.call,
    );
    const { routes, affinity, canary } = document;
    const headers = storeHeaders(context, header);
    if (modRevision !== undefined) headers.set('etag', keyEtag(context.getEpoch(header), modRevision));
    return json({ routes, affinity, canary }, 200, headers);
  },
  putRules: async (context, request) => {
    const service = parseServiceId(request);
    const precondition = readPrecondition(context, request);
    const rules = await request.json();
    const write = { precondition, reason: request.query.reason || undefined };
    return encode(context, await context.registry.rules.put(service, rules, request.call, write));
  },
  getRollout: async (context, request) =>
    encode(context, await context.registry.rollouts.get(parseServiceId(request), request.call)),
  startRollout: async (context, request) => {
    const service = parseServiceId(request);
    const precondition = readPrecondition(context, request);
    const start = await request.json();
    const started = await context.registry.rollouts.start(service, start, request.call, precondition);
    return encode(context, started, 201);
  },
  patchRollout: async (context, request) => {
    const service = parseServiceId(request);
    const precondition = readPrecondition(context, request);
    const patch = await request.json();
    return encode(context, await context.registry.rollouts.patch(service, patch, request.call, precondition));
  },
  listLanes: async (context, { ns, query, call }) =>
    encode(context, await context.registry.listLanes(ns, query.traffic === true, call)),
  putLanes: async (context, request) =>
    encode(
      context,
      await context.registry.rules.putLanes(request.ns, (await request.json()).allowed, request.call),
    ),
} satisfies Partial<Handlers>;
