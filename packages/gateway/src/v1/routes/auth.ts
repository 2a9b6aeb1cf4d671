import { listLayers } from '@muster/configs';
import {
  type CurrentUser,
  type IssuerList,
  isPrefixPattern,
  KvError,
  type LoginResult,
  NO_PASSWORD_LOGIN,
  parseSeconds,
  ROOT,
  type ScopedToken,
  toClientUser,
  toConfigLayerKey,
  toLaneNamespace,
  unless,
} from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { emptyReply, headerMap, type Reply } from '../../http/reply.ts';
import { withoutCredentials } from '../../tokens/token-checker.ts';
import { type Claims, readClaims, TOKEN_LIMITS } from '../../tokens/token-format.ts';
import type { V1Context, V1Deps } from '../context/context.ts';
import { json } from '../responses/json-response.ts';
import { ANONYMOUS_BYTES, type V1Request } from '../routing/router.ts';

export async function login(context: V1Context, request: V1Request<'login'>): Promise<Reply> {
  const { name, password } = await request.json(Math.min(ANONYMOUS_BYTES, context.limits.bodyBytes));
  // A login must succeed whatever token and epoch the request carries.
  const { token: _, epoch: __, ...call } = context.leaderlessCall(request.call);
  const { token } = await context.api.authenticate({ name, password }, call);
  const body: LoginResult = { token };
  return json(body, 200, headerMap({ 'cache-control': 'no-store' }));
}

const NO_TOKEN = 'send the token that is to be ended as `Authorization: Bearer TOKEN`';
/** A backend may build a prefix from its visitor's text, so a star must not widen it. */
const NO_STAR = 'prefixes: expected the beginnings of keys without a star at the end, such as app/';
const NO_LOGOUTS =
  'the cluster behind this gateway cannot end a token, because it is etcd or an earlier Muster: the token stays valid until it expires, or until its user gets a new password';

export async function logout(
  context: V1Context,
  { identities }: V1Deps,
  request: V1Request<'logout'>,
): Promise<Reply> {
  const { epoch: _, ...call } = request.call;
  // A stand-alone gateway would send a token of its own in place of a missing one, or of a certificate.
  if (!call.token) throw new KvError('USER_EMPTY', { detail: NO_TOKEN });
  if (identities?.covers(call.token)) {
    // An invalid login gets the refusal that it gets everywhere.
    await context.checkLogin(call);
    throw new KvError('NOT_CAPABLE', { detail: NO_PASSWORD_LOGIN });
  }
  const ended = await unless('UNIMPLEMENTED', context.api.logout(call));
  if (!ended) throw new KvError('NOT_CAPABLE', { detail: NO_LOGOUTS });
  return emptyReply(204, headerMap({ 'cache-control': 'no-store' }));
}

export async function createToken(context: V1Context, request: V1Request<'createToken'>): Promise<Reply> {
  const asked = await request.json(Math.min(ANONYMOUS_BYTES, context.limits.bodyBytes));
  const { services = [], configs = [], prefixes = [], ttl = TOKEN_LIMITS.ttlDefaultSeconds } = asked;
  if (prefixes.some(isPrefixPattern)) throw new KvError('BAD_REQUEST', { detail: NO_STAR });

  const ofServices = services.map((name) => context.registry.getPrefix(request.ns, name));
  const layers = listLayers({ names: configs, ns: request.ns, lane: request.query.lane });
  const keys = layers.map(({ name, ns, lane }) => toConfigLayerKey(name, toLaneNamespace(ns, lane)));
  const ttlSeconds = parseSeconds(ttl) as number;
  const { token, expiresAtSeconds } = await context.api.createToken(
    { prefixes: [...ofServices, ...prefixes], keys, ttlSeconds },
    request.call,
  );
  const { iat, exp } = readClaims(token) as Claims;
  const body: ScopedToken = {
    token,
    expiresAt: new Date(expiresAtSeconds * 1000).toISOString(),
    ttl: exp - iat,
  };
  return json(body, 200, headerMap({ 'cache-control': 'no-store' }));
}

export async function getUser(
  context: V1Context,
  deps: V1Deps,
  request: V1Request<'getUser'>,
): Promise<Reply> {
  const call = context.leaderlessCall(request.call);
  await context.refuseScopedToken(call);
  await context.checkLogin(call);
  const body: CurrentUser = await findCurrentUser(deps, call).catch((error) =>
    KvError.from(error).code === 'PERMISSION_DENIED' ? Promise.reject(error) : {},
  );
  const users = body.user && [body.user, ...(deps.identities?.listOtherUsers(call.token) ?? [])];
  const list = (user: string) => listPermissions(context, user, call);
  const permissions = request.query.permissions && users && (await Promise.all(users.map(list))).flat();
  return json(
    { ...body, ...(permissions && { permissions }) },
    200,
    headerMap({ 'cache-control': 'no-store' }),
  );
}

/** Every user may read its own roles. */
async function listPermissions({ api }: V1Context, name: string, call: EtcdCallOptions) {
  const { roles } = await api.userGet({ name }, call);
  if (roles.includes(ROOT)) return [{ permType: 'READWRITE', key: 'AA==', range_end: 'AA==' }];
  const found = await Promise.all(roles.map((role) => api.roleGet({ role }, call)));
  const encode = (key: Uint8Array = new Uint8Array()) => Buffer.from(key).toString('base64');
  return found
    .flatMap(({ permissions }) => permissions)
    .map(({ type, key, rangeEnd }) => ({
      permType: type.toUpperCase(),
      key: encode(key),
      range_end: encode(rangeEnd),
    }));
}

/** Rejects if it cannot tell, as a gateway may not. */
export async function findCurrentUser(
  { identities, identify }: Pick<V1Deps, 'identities' | 'identify'>,
  call: EtcdCallOptions,
): Promise<CurrentUser> {
  const found = await identities?.describe(call);
  if (found) return found;
  const user = await identify?.(identities?.covers(call.token) ? withoutCredentials(call) : call);
  return user === undefined ? {} : { name: toClientUser(user), user };
}

export async function listIssuers(
  context: V1Context,
  { identities }: V1Deps,
  request: V1Request<'listIssuers'>,
): Promise<Reply> {
  const call = withoutCredentials(context.leaderlessCall(request.call));
  const found = await unless('NOT_CAPABLE', Promise.resolve(identities?.listSignIns(call)));
  const body: IssuerList = {
    issuers: (found ?? []).map(({ url, audience, scopes }) => ({
      url,
      audience,
      ...(scopes && { scopes: [...scopes] }),
    })),
  };
  return json(body, 200, headerMap({ 'cache-control': 'no-store' }));
}
