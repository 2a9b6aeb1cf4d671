import type { EtcdApi, EtcdCallOptions, WatchHandle, WatchRequest, WatchResponse } from '@muster/kv';

/** The most messages buffered for a slow consumer before the watch is paused. */
const QUEUE_MAX = 64;

/** Iterates over a watch, with backpressure. It ends on abort or after `canceled`. */
export async function* watchMessages(
  api: EtcdApi,
  request: WatchRequest,
  signal: AbortSignal,
  options: EtcdCallOptions = {},
  started?: (handle: WatchHandle) => void,
): AsyncGenerator<WatchResponse> {
  const queue: WatchResponse[] = [];
  let arrival = Promise.withResolvers<void>();
  const arrived = () => arrival.resolve();
  const sink = (response: WatchResponse) => {
    queue.push(response);
    arrived();
    return queue.length < QUEUE_MAX;
  };
  const handle = api.watch(request, sink, options);
  signal.addEventListener('abort', arrived, { once: true });
  started?.(handle);
  try {
    while (!signal.aborted) {
      const next = queue.shift();
      if (next) {
        if (queue.length === QUEUE_MAX - 1) handle.resume();
        yield next;
        if (next.type === 'canceled') return;
      } else {
        handle.resume();
        arrival = Promise.withResolvers();
        await arrival.promise;
      }
    }
  } finally {
    signal.removeEventListener('abort', arrived);
    handle.cancel();
  }
}
