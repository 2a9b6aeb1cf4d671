import type { LoginResult } from '@muster/contract';
import { headerMap, type Reply } from '../../middleware/reply.ts';
import { sourceOf } from '../../middleware/source.ts';
import type { V1Context } from '../context.ts';
import { json } from '../responses.ts';
import { ANONYMOUS_BYTES, type V1Request } from '../router.ts';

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
