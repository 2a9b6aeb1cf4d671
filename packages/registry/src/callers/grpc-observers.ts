/** Tells drains about the clients that watch a service over gRPC. A stand-alone gateway reports its own clients. */
import { binaryString } from '@muster/base';
import type { EtcdApi, WatchSink } from '@muster/kv';
import { serviceOfPrefix } from '@muster/services';
import type { Observers } from './observers.ts';

/** The key prefix of a service is never longer than this. */
const PREFIX_BYTES_MAX = 512;

/**
 * Returns a `watch` that enters watches of one service, or of a namespace's services, as observers that
 * acknowledge nothing. A watch counts once it has been created, so a client without permission leaves no trace.
 */
export function observeWatches(api: EtcdApi, getObservers: () => Observers): Pick<EtcdApi, 'watch'> {
  const watch: EtcdApi['watch'] = (request, sink, options) => {
    const { key, rangeEnd } = request;
    const service = rangeEnd?.length && key.length <= PREFIX_BYTES_MAX && serviceOfPrefix(binaryString(key));
    if (!service || options?.calls === false) return api.watch(request, sink, options);
    const { impersonate, certificateName, token } = options ?? {};
    const user = impersonate ?? certificateName;
    const followed = {
      ...service,
      token: impersonate ? undefined : token,
      credentials: user ? { user } : undefined,
    };
    let leave: ((isLost: boolean) => void) | undefined;
    const observed: WatchSink = (response) => {
      if (response.type === 'created') leave = getObservers().add(followed, { client: '', address: '' });
      else if (response.type === 'canceled') leave?.(false);
      return sink(response);
    };
    const handle = api.watch(request, observed, options);
    const cancel = handle.cancel.bind(handle);
    handle.cancel = () => {
      leave?.(false);
      cancel();
    };
    return handle;
  };
  return { watch };
}
