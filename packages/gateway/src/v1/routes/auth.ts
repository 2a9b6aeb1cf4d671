import type { LoginResult } from '@muster/contract';
import { headerMap, type Reply } from '../../http/reply.ts';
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
