import type { Precondition } from '@muster/registry';
import type { V1Context } from '../context/context.ts';
import { preconditionFailed } from '../responses/json-response.ts';
import { preconditionsHold, readPreconditions } from '../routing/preconditions.ts';
import type { OperationId, V1Request } from '../routing/router.ts';

/** Returns the check with which the registry evaluates a request's preconditions against the key that it is about to write. */
export function readPrecondition(
  context: V1Context,
  request: Pick<V1Request<OperationId>, 'header'>,
): Precondition | undefined {
  const conditions = readPreconditions(request);
  if (conditions === undefined) return undefined;
  return ({ kv, header }) => {
    if (!preconditionsHold(conditions, context.getEpoch(header), kv?.modRevision))
      throw preconditionFailed(context, kv, header);
  };
}
