/** Reads the store's history with a watch, which is the only way to see deletions. */
import type { Steps } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import { type StoreContext, toCancelError } from '@muster/etcd';
import type { CallOptions, Event, WatchRequest } from '@muster/kv';

export type ReplayOptions = {
  readonly call: CallOptions;
  /** The epoch of the store that the revisions belong to. */
  readonly epoch: string;
  /** The time on the context's clock at which the replay fails with DEADLINE. */
  readonly deadlineMs: number;
  /** Fires when the client has left. */
  readonly signal: AbortSignal | undefined;
};

const TOO_LONG =
  'the history is too long to search in this time: allow more with X-Timeout, or keep less with --auto-compaction-retention';

/**
 * Passes past events to `take`, whole revisions at a time, until it returns true or none is left. Rejects with COMPACTED
 * and its `compactRevision` if the start is no longer retained.
 */
export function replay(
  context: StoreContext,
  request: WatchRequest,
  { call, epoch, deadlineMs, signal }: ReplayOptions,
  take: (events: readonly Event[]) => Steps<boolean>,
): Promise<void> {
  const { api, clock } = context;
  return new Promise((resolve, reject) => {
    const end = (error?: unknown): void => {
      handle.cancel();
      clock.cancel(timer);
      signal?.removeEventListener('abort', leave);
      if (error) reject(error);
      else resolve();
    };
    const leave = () => end(new KvError('CANCELED'));
    const pass = async (events: readonly Event[]) =>
      (await context.inSlices(call, take(events))) ? end() : handle.resume();
    const handle = api.watch(
      request,
      (response) => {
        if (response.type === 'canceled') end(toCancelError(response, epoch));
        else if (formatEpoch(response.header) !== epoch) end(new KvError('FOREIGN_EPOCH'));
        // The answer comes when the watch has caught up.
        else if (response.type === 'created') handle.requestProgress();
        else if (response.type === 'progress') end();
        else pass(response.batch.events).catch(end);
        return response.type !== 'events';
      },
      context.watchCall(call),
    );
    const timer = clock.schedule(Math.max(0, deadlineMs - clock.nowMs()), () =>
      end(new KvError('DEADLINE', { detail: TOO_LONG })),
    );
    signal?.addEventListener('abort', leave);
    if (signal?.aborted) leave();
  });
}
