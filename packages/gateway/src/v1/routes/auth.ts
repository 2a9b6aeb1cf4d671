import type { LoginResult } from '@muster/contract';
import { sourceOf } from '../../http/node-bindings.ts';
import { headerMap, type Reply } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { json } from '../responses/json-response.ts';
import { ANONYMOUS_BYTES, type V1Request } from '../routing/router.ts';

export async function login(context: V1Context, request: V1Request<'login'>): Promise<Reply> {
  const { name, password } = await request.json(Math.min(ANONYMOUS_BYTES, context.limits.bodyBytes));
  const { timeoutMs, caller } = request.call;
  const source = sourceOf(request.hono);
  const { token } = await context.api.authenticate(
    { name, password },
    {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(source === undefined ? {} : { source }),
      ...(caller && { caller }),
    },
  );
  const body: LoginResult = { token };
  return json(body, 200, headerMap({ 'cache-control': 'no-store' }));
}
