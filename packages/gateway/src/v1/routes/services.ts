/** `/v1/services`: discovery and registration. */
import { setMember, utf8 } from '@muster/base';
import {
  DEFAULT_NAMESPACE,
  decodeOverride,
  decodeStored,
  type Instance,
  type InstanceList,
  type InstanceOverride,
  type InstancePut,
  idToHex,
  isInstanceHost,
  isInstanceUrl,
  isServing,
  isVersionFilter,
  KvError,
  leaseIdFromHex,
  type OverrideList,
  parseSeconds,
  type RegistrationResult,
  type ServiceList,
  type ServiceSummary,
  VERSION_FILTER_EXPECTED,
} from '@muster/contract';
import type { CallOptions, KeyValue, ResponseHeader } from '@muster/kv';
import {
  type InstanceFilter,
  type InstanceId,
  instanceKey,
  instanceName,
  instanceOf,
  isSameOverride,
  matchesFilter,
  noSuchInstance,
  overrideName,
  type Precondition,
  type Registered,
  type Registration,
  type RegistryWriter,
  serviceSpan,
} from '@muster/registry';
import { emptyReply, type Reply } from '../../middleware/reply.ts';
import { revisionOf, type V1Context } from '../context.ts';
import { formatCursor } from '../cursors.ts';
import { badRequest } from '../errors.ts';
import { keyEtag, matchesNone, parseEtags, SelectionEtag } from '../etags.ts';
import { readShared } from '../for-many.ts';
import { namedLease } from '../keys.ts';
import { jsonOfParts, jsonParts, later, laterEach, SharedParts } from '../long-json.ts';
import { answerConditional, type Look } from '../long-poll.ts';
import { preconditionsHold, preconditionsOf } from '../preconditions.ts';
import { pruneAfterAdding } from '../prune-overrides.ts';
import { json, preconditionFailed, storeHeaders } from '../responses.ts';
import type { V1Request } from '../router.ts';
import { decodedBytes, type Sample, scanEach, startingOver } from '../scan.ts';
import { longPollOf } from './waits.ts';

/** A pick keeps this much of the documents that it has read, so that it rarely has to read its choice again. */
const PICK_KEPT_BYTES = 256 * 1024;

type Namespaced = { readonly query: { readonly ns?: string }; header(name: string): string | undefined };

export function namespaceOf(request: Namespaced): string {
  return request.query.ns ?? request.header('x-namespace') ?? DEFAULT_NAMESPACE;
}

function instanceId(request: Namespaced & { path(name: string): string }): InstanceId {
  return { ns: namespaceOf(request), service: request.path('name'), id: request.path('id') };
}

/** `meta.<name>` parameters become `metadata`. */
function filterOf(query: Readonly<Record<string, unknown>>): InstanceFilter {
  if (typeof query.version === 'string' && !isVersionFilter(query.version))
    throw badRequest(`query /version: ${VERSION_FILTER_EXPECTED} expected`);
  const metadata: Record<string, string> = Object.create(null);
  for (const [name, value] of Object.entries(query)) {
    if (name.startsWith('meta.')) setMember(metadata, name.slice('meta.'.length), value as string);
  }
  const picked: Record<string, unknown> = {};
  for (const name of ['status', 'health', 'zone', 'version', 'tag']) {
    if (query[name] !== undefined) picked[name] = query[name];
  }
  return { ...picked, ...(Object.keys(metadata).length > 0 ? { metadata } : {}) };
}

/** Concurrent requests with the same query and token share one read. `lister` is called for each attempt at it. */
async function answerListing(
  context: V1Context,
  request: V1Request<'listServices'> | V1Request<'listInstances'>,
  service: string,
  lister: () => Lister,
): Promise<Reply> {
  const { ns: _, since: __, wait: ___, ...asked } = request.query as Readonly<Record<string, unknown>>;
  const ns = namespaceOf(request);
  const span = serviceSpan(ns, service);
  const serializable = request.query.consistency === 'serializable';
  const list = (call: CallOptions) =>
    startingOver(context.limits, (sample) =>
      readListing(context, { span, serializable, sample }, call, lister()),
    );
  const look = async (): Promise<Look> => {
    const listing = await readShared(context, ['list', ns, service, asked], request.call, list);
    const { header, revision, etag } = listing;
    const respond = () => {
      const headers = storeHeaders(context, header, revision);
      headers.set('etag', etag);
      const { parts, heldBytes, unchargedBytes } = listing;
      listing.unchargedBytes = 0;
      return jsonOfParts(context, request.hono, parts, heldBytes, headers, unchargedBytes);
    };
    return { header, etag, respond };
  };
  return answerConditional(context, { span, look, ...longPollOf(request) });
}

type Position = Pick<ServiceList, 'revision' | 'cursor'>;

type Listing = {
  readonly header: ResponseHeader;
  readonly revision: number;
  readonly etag: string;
  /** The body, serialized once for all requests that share it. */
  readonly parts: Iterable<string>;
  readonly heldBytes: number;
  /** The size of the decoded entries. They exist once, so only the first response is charged for them. */
  unchargedBytes: number;
};

type Lister = {
  /** Returns whether the entry belongs to the listing. */
  readonly see: (kv: KeyValue) => boolean;
  /** Whether the listing holds its entries, as opposed to counting them. */
  readonly keeps: boolean;
  readonly body: (position: Position) => ServiceList | InstanceList;
};

async function readListing(
  context: V1Context,
  options: Parameters<typeof scanEach>[1],
  call: CallOptions,
  { see, keeps, body }: Lister,
): Promise<Listing> {
  const tag = new SelectionEtag();
  let heldBytes = 0;
  let unchargedBytes = 0;
  const { header, revision } = await scanEach(context, options, call, (kv) => {
    if (!see(kv)) return false;
    tag.add(kv.key, kv.modRevision);
    heldBytes += kv.key.length + kv.value.length;
    if (keeps) unchargedBytes += decodedBytes(kv);
    return keeps;
  });
  const epoch = context.epochOf(header);
  const content = body({ revision, cursor: formatCursor(epoch, revision) });
  if ('more' in content) tag.add(utf8('more'), 0);
  return {
    header,
    revision,
    etag: tag.text(epoch),
    parts: new SharedParts(jsonParts(content)),
    heldBytes,
    unchargedBytes,
  };
}

export function listServices(context: V1Context, request: V1Request<'listServices'>): Promise<Reply> {
  const ns = namespaceOf(request);
  return answerListing(context, request, '*', () => {
    const services = new Map<string, ServiceSummary>();
    const see = (kv: KeyValue): boolean => {
      const instance = instanceOf(kv, ns);
      if (instance) count(services, instance);
      return instance !== undefined;
    };
    const body = (position: Position): ServiceList => ({
      ...position,
      services: laterEach(
        [...services.values()].sort((a, b) => (a.name < b.name ? -1 : 1)),
        (summary) => summary,
      ),
    });
    return { see, keeps: false, body };
  });
}

function count(services: Map<string, ServiceSummary>, instance: Instance): void {
  const { service: name, health } = instance;
  const status = instance.malformed ? 'malformed' : instance.status;
  const summary = services.get(name) ?? { name, instances: 0, status: {}, health: {} };
  summary.instances++;
  summary.status[status] = (summary.status[status] ?? 0) + 1;
  summary.health[health] = (summary.health[health] ?? 0) + 1;
  services.set(name, summary);
}

export function listInstances(context: V1Context, request: V1Request<'listInstances'>): Promise<Reply> {
  const ns = namespaceOf(request);
  const service = request.path('name');
  const filter = filterOf(request.query);
  const limit = request.query.limit ?? Number.POSITIVE_INFINITY;
  return answerListing(context, request, service, () => {
    const instances: Instance[] = [];
    let more = false;
    const see = (kv: KeyValue): boolean => {
      const instance = more ? undefined : instanceOf(kv, ns);
      if (!instance || !matchesFilter(instance, filter)) return false;
      more = instances.length === limit;
      if (!more) instances.push(instance);
      return !more;
    };
    const body = (position: Position): InstanceList => ({
      service,
      ...position,
      instances: laterEach(instances, (instance) => instance),
      ...(more && { more }),
    });
    return { see, keeps: true, body };
  });
}

export async function getInstance(context: V1Context, request: V1Request<'getInstance'>): Promise<Reply> {
  const name = instanceId(request);
  const key = instanceKey(name);
  const serializable = request.query.consistency === 'serializable';
  const { header, kvs } = await context.api.range({ key, serializable }, request.call);
  const kv = kvs[0];
  await (context.turnFor(kv, request.call) ?? context.turnToParse(kv, request.call));
  const instance = kv && instanceOf(kv, name.ns);
  if (!kv || !instance) throw noSuchInstance(name);
  const headers = storeHeaders(context, header);
  const etag = keyEtag(context.epochOf(header), kv.modRevision);
  headers.set('etag', etag);
  const none = parseEtags(request.header('if-none-match'), 'If-None-Match');
  if (none && !matchesNone(none, etag)) return emptyReply(304, headers);
  return json(instance, 200, headers);
}

function preconditionOf(context: V1Context, request: Namespaced): Precondition | undefined {
  const conditions = preconditionsOf(request);
  if (conditions === undefined) return undefined;
  return ({ kv, header }) => {
    if (!preconditionsHold(conditions, context.epochOf(header), kv?.modRevision))
      throw preconditionFailed(context, kv, header);
  };
}

/** Checks what the schema cannot. Throws BAD_REQUEST. */
function registrationOf(context: V1Context, put: InstancePut): Registration {
  const ttlSeconds = ttlOf(context, put.ttl);
  const lease = put.leaseId === undefined ? undefined : namedLease(put.leaseId, 'body /leaseId');
  if (put.url !== undefined && !isInstanceUrl(put.url))
    throw badRequest('body /url: a URL such as http://10.0.0.7:8080 expected');
  if (put.address !== undefined && !isInstanceHost(put.address)) {
    const detail = 'body /address: the name or the IP address of a host expected, such as 10.0.0.7';
    throw badRequest(detail);
  }
  return { put, ttlSeconds, lease };
}

function ttlOf({ limits }: V1Context, ttl: string | number | undefined): number {
  const { instanceTtlSeconds, instanceTtlMinSeconds: least, instanceTtlMaxSeconds: most } = limits;
  const seconds = ttl === undefined ? instanceTtlSeconds : (parseSeconds(ttl) as number);
  if (seconds < least || seconds > most) {
    throw badRequest(`body /ttl: ${seconds} s given, ${least} to ${most} s expected`, [
      { in: 'body', pointer: '/ttl', expected: `${least} to ${most} seconds` },
    ]);
  }
  return seconds;
}

export async function putInstance(
  context: V1Context,
  registry: RegistryWriter,
  request: V1Request<'putInstance'> | V1Request<'putInstanceByPost'>,
): Promise<Reply> {
  const name = instanceId(request);
  const registration = registrationOf(context, await request.json());
  const registered = await registry.register(
    name,
    registration,
    preconditionOf(context, request),
    request.call,
  );
  return registrationResponse(context, name, registered);
}

export async function heartbeatInstance(
  context: V1Context,
  registry: RegistryWriter,
  request: V1Request<'heartbeatInstance'>,
): Promise<Reply> {
  const name = instanceId(request);
  const beat = (await request.optionalJson()) ?? {};
  const registered = await registry.heartbeat(name, beat, request.call);
  return registrationResponse(context, name, registered);
}

function registrationResponse(context: V1Context, name: InstanceId, registered: Registered): Reply {
  const { header, lease, ttlSeconds, modRevision, created } = registered;
  const body: RegistrationResult = {
    service: name.service,
    id: name.id,
    leaseId: idToHex(lease),
    revision: revisionOf(header),
    modRevision,
    ttl: ttlSeconds,
    heartbeatEvery: Math.round((ttlSeconds / 3) * 1000) / 1000,
  };
  const headers = storeHeaders(context, header);
  headers.set('cache-control', 'no-store');
  headers.set('etag', keyEtag(context.epochOf(header), modRevision));
  return json(body, created ? 201 : 200, headers);
}

export async function patchInstance(
  context: V1Context,
  registry: RegistryWriter,
  request: V1Request<'patchInstance'>,
): Promise<Reply> {
  const name = instanceId(request);
  const conditions = preconditionOf(context, request);
  const { header, kv, isFirst } = await registry.patch(name, await request.json(), conditions, request.call);
  if (isFirst) await pruneAfterAdding(context, name, request.call);
  const headers = storeHeaders(context, header);
  headers.set('etag', keyEtag(context.epochOf(header), kv.modRevision));
  await context.turnToParse(kv, request.call);
  return json(instanceOf(kv, name.ns), 200, headers);
}

export async function deleteInstance(
  context: V1Context,
  registry: RegistryWriter,
  request: V1Request<'deleteInstance'>,
): Promise<Reply> {
  const { leaseId } = request.query;
  const lease = leaseId === undefined ? undefined : leaseIdFromHex(leaseId);
  const header = await registry.deregister(
    instanceId(request),
    lease,
    preconditionOf(context, request),
    request.call,
  );
  return emptyReply(204, storeHeaders(context, header));
}

export function listOverrides(context: V1Context, request: V1Request<'listOverrides'>): Promise<Reply> {
  return startingOver(context.limits, (sample) => readOverrides(context, request, sample));
}

async function readOverrides(
  context: V1Context,
  request: V1Request<'listOverrides'>,
  sample: Sample,
): Promise<Reply> {
  const ns = namespaceOf(request);
  const serializable = request.query.consistency === 'serializable';
  const span = serviceSpan(ns, request.query.service ?? '*');
  /** Maps each registered instance to the override in its document. */
  const registered = new Map<string, InstanceOverride | undefined>();
  const overrides: OverrideList['overrides'] = [];
  let heldBytes = 0;
  // An instance's key sorts before its override's key.
  const found = await scanEach(
    context,
    { span, serializable, sample },
    request.call,
    ({ key, value, modRevision }) => {
      const instance = instanceName(key, ns);
      const own = instance && decodeStored(value)?.override;
      if (instance) registered.set(`${instance.service}/${instance.id}`, own);
      const name = overrideName(key, ns);
      if (!name) return own !== undefined;
      const isThere = registered.has(`${name.service}/${name.id}`);
      const override = decodeOverride(value);
      const applied = isThere && isSameOverride(override, registered.get(`${name.service}/${name.id}`));
      heldBytes += key.length + value.length;
      overrides.push(later(() => ({ ...name, override, registered: isThere, applied, modRevision })));
      return true;
    },
  );
  const body: OverrideList = { revision: found.revision, overrides };
  const headers = storeHeaders(context, found.header, found.revision);
  return jsonOfParts(context, request.hono, jsonParts(body), heldBytes, headers);
}

export async function deleteOverride(
  context: V1Context,
  registry: RegistryWriter,
  request: V1Request<'deleteOverride'>,
): Promise<Reply> {
  const header = await registry.restore(instanceId(request), request.call);
  return emptyReply(204, storeHeaders(context, header));
}

/** Picks at random by weight, for clients such as shell scripts that keep no state to balance with. */
export function pickInstance(context: V1Context, request: V1Request<'pickInstance'>): Promise<Reply> {
  // The shared scan starts over by itself. This is for the second read of a choice that was not kept.
  return startingOver(context.limits, () => pick(context, request));
}

async function pick(context: V1Context, request: V1Request<'pickInstance'>): Promise<Reply> {
  const ns = namespaceOf(request);
  const service = request.path('name');
  const serializable = request.query.consistency === 'serializable';
  const span = serviceSpan(ns, service);
  const filter = filterOf(request.query);
  const subject = ['pick', ns, service, filter, serializable];
  const readChoices = async (call: CallOptions, sample: Sample) => {
    // Each choice has the sum of the weights up to its own. Documents may be large, so only the first ones are kept.
    const choices: { readonly id: string; readonly upTo: number; readonly kv: KeyValue | undefined }[] = [];
    let bytes = 0;
    const seen = await scanEach(context, { span, serializable, sample }, call, (kv) => {
      const instance = instanceOf(kv, ns);
      if (!instance || !matchesFilter(instance, filter) || !isServing(instance)) return false;
      const upTo = (choices.at(-1)?.upTo ?? 0) + instance.weight;
      const keeps = (bytes += kv.value.length) <= PICK_KEPT_BYTES;
      choices.push({ id: instance.id, upTo, kv: keeps ? kv : undefined });
      return keeps;
    });
    return { ...seen, choices };
  };
  const { header, revision, choices } = await readShared(context, subject, request.call, (call) =>
    startingOver(context.limits, (sample) => readChoices(call, sample)),
  );
  const drawn = context.prng.float() * (choices.at(-1)?.upTo ?? 0);
  const picked = choices.find(({ upTo }) => drawn <= upTo);
  const headers = storeHeaders(context, header);
  headers.set('cache-control', 'no-store');
  if (!picked) {
    throw new KvError('NO_INSTANCE', {
      detail: `no instance of ${service} is up, not critical, has a URL or an address with a port, and passes the filters`,
    });
  }
  const key = instanceKey({ ns, service, id: picked.id });
  const kv =
    picked.kv ??
    ((await context.api.range({ key, revision, serializable }, request.call)).kvs[0] as KeyValue);
  await (context.turnFor(kv, request.call) ?? context.turnToParse(kv, request.call));
  return json(instanceOf(kv, ns), 200, headers);
}
