/** `/v1/services`: discovery and registration. */
import { setMember } from '@muster/base';
import {
  checkValues,
  DEFAULT_NAMESPACE,
  type Heartbeat,
  INSTANCE_FILTERS,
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
} from '@muster/contract';
import type { ResponseHeader } from '@muster/kv';
import type {
  CatalogQuery,
  InstanceId,
  InstanceQuery,
  Listing,
  Precondition,
  Registered,
} from '@muster/registry';
import { badRequest } from '../../http/problem-details.ts';
import { emptyReply, headerMap, type Reply } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { formatCursor } from '../params/cursors.ts';
import { keyEtag, matchesNone, parseEtags } from '../params/etags.ts';
import { json, preconditionFailed, storeHeaders } from '../responses/json-response.ts';
import { type ReadResult, respondConditionally } from '../responses/long-poll.ts';
import { listingJson, SHORT_BYTES, streamedJson } from '../responses/streamed-json.ts';
import { preconditionsHold, readPreconditions } from '../routing/preconditions.ts';
import type { V1Request } from '../routing/router.ts';
import { parseLongPoll } from './wait-params.ts';

export const SERVICE_HANDLERS = {
  listNamespaces,
  listServices,
  listInstances,
  getInstance,
  putInstance,
  putInstanceByPost: putInstance,
  heartbeatInstance,
  patchInstance,
  deleteInstance,
  findInstances,
  listOverrides,
  deleteOverride,
  pickInstance,
};

const NAMESPACES_MAX = 256;

type Namespaced = { readonly query: { readonly ns?: string }; header(name: string): string | undefined };

export function readNamespace(request: Namespaced): string {
  return request.query.ns ?? request.header('x-namespace') ?? DEFAULT_NAMESPACE;
}

function instanceId(request: Namespaced & { path(name: string): string }): InstanceId {
  return { ns: readNamespace(request), service: request.path('name'), id: request.path('id') };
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

function parseQuery(
  request: Namespaced & { readonly query: { readonly consistency?: string } },
  service: string,
) {
  return { ns: readNamespace(request), service, serializable: request.query.consistency === 'serializable' };
}

function parseInstanceQuery(
  request: V1Request<'listInstances'> | V1Request<'pickInstance'>,
  limit?: number,
): InstanceQuery {
  const { ns, service, serializable } = parseQuery(request, request.path('name'));
  return { ns, service, serializable, filter: parseFilter(request.query), limit };
}

/** Lists the instances of a service, or the services if `service` is `*`. */
function respondWithListing(
  context: V1Context,
  request: V1Request<'listServices'> | V1Request<'listInstances'>,
  { ns, service }: CatalogQuery,
  list: () => Promise<{ readonly header: ResponseHeader; readonly listing: Listing<unknown> }>,
): Promise<Reply> {
  const read = async (): Promise<ReadResult> => {
    const { header, listing } = await list();
    const epoch = context.getEpoch(header);
    const etag = `W/"${listing.digest}-${epoch}"`;
    const respond = () => {
      const revision = getRevision(header);
      const cursor = formatCursor(epoch, revision);
      const body: ServiceList | InstanceList =
        service === '*' ? { revision, cursor, services: [] } : { service, revision, cursor, instances: [] };
      return listingJson(
        context,
        request.hono,
        body,
        listing,
        storeHeaders(context, header).set('etag', etag),
      );
    };
    return { header, etag, respond };
  };
  const getSpan = () => context.registry.select({ ns, name: service }).span;
  return respondConditionally(context, { getSpan, read, ...parseLongPoll(request) });
}

async function listNamespaces({ registry }: V1Context, request: V1Request<'listNamespaces'>): Promise<Reply> {
  const serializable = request.query.consistency === 'serializable';
  const { names, more } = await registry.listNamespaces(
    { limit: NAMESPACES_MAX, serializable },
    request.call,
  );
  return json({ namespaces: names.toSorted(), more } satisfies NamespaceList, 200, headerMap({}));
}

function listServices(context: V1Context, request: V1Request<'listServices'>): Promise<Reply> {
  const query = parseQuery(request, '*');
  return respondWithListing(context, request, query, () =>
    context.registry.listServices(query, request.call),
  );
}

function listInstances(context: V1Context, request: V1Request<'listInstances'>): Promise<Reply> {
  const query = parseInstanceQuery(request, request.query.limit);
  return respondWithListing(context, request, query, () =>
    context.registry.listInstances(query, request.call),
  );
}

async function getInstance(context: V1Context, request: V1Request<'getInstance'>): Promise<Reply> {
  const serializable = request.query.consistency === 'serializable';
  const { header, instance } = await context.registry.getInstance(
    instanceId(request),
    request.call,
    serializable,
  );
  const headers = storeHeaders(context, header);
  const etag = keyEtag(context.getEpoch(header), instance.modRevision);
  headers.set('etag', etag);
  const none = parseEtags(request.header('if-none-match'), 'If-None-Match');
  if (none && !matchesNone(none, etag)) return emptyReply(304, headers);
  return json(instance, 200, headers);
}

function readPrecondition(context: V1Context, request: Namespaced): Precondition | undefined {
  const conditions = readPreconditions(request);
  if (conditions === undefined) return undefined;
  return ({ kv, header }) => {
    if (!preconditionsHold(conditions, context.getEpoch(header), kv?.modRevision))
      throw preconditionFailed(context, kv, header);
  };
}

async function putInstance(
  context: V1Context,
  request: V1Request<'putInstance'> | V1Request<'putInstanceByPost'>,
): Promise<Reply> {
  const name = instanceId(request);
  const put = await request.json();
  const registered = await context.registry.register(
    name,
    put,
    request.call,
    readPrecondition(context, request),
  );
  const warning = await context.registry.findWarning(put, request.call);
  return registrationResponse(context, name, registered, warning);
}

async function heartbeatInstance(
  context: V1Context,
  request: V1Request<'heartbeatInstance'>,
): Promise<Reply> {
  const name = instanceId(request);
  const beat = ((await request.json()) as Heartbeat | undefined) ?? {};
  const registered = await context.registry.heartbeat(name, beat, request.call);
  return registrationResponse(context, name, registered);
}

function registrationResponse(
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
  const headers = storeHeaders(context, header);
  headers.set('cache-control', 'no-store');
  headers.set('etag', keyEtag(context.getEpoch(header), modRevision));
  return json(body, created ? 201 : 200, headers);
}

async function patchInstance(context: V1Context, request: V1Request<'patchInstance'>): Promise<Reply> {
  const name = instanceId(request);
  const conditions = readPrecondition(context, request);
  const { header, instance } = await context.registry.patchOverride(
    name,
    await request.json(),
    request.call,
    conditions,
  );
  const headers = storeHeaders(context, header);
  headers.set('etag', keyEtag(context.getEpoch(header), instance.modRevision));
  return json(instance, 200, headers);
}

async function deleteInstance(context: V1Context, request: V1Request<'deleteInstance'>): Promise<Reply> {
  const { leaseId } = request.query;
  const lease = leaseId === undefined ? undefined : leaseIdFromHex(leaseId);
  const header = await context.registry.deregister(
    instanceId(request),
    lease,
    request.call,
    readPrecondition(context, request),
  );
  return emptyReply(204, storeHeaders(context, header));
}

async function findInstances(context: V1Context, request: V1Request<'findInstances'>): Promise<Reply> {
  const addresses = (request.query.url ?? ['']).map((url) => {
    const address = socketAddress(url);
    if (address === undefined) throw badRequest('query /url: a URL such as http://10.0.0.7:8080 expected');
    return address;
  });
  const { header, listing } = await context.registry.findInstances(
    parseQuery(request, '*'),
    addresses,
    request.call,
  );
  const body: InstancesAtUrls = { revision: getRevision(header), instances: [] };
  return listingJson(context, request.hono, body, listing, storeHeaders(context, header));
}

async function listOverrides(context: V1Context, request: V1Request<'listOverrides'>): Promise<Reply> {
  const query = parseQuery(request, request.query.service ?? '*');
  const { header, listing } = await context.registry.listOverrides(query, request.call);
  const body: OverrideList = { revision: getRevision(header), overrides: [] };
  return listingJson(context, request.hono, body, listing, storeHeaders(context, header));
}

async function deleteOverride(context: V1Context, request: V1Request<'deleteOverride'>): Promise<Reply> {
  const header = await context.registry.clearOverride(instanceId(request), request.call);
  return emptyReply(204, storeHeaders(context, header));
}

async function pickInstance(context: V1Context, request: V1Request<'pickInstance'>): Promise<Reply> {
  const { header, picked } = await context.registry.pick(parseInstanceQuery(request), request.call);
  const headers = storeHeaders(context, header).set('cache-control', 'no-store');
  if (picked.bytes <= SHORT_BYTES) return json(picked.value, 200, headers);
  return streamedJson(context, request.hono, picked.value, picked.bytes, headers);
}
