import type { Clock } from '@muster/base';
import type { EtcdApi, EtcdCallOptions, WatchHandle } from '@muster/kv';

/**
 * Makes a store in this process behave as one across a network. Nothing is `internal`, the responses of a watch come late,
 * and a watch learns of no revision without a response. `store` is asked at each call, and a watch on a former one is silent.
 */
export function remote(
  store: () => Pick<EtcdApi, 'range' | 'watch'>,
  clock: Clock,
  delayMs: () => number,
): EtcdApi {
  const outside = (options?: EtcdCallOptions): EtcdCallOptions => ({ ...options, internal: false });
  const api: Pick<EtcdApi, 'range' | 'watch'> = {
    range: (request, options) => store().range(request, outside(options)),
    watch(request, sink, options) {
      let isCanceled = false;
      const inner: WatchHandle = store().watch(
        request,
        (response) => {
          clock.schedule(delayMs(), () => !isCanceled && sink(response) && inner.resume());
          return false;
        },
        outside(options),
      );
      return {
        nextRevision: request.startRevision ?? 0,
        resume: () => inner.resume(),
        requestProgress: () => inner.requestProgress(),
        cancel() {
          isCanceled = true;
          inner.cancel();
        },
      };
    },
  };
  return api as EtcdApi;
}
