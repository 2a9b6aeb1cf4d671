/** `/v1/services`: discovery and registration. */

import { setMember } from '@muster/base';
import {
  type Heartbeat,
  type InstanceFilter,
  type InstanceList,
  type InstancesAtUrls,
  idToHex,
  leaseIdFromHex,
  type NamespaceList,
  type OverrideList,
  type RegistrationResult,
  type ServiceList,
  socketAddress,
  toLaneNamespace,
} from '@muster/contract';
import type { ResponseHeader } from '@muster/kv';
import type { InstanceQuery, Registered } from '@muster/registry';
import { checkValues, INSTANCE_FIELDS, INSTANCE_FILTERS, type InstanceId } from '@muster/services';
import { badRequest } from '../../http/problem-details.ts';
import { emptyReply, headerMap, type Reply, type ReplyHeaders } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { requireAllowedParams } from '../params/allowed-params.ts';
import { formatCursor } from '../params/cursors.ts';
import { keyEtag, matchesNone, parseEtags } from '../params/etags.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import { type ReadResult, respondConditionally } from '../responses/long-poll.ts';
import { listingJson, SHORT_BYTES, streamedJson } from '../responses/streamed-json.ts';
import type { Handlers, OperationId, V1Request } from '../routing/router.ts';
import { readPrecondition } from './registry-precondition.ts';
import { parseLongPoll } from './wait-params.ts';

export const SERVICE_HANDLERS = {
  async listNamespaces({ registry }, { serializable, call }) {
    const { names, more } = await registry.listNamespaces({ limit: NAMESPACES_MAX, serializable }, call);
    return json({ namespaces: names.toSorted(), more } satisfies NamespaceList, 200, headerMap({}));
  },

  listServices(context, request) {
    const { ns, serializable } = request;
    const query = { ns, service: `${request.query.prefix ?? ''}*`, serializable };
    return respondWithListing(context, request, query, 'services');
  },

  listInstances(context, request) {
    return respondWithListing(
      context,
      request,
      parseInstanceQuery(request, request.query.limit),
      'instances',
    );
  },

  async getInstance(context, request) {
    const name = parseInstanceId(request);
    const { header, instance } = await context.registry.getInstance(name, request.call, request.serializable);
    const headers = instanceHeaders(context, header, instance.modRevision);
    const none = parseEtags(request.header('if-none-match'), 'If-None-Match');
    if (none && !matchesNone(none, headers.get('etag') as string)) return emptyReply(304, headers);
    return json(instance, 200, headers);
  },

  putInstance,
  putInstanceByPost: putInstance,

  async heartbeatInstance(context, request) {
    const name = parseInstanceId(request);
    const beat = ((await request.json()) as Heartbeat | undefined) ?? {};
    return encodeRegistration(context, name, await context.registry.heartbeat(name, beat, request.call));
  },

  async patchInstance(context, request) {
    const name = parseInstanceId(request);
    const precondition = readPrecondition(context, request);
    const patch = await request.json();
    const { header, instance } = await context.registry.patchOverride(
      name,
      patch,
      request.call,
      precondition,
    );
    return json(instance, 200, instanceHeaders(context, header, instance.modRevision));
  },

  async deleteInstance(context, request) {
    const { leaseId } = request.query;
    const lease = leaseId === undefined ? undefined : leaseIdFromHex(leaseId);
    const precondition = readPrecondition(context, request);
    const name = parseInstanceId(request);
    const header = request.query.force
      ? await context.registry.forceDeregister(name, lease, request.call, precondition)
      : await context.registry.deregister(name, lease, request.call, precondition);
    return emptyReply(204, storeHeaders(context, header));
  },

  async findInstances(context, request) {
    const { ns, serializable, call } = request;
    const { service, url: urls, q, limit } = request.query;
    if ([service, urls, q].filter((given) => given !== undefined).length !== 1)
      throw badRequest('query: either service, url or q expected');
    if (service !== undefined) {
      const query = { ns, service, serializable, filter: parseFilter(request.query), limit };
      return respondWithListing(context, request, query, 'instances');
    }

    requireAllowedParams(request.query, 'url or q', ['url', 'q', 'ns', 'consistency']);
    const addresses = (urls ?? []).map((url) => {
      const address = socketAddress(url);
      if (address === undefined) throw badRequest('query /url: a URL such as http://10.0.0.7:8080 expected');
      return address;
    });
    const { header, listing } = await (q === undefined
      ? context.registry.findInstances({ ns, serializable }, addresses, call)
      : context.registry.searchInstances({ ns, serializable }, q, call));
    const body: InstancesAtUrls = { revision: getRevision(header), instances: [] };
    return listingJson(context, request.hono, body, listing, storeHeaders(context, header));
  },

  async listOverrides(context, request) {
    const query = {
      ns: request.ns,
      service: request.query.service ?? '*',
      serializable: request.serializable,
    };
    const { header, listing } = await context.registry.listOverrides(query, request.call);
    const body: OverrideList = { revision: getRevision(header), overrides: [] };
    return listingJson(context, request.hono, body, listing, storeHeaders(context, header));
  },

  async deleteOverride(context, request) {
    const { registry } = context;
    const name = parseInstanceId(request);
    const header = await (request.query.field === 'status'
      ? registry.undrain(name, request.call)
      : registry.clearOverride(name, request.call));
    return emptyReply(204, storeHeaders(context, header));
  },

  async pickInstance(context, request) {
    const { header, picked } = await context.registry.pick(parseInstanceQuery(request), request.call);
    const headers = storeHeaders(context, header).set('cache-control', 'no-store');
    if (picked.bytes <= SHORT_BYTES) return json(picked.value, 200, headers);
    return streamedJson(context, request.hono, picked.value, picked.bytes, headers);
  },
} satisfies Partial<Handlers>;

const NAMESPACES_MAX = 256;

type AnyRequest = Omit<V1Request<OperationId>, 'query' | 'json' | 'convertedJson'>;

const readLane = (request: AnyRequest) => (request as V1Request<'getInstance'>).query.lane;

function parseInstanceId(request: AnyRequest, lane = readLane(request)): InstanceId {
  return { ns: toLaneNamespace(request.ns, lane), service: request.path('name'), id: request.path('id') };
}

/** The items of `meta` and the parameters `meta.<name>` become `metadata`. */
export function parseFilter(query: Readonly<Record<string, unknown>>): InstanceFilter {
  const filter: { [name: string]: unknown; metadata?: Record<string, unknown> } = {};
  const requireMetadata = (name: string, value: unknown): void => {
    filter.metadata ??= {};
    if (Object.hasOwn(filter.metadata, name))
      throw badRequest(`query /meta: one value for ${name} expected, because all filters must match`);
    setMember(filter.metadata, name, value);
  };
  for (const item of (query.meta ?? []) as readonly string[]) {
    const equals = item.indexOf('=');
    // A name without a value is refused below.
    if (equals > 0) requireMetadata(item.slice(0, equals), item.slice(equals + 1));
    else requireMetadata(item, true);
  }
  for (const [name, value] of Object.entries(query)) {
    if (name.startsWith('meta.')) requireMetadata(name.slice('meta.'.length), value);
    else if (Object.hasOwn(INSTANCE_FILTERS, name)) filter[name] = value;
  }
  checkValues(INSTANCE_FILTERS, filter, 'query');
  return filter as InstanceFilter;
}

function parseInstanceQuery(request: V1Request<'listInstances'> | V1Request<'pickInstance'>, limit?: number) {
  const ns = toLaneNamespace(request.ns, readLane(request));
  const { serializable } = request;
  return { ns, service: request.path('name'), serializable, filter: parseFilter(request.query), limit };
}

/** Lists the services that the query selects, or their instances. */
function respondWithListing(
  context: V1Context,
  request: V1Request<'listServices'> | V1Request<'listInstances'> | V1Request<'findInstances'>,
  query: InstanceQuery,
  items: 'services' | 'instances',
): Promise<Reply> {
  const { registry } = context;
  const { ns, service } = query;
  const read = async (): Promise<ReadResult> => {
    const { header, listing, digest } = await (items === 'services'
      ? registry.listServices(query, request.call)
      : registry.listInstances(query, request.call));
    const epoch = context.getEpoch(header);
    const etag = `W/"${digest}-${epoch}"`;
    const respond = () => {
      const revision = getRevision(header);
      const cursor = formatCursor(epoch, revision);
      const body: ServiceList | InstanceList =
        items === 'services'
          ? { revision, cursor, services: [] }
          : { service, revision, cursor, instances: [] };
      const headers = storeHeaders(context, header).set('etag', etag);
      return listingJson(context, request.hono, body, listing, headers);
    };
    return { header, etag, respond };
  };
  const getSpan = () => registry.select({ ns, name: service }).span;
  // The list of services has no addresses to call.
  const onWait =
    items === 'services'
      ? undefined
      : () => registry.observers.addLongPoll({ ns, name: service, token: request.call.token });
  return respondConditionally(context, { getSpan, read, onWait, ...parseLongPoll(request) });
}

function instanceHeaders(context: V1Context, header: ResponseHeader, modRevision: number): ReplyHeaders {
  return storeHeaders(context, header).set('etag', keyEtag(context.getEpoch(header), modRevision));
}

async function putInstance(
  context: V1Context,
  request: V1Request<'putInstance'> | V1Request<'putInstanceByPost'>,
): Promise<Reply> {
  const { registry } = context;
  const put = await request.json();
  // The registry checks the fields, but the lane is needed before that.
  checkValues(INSTANCE_FIELDS, { lane: put?.lane });
  const lane = put?.lane ?? readLane(request);
  if (lane !== (readLane(request) ?? lane))
    throw badRequest('query /lane: the same lane as in the body expected');
  if (lane !== undefined) await registry.rules.requireLanes(request.ns, request.call);
  const name = parseInstanceId(request, lane);
  const registered = await registry.register(name, put, request.call, readPrecondition(context, request));
  return encodeRegistration(context, name, registered, await registry.findWarning(put, request.call));
}

function encodeRegistration(
  context: V1Context,
  name: InstanceId,
  registered: Registered,
  warning?: string,
): Reply {
  const { header, lease, ttlSeconds, modRevision, created } = registered;
  const body: RegistrationResult = {
    service: name.service,
    id: name.id,
    ...(lease !== 0n && { leaseId: idToHex(lease) }),
    revision: getRevision(header),
    modRevision,
    ...(lease !== 0n && { ttl: ttlSeconds, heartbeatEvery: Math.round((ttlSeconds / 3) * 1000) / 1000 }),
    ...(warning !== undefined && { warning }),
  };
  const headers = instanceHeaders(context, header, modRevision).set('cache-control', 'no-store');
  return json(body, created ? 201 : 200, headers);
}
