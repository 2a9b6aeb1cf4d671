import { utf8 } from '@muster/base';
import { idToHex, ifModRevision, KvError, type PutResource, parseSeconds } from '@muster/contract';
import type {
  Compare,
  EtcdCallOptions,
  KeyValue,
  PutRequest,
  RequestOp,
  ResponseHeader,
  ResponseOp,
} from '@muster/kv';
import { readLeaseLocally, revokePrevious, underImplicitLease } from '@muster/store-access';
import { acceptsOnly } from '../../http/accept.ts';
import { badRequest, problemResponse } from '../../http/problem-details.ts';
import { emptyReply, type Reply, type ReplyHeaders, setHeaders } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { jsonErrorSteps } from '../json/json-check.ts';
import { detectContentType, keyName, toEntry } from '../json/kv-entries.ts';
import { mediaType } from '../openapi/validate.ts';
import { requireAllowedParams, requireValues } from '../params/allowed-params.ts';
import { absenceEtag, jsonEtag, keyEtag, matchRevisions, namesStore, parsePrefer } from '../params/etags.ts';
import { namedLease, requireKeySize, requireQueryKey, valueBytes } from '../params/keys.ts';
import { json, preconditionFailed, storeHeaders } from '../responses/json-response.ts';
import { type ReadResult, respondConditionally } from '../responses/long-poll.ts';
import { SHORT_BYTES, streamedJson } from '../responses/streamed-json.ts';
import { readPreconditions } from '../routing/preconditions.ts';
import { about, type V1Request } from '../routing/router.ts';
import { parseLongPoll } from './wait-params.ts';

type KeyRequest = V1Request<'getKey'> | V1Request<'listKeys'> | V1Request<'getEntry'>;
type RawPutRequest = V1Request<'putKey'> | V1Request<'putKeyByQuery'> | V1Request<'putKeyByPost'>;
type PutKeyRequest = RawPutRequest | V1Request<'putEntry'>;
type DeleteKeyRequest = V1Request<'deleteKey'> | V1Request<'deleteKeys'> | V1Request<'deleteKeyByPost'>;

/** The parameter that makes a write return values. */
export const PREV = 'prev=true';
const KEY_PARAMETERS = ['key', 'keyB64', 'at', 'consistency', 'encoding', 'wait', 'since'];
const DELETE_PARAMETERS = ['key', 'keyB64', 'prev', 'encoding', 'dryRun'];

export function getEntry(context: V1Context, request: V1Request<'getEntry'>): Promise<Reply> {
  return readKey(context, request, requireQueryKey(request.query), true);
}

export function getKey(context: V1Context, request: KeyRequest, key: Uint8Array): Promise<Reply> {
  return readKey(context, request, key, acceptsOnly(request.header('accept'), 'application/json'));
}

function readKey(context: V1Context, request: KeyRequest, key: Uint8Array, asJson: boolean): Promise<Reply> {
  const { query } = request;
  requireKeySize(key, context.limits.keyBytes);
  requireAllowedParams(query, 'one key', KEY_PARAMETERS);
  requireValues(query.encoding, asJson, 'GET /v1/entry or the header Accept: application/json');
  const read = async (): Promise<ReadResult> => {
    const revision = query.at ?? 0;
    const { header, kvs } = await context.readAt(request.serializable, request.call, (serializable, call) =>
      context.api.range({ key, revision, serializable }, call),
    );
    const kv = kvs[0];
    if (!kv) {
      const etag = absenceEtag(context.getEpoch(header));
      return {
        header,
        etag,
        isMissing: true,
        respond: () => respondNotFound(context, request, header, etag),
      };
    }
    const etag = keyEtag(context.getEpoch(header), kv.modRevision);
    const respond = () =>
      context.decoding(kv, request.call, () => respondWithKey(context, request, header, kv, asJson));
    return { header, etag: asJson ? jsonEtag(etag) : etag, respond };
  };
  return respondConditionally(context, { getSpan: () => ({ key }), read, ...parseLongPoll(request) });
}

/** Checks what can be refused before the body is read. */
function checkPut(context: V1Context, request: PutKeyRequest, key: Uint8Array): void {
  requireKeySize(key, context.limits.keyBytes);
  requireValues(request.query.encoding, request.query.prev === true, PREV);
  // RFC 9110, section 14.5: the part must not be taken for the whole value.
  if (request.header('content-range') !== undefined)
    throw badRequest('header Content-Range: a value cannot be written in parts, so send all of it');
}

export async function putEntry(context: V1Context, request: V1Request<'putEntry'>): Promise<Reply> {
  const key = requireQueryKey(request.query);
  checkPut(context, request, key);
  const value = await request.convertedJson(function* (body, texts) {
    yield;
    return valueBytes(body) ?? utf8(texts.at('/json'));
  });
  const limit = context.limits.valueBytes;
  if (value.length > limit)
    throw new KvError('PAYLOAD_TOO_LARGE', { detail: `the value is larger than ${limit} bytes` });
  return writeKey(context, request, key, value);
}

export async function putKey(context: V1Context, request: RawPutRequest, key: Uint8Array): Promise<Reply> {
  checkPut(context, request, key);
  const value = await request.bytes(context.limits.valueBytes);
  const isJson = mediaType(request.header('content-type')) === 'application/json';
  const checked = isJson && request.decode(jsonErrorSteps(value), value.length);
  const fault = checked instanceof Promise ? await checked : checked;
  if (fault) throw badRequest(`the body ${fault}; to store it as it is, send another content type`);
  return await writeKey(context, request, key, value);
}

async function writeKey(
  context: V1Context,
  request: PutKeyRequest,
  key: Uint8Array,
  value: Uint8Array,
): Promise<Reply> {
  const { query } = request;
  const conditions = readPreconditions(request) && (await toConditions(context, request, key));
  const { compare = [], call = request.call } = conditions ?? {};
  const isSure = compare.length === 0;
  const write = (lease: bigint): Promise<PutOutcome> => {
    const put: PutRequest = { key, value, lease, prevKv: true };
    if (isSure) return putUnconditionally(context, put, query.prev === true, call);
    return writeIf(context, key, { type: 'put', put }, compare, call).then(({ header, response }) => ({
      header,
      prevKv: response.type === 'put' ? response.put.prevKv : undefined,
    }));
  };
  const wanted = parseLease(query);
  const { lease, written } =
    'ttlSeconds' in wanted
      ? await underImplicitLease(context, key, write, { ...wanted, isSure, call: request.call })
      : { lease: wanted.lease, written: await write(wanted.lease) };
  const former = written.prevKv ?? written.hidden?.former;
  if (former?.lease && former.lease !== lease) await revokePrevious(context, key, former, request.call);
  if (query.prev) await context.yieldAfterWrite(written.prevKv, request.call);
  return respondToPut(context, request, key, lease, written);
}

type PutOutcome = {
  readonly header: ResponseHeader;
  readonly prevKv?: KeyValue | undefined;
  /** The caller may write the key but not read it, so only the previous lease is known. */
  readonly hidden?: { readonly former: { readonly lease: bigint } | undefined };
};

/** Writes unconditionally. Returns the previous entry if the caller may read it; `isAsked` requires that permission. */
async function putUnconditionally(
  context: V1Context,
  put: PutRequest,
  isAsked: boolean,
  call: EtcdCallOptions,
): Promise<PutOutcome> {
  try {
    return await context.api.put(put, call);
  } catch (error) {
    if (isAsked || KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
  }
  const former = await readLeaseLocally(context, put.key, call);
  const { header } = await context.api.put({ ...put, prevKv: false }, call);
  return { header, hidden: { former } };
}

export async function deleteKey(
  context: V1Context,
  request: DeleteKeyRequest,
  key: Uint8Array,
): Promise<Reply> {
  requireKeySize(key, context.limits.keyBytes);
  requireAllowedParams(request.query, 'the deletion of one key', DELETE_PARAMETERS);
  requireValues(request.query.encoding, request.query.prev === true, PREV);
  const { compare, call } = await toConditions(context, request, key);
  const op: RequestOp = { type: 'deleteRange', deleteRange: { key, prevKv: request.query.prev === true } };
  const former = await readLeaseLocally(context, key, request.call);
  const { header, response } = await writeIf(context, key, op, compare, call);
  await revokePrevious(context, key, former, request.call);
  const result = response.type === 'deleteRange' ? response.deleteRange : { deleted: 0, prevKvs: [] };
  if (result.deleted === 0) throw notFound(getRevision(header));
  const headers = storeHeaders(context, header);
  if (parsePrefer(request.header('prefer')).minimal) return emptyReply(204, headers);
  await context.yieldAfterWrite(result.prevKvs[0], request.call);
  const prev = request.query.prev && {
    prev: result.prevKvs.map((kv) => toEntry(kv, request.query.encoding)),
  };
  return json({ deleted: result.deleted, revision: getRevision(header), ...prev }, 200, headers);
}

function respondWithKey(
  context: V1Context,
  { query, call, hono }: KeyRequest,
  header: ResponseHeader,
  kv: KeyValue,
  asJson: boolean,
): Reply | Promise<Reply> {
  const headers = keyHeaders(context, header, kv, kv.lease);
  if (asJson) {
    headers.set('etag', jsonEtag(headers.get('etag') as string));
    const entry = toEntry(kv, query.encoding);
    if (kv.value.length <= SHORT_BYTES) return json(entry, 200, headers);
    // As a string, the value takes up to two bytes for each of its own.
    return streamedJson(context, hono, entry, 2 * kv.value.length, headers);
  }
  const raw = (type: string): Reply => ({
    status: 200,
    headers: headers.set('content-type', type),
    body: [kv.value],
  });
  const type = context.scheduler.run(detectContentType(kv.value), call.caller);
  return type instanceof Promise ? type.then(raw) : raw(type);
}

/** A caller without read permission does not learn `createRevision` and `version`. */
type KeyRevisions = Pick<PutResource, 'modRevision' | 'createRevision' | 'version'>;

function keyHeaders(
  context: V1Context,
  header: ResponseHeader,
  kv: KeyRevisions,
  lease: bigint,
): ReplyHeaders {
  const headers = storeHeaders(context, header);
  headers.set('etag', keyEtag(context.getEpoch(header), kv.modRevision));
  headers.set('x-mod-revision', String(kv.modRevision));
  if (kv.createRevision !== undefined) headers.set('x-create-revision', String(kv.createRevision));
  if (kv.version !== undefined) headers.set('x-key-version', String(kv.version));
  if (lease !== 0n) headers.set('x-lease-id', idToHex(lease));
  return headers;
}

function respondToPut(
  context: V1Context,
  request: PutKeyRequest,
  key: Uint8Array,
  lease: bigint,
  { header, prevKv: prev, hidden }: PutOutcome,
): Reply {
  const revision = getRevision(header);
  // The members are assigned, because spreading optional ones costs as much as serializing them all.
  const body = keyName(key) as PutResource;
  if (!hidden) {
    body.createRevision = prev?.createRevision ?? revision;
    body.version = (prev?.version ?? 0) + 1;
  }
  body.modRevision = revision;
  const headers = keyHeaders(context, header, body, lease);
  if (parsePrefer(request.header('prefer')).minimal) return emptyReply(204, headers);
  if (lease !== 0n) body.lease = idToHex(lease);
  if (!hidden) body.created = prev === undefined;
  body.revision = revision;
  if (request.query.prev && prev) body.prev = toEntry(prev, request.query.encoding);
  return json(body, body.created ? 201 : 200, headers);
}

type WriteResult = { readonly header: ResponseHeader; readonly response: ResponseOp };

/** Runs `op` if all compares hold. Otherwise throws PRECONDITION_FAILED with the key's current revision. */
async function writeIf(
  context: V1Context,
  key: Uint8Array,
  op: RequestOp,
  compare: readonly Compare[],
  call: EtcdCallOptions,
): Promise<WriteResult> {
  if (compare.length === 0 && op.type === 'deleteRange') {
    const { header, ...deleteRange } = await context.api.deleteRange(op.deleteRange, call);
    return { header, response: { type: 'deleteRange', deleteRange } };
  }
  const failure: RequestOp[] = [{ type: 'range', range: { key, keysOnly: true } }];
  const result = await context.api.txn({ compare, success: [op], failure }, call);
  const response = result.responses[0] as ResponseOp;
  if (result.succeeded) return { header: result.header, response };
  const current = response.type === 'range' ? response.range.kvs[0] : undefined;
  throw preconditionFailed(context, current, result.header);
}

type Conditions = {
  readonly compare: readonly Compare[];
  /** Options that bind the write to the store that issued the ETags. */
  readonly call: EtcdCallOptions;
};

/** Translates If-Match and If-None-Match into the compares of a transaction. */
async function toConditions(
  context: V1Context,
  request: PutKeyRequest | DeleteKeyRequest,
  key: Uint8Array,
): Promise<Conditions> {
  const { match, none } = readPreconditions(request) ?? {};
  const epoch = namesStore(match) || namesStore(none) ? await context.epoch(request.call) : undefined;
  const call = epoch === undefined ? request.call : { ...request.call, epoch };
  const compare: Compare[] = [];
  if (match === '*') compare.push(ifExists(key, true));
  else if (match) {
    const number = await chooseRevision(context, key, matchRevisions(match, epoch), call);
    compare.push(ifModRevision(key, number));
  }
  if (none === '*') compare.push(ifExists(key, false));
  else if (none) {
    for (const number of matchRevisions(none, epoch, true))
      compare.push({ ...ifModRevision(key, number), result: 'notEqual' });
  }
  return { compare, call };
}

/** Holds if the key exists, or with false if it does not. */
export function ifExists(key: Uint8Array, exists: boolean): Compare {
  const result = exists ? 'greater' : 'equal';
  return { key, target: 'version', result, operand: { kind: 'version', number: 0 } };
}

/** A compare takes one revision. If several are acceptable, this picks the key's current one. */
async function chooseRevision(
  context: V1Context,
  key: Uint8Array,
  revisions: readonly number[],
  call: EtcdCallOptions,
): Promise<number> {
  if (revisions.length === 1) return revisions[0] as number;
  const { kvs, header } = await context.api.range({ key, keysOnly: true }, call);
  const kv = kvs[0];
  if (kv && revisions.includes(kv.modRevision)) return kv.modRevision;
  throw preconditionFailed(context, kv, header);
}

function notFound(revision: number): KvError {
  return new KvError('KEY_NOT_FOUND', { detail: 'there is no such key', extra: { revision } });
}

function respondNotFound(
  context: V1Context,
  request: KeyRequest,
  header: ResponseHeader,
  etag: string,
): Reply {
  const reply = problemResponse(notFound(getRevision(header)), about(request.hono));
  setHeaders(reply.headers, storeHeaders(context, header).set('etag', etag).fields);
  return reply;
}

/** A put names an existing lease, a TTL for a lease of its own, or no lease (0). */
function parseLease(query: {
  readonly lease?: string;
  readonly ttl?: string;
}): { readonly lease: bigint } | { readonly ttlSeconds: number } {
  if (query.lease !== undefined && query.ttl !== undefined) {
    throw badRequest('query: lease or ttl expected, not both');
  }
  if (query.ttl === undefined) {
    return { lease: query.lease === undefined ? 0n : namedLease(query.lease, 'query /lease') };
  }
  const ttlSeconds = parseSeconds(query.ttl) as number;
  if (ttlSeconds === 0) throw badRequest('query ttl: at least 1s expected');
  return { ttlSeconds };
}
