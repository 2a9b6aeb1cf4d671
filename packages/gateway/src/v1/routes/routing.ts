/** Traffic rules, rollouts and lanes. */
import type { Handlers, OperationId, V1Request } from '../routing/router.ts';
import { encode } from './reports.ts';

const parseServiceId = (request: Pick<V1Request<OperationId>, 'ns' | 'path'>) => ({
  ns: request.ns,
  service: request.path('name'),
});

export const ROUTING_HANDLERS = {
  async getRules(context, request) {
    const { header, document } = await context.registry.rules.read(parseServiceId(request), request.call);
    const { routes, affinity, canary } = document;
    return encode(context, { header, result: { routes, affinity, canary } });
  },
  putRules: async (context, request) =>
    encode(
      context,
      await context.registry.rules.put(parseServiceId(request), await request.json(), request.call),
    ),
  getRollout: async (context, request) =>
    encode(context, await context.registry.rollouts.get(parseServiceId(request), request.call)),
  startRollout: async (context, request) => {
    const service = parseServiceId(request);
    const start = await request.json();
    return encode(context, await context.registry.rollouts.start(service, start, request.call), 201);
  },
  patchRollout: async (context, request) => {
    const service = parseServiceId(request);
    const patch = await request.json();
    return encode(context, await context.registry.rollouts.patch(service, patch, request.call));
  },
  listLanes: async (context, { ns, query, call }) =>
    encode(context, await context.registry.listLanes(ns, query.traffic === true, call)),
  putLanes: async (context, request) =>
    encode(
      context,
      await context.registry.rules.putLanes(request.ns, (await request.json()).allowed, request.call),
    ),
} satisfies Partial<Handlers>;
