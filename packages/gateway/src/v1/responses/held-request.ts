import { onAbort } from '@muster/base';
import type { V1Context } from '../context/context.ts';
import type { OperationId, V1Request } from '../routing/router.ts';

/** How long a request may wait. The signal ends the wait sooner. */
type Patience = { readonly ms: number; readonly signal: AbortSignal };

/** Counts a request among the long polls while `wait` runs. Its signal fires when the client leaves or the server stops. */
export async function holdRequest<T>(
  context: V1Context,
  request: Pick<V1Request<OperationId>, 'call' | 'signal'>,
  waitMs: number,
  wait: (patience: Patience) => Promise<T>,
): Promise<T> {
  const ms = Math.min(waitMs, context.limits.longPollSeconds * 1000);
  const release = new AbortController();
  const ends = [
    ...(ms > 0 ? [context.takeStream(request.call)] : []),
    context.onRelease(() => release.abort()),
    onAbort(request.signal(), () => release.abort()),
  ];

  try {
    return await wait({ ms, signal: release.signal });
  } finally {
    for (const end of ends) end();
  }
}
