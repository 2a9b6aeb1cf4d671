import { type LoginResult, parseSeconds, type ScopedToken } from '@muster/contract';
import { headerMap, type Reply } from '../../http/reply.ts';
import { TOKEN_LIMITS } from '../../tokens/token-format.ts';
import type { V1Context } from '../context/context.ts';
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

export async function createToken(context: V1Context, request: V1Request<'createToken'>): Promise<Reply> {
  const asked = await request.json(Math.min(ANONYMOUS_BYTES, context.limits.bodyBytes));
  const { services = [], prefixes = [], ttl = TOKEN_LIMITS.ttlDefaultSeconds } = asked;
  const ofServices = services.map((name) => context.registry.getPrefix(request.ns, name));
  const ttlSeconds = parseSeconds(ttl) as number;
  const { token, expiresAtSeconds } = await context.api.createToken(
    { prefixes: [...ofServices, ...prefixes], ttlSeconds },
    request.call,
  );
  const body: ScopedToken = {
    token,
    expiresAt: new Date(expiresAtSeconds * 1000).toISOString(),
    ttl: ttlSeconds,
  };
  return json(body, 200, headerMap({ 'cache-control': 'no-store' }));
}
