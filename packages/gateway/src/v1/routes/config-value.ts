/** `GET /v1/configs/{name}`: a value, a text, or a long poll. */
import { utf8 } from '@muster/base';
import { createVersionTag, type FollowRequest, type LayerSelection, type Value } from '@muster/configs';
import { CONFIG_FORMATS, decodeBinaryValue, KvError } from '@muster/contract';
import { isBrowser } from '../../http/origin-policy.ts';
import { badRequest, problemResponse } from '../../http/problem-details.ts';
import { emptyReply, type Reply, ReplyHeaders } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { requireAllowedParams } from '../params/allowed-params.ts';
import { parseLayer, parseSelection } from '../params/config-names.ts';
import { type EtagList, listTags, matchesNone, parseEtags } from '../params/etags.ts';
import { holdRequest } from '../responses/held-request.ts';
import { about, type V1Request } from '../routing/router.ts';
import { parseWait } from './wait-params.ts';

type Request = V1Request<'getConfig'>;

/** What a response says about its value. */
type Described = { readonly tag: string; readonly version: number | undefined; readonly isPrivate: boolean };

const LAYER_PARAMETERS = ['ns', 'lane'];

/** The bytes of the values that are in use. Encoding them for each request would cost as much as the rest of it. */
const encodedValues = new WeakMap<Value, Uint8Array>();

export function getConfig(context: V1Context, request: Request): Promise<Reply> {
  const { query } = request;
  const known = parseEtags(request.header('if-none-match'), 'If-None-Match');
  if (query.source || query.version !== undefined) return getVersion(context, request, known);
  if (query.before !== undefined) return getEarlierValue(context, request, query.before);

  const { waitMs } = parseWait(request);
  if (query.reader === undefined)
    requireAllowedParams(query, 'a request without reader', [...LAYER_PARAMETERS, 'over', 'wait']);
  const isPoll = waitMs !== undefined || query.reader !== undefined;
  return isPoll ? poll(context, request, known, waitMs ?? 0) : getValue(context, request, known);
}

async function getValue(
  { configs }: V1Context,
  request: Request,
  known: EtagList | undefined,
): Promise<Reply> {
  const selection = parseSelection(request);
  const { value, tag } = await configs.following.read(selection, request.call);
  if (value.json === undefined) return reportMissing(request, selection, tag);

  const headers = toHeaders({ tag, version: value.layers.at(-1)?.version, isPrivate: value.secret });
  // A cache keeps its own tag after a 304, so the same value in a newer version is sent again.
  if (known && !matchesNone(known, `"${tag}"`)) return emptyReply(304, headers);

  const bytes = encodedValues.get(value) ?? utf8(value.json);
  encodedValues.set(value, bytes);
  return toJsonReply(bytes, headers);
}

async function getEarlierValue({ configs }: V1Context, request: Request, before: string): Promise<Reply> {
  requireAllowedParams(request.query, 'an earlier value', [...LAYER_PARAMETERS, 'over', 'before']);
  const unquoted = before.replaceAll(/^(W\/)?"|"$/g, '');
  const { value, tag } = await configs.following.readBefore(parseSelection(request), unquoted, request.call);

  const headers = toHeaders({ tag, version: value.layers.at(-1)?.version, isPrivate: value.secret });
  return toJsonReply(value.json as string, headers);
}

async function getVersion(
  { configs }: V1Context,
  request: Request,
  known: EtagList | undefined,
): Promise<Reply> {
  const { query, call } = request;
  requireAllowedParams(query, 'one layer', [...LAYER_PARAMETERS, 'source', 'version']);
  const id = parseLayer(request);
  const read = await (query.source
    ? configs.readSource(id, query.version, call)
    : configs.readVersion(id, query.version, call));

  const { version, secret, format = 'json' } = read.version;
  const tag = createVersionTag(read.version);
  const headers = toHeaders({ tag, version, isPrivate: secret || configs.table.isSecret(id.name) });
  if (known && !matchesNone(known, `"${tag}"`)) return emptyReply(304, headers);
  if ('json' in read) return toJsonReply(read.json, headers);

  // None of these types is one that a browser renders.
  const mediaType = read.isJsonc ? 'application/jsonc' : CONFIG_FORMATS[format].mediaTypes[0];
  headers.set('content-type', mediaType.startsWith('text/') ? `${mediaType}; charset=utf-8` : mediaType);
  headers.set('muster-config-format', format);
  return { status: 200, headers, body: [(format === 'binary' && decodeBinaryValue(read.text)) || read.text] };
}

async function poll(
  context: V1Context,
  request: Request,
  known: EtagList | undefined,
  waitMs: number,
): Promise<Reply> {
  const [knownTag] = listTags(known);
  const { refused: refusal } = request.query;
  if (refusal !== undefined && knownTag === undefined)
    throw badRequest('query: refused needs the ETag of the refused value in If-None-Match');

  const selection = parseSelection(request);
  const asked = {
    ...selection,
    reader: parseReader(request),
    poll: knownTag === undefined ? undefined : { tag: knownTag, refusal },
  };
  const { instruction, isNews } = await holdRequest(context, request, waitMs, (patience) =>
    context.configs.following.poll(asked, request.call, { ...patience, gone: request.signal() }),
  );

  // A reader that keeps its value goes on with the tag that it has sent.
  const told = instruction?.step === 'keep' ? undefined : instruction;
  const isPrivate = told === undefined || told.value.isSecret || asked.reader !== undefined;
  const headers = toHeaders({
    tag: told?.tag ?? knownTag ?? '',
    version: told?.layers.at(-1)?.version,
    isPrivate,
  });
  if (told === undefined || (!isNews && knownTag !== undefined)) return emptyReply(304, headers);

  if (told.step === 'offer')
    return toJsonReply(told.value.json ?? 'null', headers.set('muster-offer', 'true'));
  if (told.value.json === undefined) return reportMissing(request, selection, told.tag);
  return toJsonReply(told.value.json, told.isTrial ? headers.set('muster-trial', 'true') : headers);
}

/** A page never holds a change up, and any page can make a browser open a link. */
function parseReader(request: Request): FollowRequest['reader'] {
  const { reader: id, service } = request.query;
  const headers = {
    'user-agent': request.header('user-agent'),
    'accept-language': request.header('accept-language'),
  };
  if (id === undefined || isBrowser(headers)) return undefined;

  return { id, instances: service === undefined ? [] : [{ service, id }], connection: request };
}

function toHeaders({ tag, version, isPrivate }: Described): ReplyHeaders {
  const caching = isPrivate ? 'no-store' : 'no-cache';
  const headers = new ReplyHeaders([
    'etag',
    `"${tag}"`,
    'cache-control',
    caching,
    'x-content-type-options',
    'nosniff',
  ]);
  return version === undefined ? headers : headers.set('muster-config-version', String(version));
}

function toJsonReply(json: string | Uint8Array, headers: ReplyHeaders): Reply {
  return { status: 200, headers: headers.set('content-type', 'application/json'), body: [json] };
}

/** The ETag lets a client wait for the configuration to be written. */
function reportMissing(request: Request, { names, ns }: LayerSelection, tag: string): Reply {
  const detail = `there is no configuration ${names.join(' or ')} for the namespace ${ns}`;
  return problemResponse(new KvError('NOT_FOUND', { detail }), about(request.hono), { etag: `"${tag}"` });
}
