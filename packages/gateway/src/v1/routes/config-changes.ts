/** Writes of configurations, and the rollouts that they begin. */
import { createHash } from 'node:crypto';
import { type LayerId, namesVersion, type WriteOptions } from '@muster/configs';
import {
  type ConfigFormat,
  type ConfigRollout,
  DEFAULT_NAMESPACE,
  decodeVerbatim,
  describeRolloutFailure,
  EncodingError,
  findFormatOfMediaType,
  isBinary,
  isHiddenKillSwitch,
  KvError,
} from '@muster/contract';
import { badRequest } from '../../http/problem-details.ts';
import { emptyReply, headerMap, type Reply } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { parseLayer } from '../params/config-names.ts';
import { listTags, matchesNone, parseEtags, parsePrefer } from '../params/etags.ts';
import { holdRequest } from '../responses/held-request.ts';
import { json } from '../responses/json-response.ts';
import type { Handlers, V1Request } from '../routing/router.ts';
import { parseWait } from './wait-params.ts';

type WriteRequest = Pick<V1Request<'deleteConfig'>, 'query' | 'call' | 'header' | 'signal'>;

type Options = Parameters<V1Context['configs']['set']>[1];

const APPLY_BYTES_MAX = 32 * 1024 * 1024;
const PRIVATE = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' };
const FAILED_STATES: ReadonlySet<ConfigRollout['state']> = new Set(['refused', 'rolled-back', 'replaced']);

export const CONFIG_CHANGE_HANDLERS = {
  async putConfig(context, request) {
    const id = parseLayer(request);
    const precondition = parsePrecondition(request, id);
    const bytes = await request.bytes();
    const { secret, format = await chooseFormat(context, request, bytes) } = request.query;
    const text = format === 'binary' ? bytes : decodeBody(bytes);

    return write(context, request, (options) =>
      context.configs.set({ ...id, format, text, secret }, { ...options, precondition }, request.call),
    );
  },
  async patchConfig(context, request) {
    const id = parseLayer(request);
    // A patch builds on the promoted text, so it would drop the edits of the version that its condition names.
    const precondition = parsePrecondition(request, id, { mayReplace: request.query.now === true });
    const patch = decodeBody(await request.bytes());

    return write(context, request, (options) =>
      context.configs.patch(id, patch, { ...options, precondition }, request.call),
    );
  },
  applyConfigs,
  deleteConfig(context, request) {
    const id = parseLayer(request);
    const precondition = parsePrecondition(request, id);
    return write(context, request, (options) =>
      context.configs.delete(id, { ...options, precondition, purge: request.query.purge }, request.call),
    );
  },
  rollBackConfig(context, request) {
    const id = parseLayer(request);
    // Without a target, the rollback would go back from the promoted version, and not from the one that its condition names.
    const precondition = parsePrecondition(request, id, { mayReplace: request.query.version !== undefined });
    const run = (options: Options) =>
      context.configs.rollback(id, request.query.version, { ...options, precondition }, request.call);
    // A rollback that ends a change under way answers with that change. Only one that asks for a trial can be rolled back itself.
    const hasTrial = (request.query.steps ?? request.query.every ?? request.query.minCalls) !== undefined;
    const hasEndedChange = ({ state, layers }: ConfigRollout) =>
      state === 'rolled-back' && !(hasTrial && (layers[0]?.restores || layers[0]?.deleted));
    return write(context, request, run, (rollout) => hasFailed(rollout) && !hasEndedChange(rollout));
  },
  getConfigRollout,
  async patchConfigRollout({ configs }, request) {
    const { query, call } = request;
    const rollout = await configs.endRollout(
      parseLayer(request),
      { id: query.id, ...(await request.json()) },
      {},
      call,
    );
    return json(await configs.disclose(rollout, call), 200, headerMap(PRIVATE));
  },
} satisfies Partial<Handlers>;

async function applyConfigs(context: V1Context, request: V1Request<'applyConfigs'>): Promise<Reply> {
  const body = await request.json(APPLY_BYTES_MAX, (bytes) =>
    context.configs.worker.run(request.call, 'parseBody', bytes),
  );
  const { ns, query, call } = request;
  const { lane } = query;
  const files = body.files.map((file) => (file.ns ? file : { ns, ...(lane && { lane }), ...file }));

  // A request for one namespace says nothing about the namespaces for which it has no file.
  const named = [...new Set([ns, ...files.map((file) => file.ns as string)])];
  const scope = ns === DEFAULT_NAMESPACE ? {} : { namespaces: named };
  return write(context, request, async (options) => {
    const rollout = await context.configs.apply({ ...scope, ...body, files, lane }, options, call);
    // A client that names an owner and wants no wait follows the change, and draws its own conclusion.
    const isFollowed = body.owner !== undefined && options.wait?.until === 'offered';
    if (!rollout.drift || isFollowed || hasFailed(rollout)) return rollout;

    const extra = { layers: rollout.drift, rollout: await context.configs.disclose(rollout, call) };
    throw new KvError('CONFLICT', { detail: describeRolloutFailure(rollout), extra });
  });
}

/** Runs a write, waits as long as the client prefers, and answers with the change. */
async function write(
  context: V1Context,
  request: WriteRequest,
  run: (options: Options) => Promise<ConfigRollout>,
  isFailure = hasFailed,
): Promise<Reply> {
  const { note, by, now, force, steps, every, minCalls, dryRun } = request.query;
  const { until, ms } = parsePatience(request.header('prefer'));
  const written = await holdRequest(context, request, ms, (patience) =>
    run({ note, for: by, now, force, steps, every, minCalls, dryRun, wait: { until, ...patience } }),
  );

  const rollout = await context.configs.disclose(written, request.call);
  if (isFailure(rollout))
    throw new KvError('CONFIG_REFUSED', { detail: describeRolloutFailure(rollout), extra: { rollout } });
  // A client that wants no wait follows the change, and draws its own conclusion.
  if (until !== 'offered' && isHiddenKillSwitch(rollout))
    throw new KvError('CONFIG_UNCONFIRMED', { detail: describeRolloutFailure(rollout), extra: { rollout } });
  if (rollout.done) return json(rollout, 200, headerMap(PRIVATE));
  return json(rollout, 202, headerMap({ ...PRIVATE, location: locate(rollout) }));
}

const hasFailed = ({ state }: ConfigRollout) => FAILED_STATES.has(state);

function parsePatience(header: string | undefined): { until: 'offered' | 'decided' | 'done'; ms: number } {
  const { waitSeconds, hasWait, isAsync } = parsePrefer(header);
  if (waitSeconds !== undefined) return { until: 'done', ms: waitSeconds * 1000 };
  if (isAsync) return { until: 'offered', ms: 0 };
  return { until: hasWait ? 'done' : 'decided', ms: Number.POSITIVE_INFINITY };
}

function locate({ id, layers }: ConfigRollout): string {
  const { name, ns, lane } = layers[0] as ConfigRollout['layers'][number];
  return `/v1/configs/${encodeURIComponent(name)}/rollout?${new URLSearchParams({ ns, ...(lane && { lane }), id })}`;
}

async function getConfigRollout(context: V1Context, request: V1Request<'getConfigRollout'>): Promise<Reply> {
  const { configs } = context;
  const { query, call } = request;
  const known = parseEtags(request.header('if-none-match'), 'If-None-Match');
  const isUnchanged = (rollout: ConfigRollout) => known !== undefined && !matchesNone(known, toEtag(rollout));
  const knows = (rollout: ConfigRollout) => known === undefined || isUnchanged(rollout);

  const rollout = await holdRequest(context, request, parseWait(request).waitMs ?? 0, (patience) =>
    configs.getRollout(parseLayer(request), { id: query.id, wait: { knows, ...patience } }, call),
  );
  const headers = headerMap({ ...PRIVATE, etag: toEtag(rollout) });
  if (isUnchanged(rollout)) return emptyReply(304, headers);
  return json(await configs.disclose(rollout, call), 200, headers);
}

const toEtag = (rollout: ConfigRollout) =>
  `"${createHash('sha1').update(JSON.stringify(rollout)).digest('base64url').slice(0, 20)}"`;

function parsePrecondition(
  request: Pick<V1Request<'deleteConfig'>, 'header' | 'query'>,
  id: LayerId,
  { mayReplace } = { mayReplace: true },
): WriteOptions['precondition'] {
  const { ifVersion } = request.query;
  const ifMatch = parseEtags(request.header('if-match'), 'If-Match');
  const ifNoneMatch = parseEtags(request.header('if-none-match'), 'If-None-Match');
  if ((ifVersion ?? ifMatch ?? ifNoneMatch) === undefined) return undefined;

  return (current, isUnderWay) => {
    // Only a client that names the version of a change under way has shown that it knows what it replaces.
    if (isUnderWay && (!mayReplace || ifVersion === undefined)) return false;
    if (ifVersion !== undefined && ifVersion !== (current?.version ?? 0)) return false;

    const matches = (list: NonNullable<typeof ifMatch>) =>
      list === '*' ? current !== undefined : listTags(list).some((tag) => namesVersion(tag, id, current));
    return (
      (ifMatch === undefined || matches(ifMatch)) && (ifNoneMatch === undefined || !matches(ifNoneMatch))
    );
  };
}

function decodeBody(bytes: Uint8Array): string {
  try {
    return decodeVerbatim(bytes);
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    throw new KvError('BAD_REQUEST', {
      detail: error.message,
      extra: { mistakes: [{ cause: error.message }] },
    });
  }
}

/** `fetch` and other clients send any string as `text/plain`. JSON would then reach the readers as one string. */
async function chooseFormat(
  { configs }: V1Context,
  request: V1Request<'putConfig'>,
  bytes: Uint8Array,
): Promise<ConfigFormat> {
  const format = findFormatOfMediaType(request.header('content-type') ?? '') ?? 'json';
  // Generated clients send every body as a stream of bytes.
  if (format === 'binary') return isBinary(bytes) ? format : 'json';
  if (format !== 'text') return format;

  const text = decodeBody(bytes);
  const isMislabeled = /^\s*[[{]/.test(text) && (await configs.worker.run(request.call, 'isJson', text));
  if (!isMislabeled) return format;

  throw badRequest(
    'the body is JSON, but its Content-Type is text/plain: send application/json, or add ?format=text if readers are to get one string',
  );
}
