/** Makes the client of a cluster keep the promises that a member's own store keeps, whichever release of etcd the cluster runs. */
import type { Clock } from '@muster/base';
import { unless } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { withKeyLeases } from './key-leases.ts';
import type { UpstreamEtcd } from './upstream.ts';
import { withClusterLimits } from './upstream-limits.ts';

type RemoteStore = {
  /** The store at the end of the chain of interceptors. */
  readonly store: EtcdApi;
  /** The connection for the calls of clients. */
  readonly clients: EtcdApi;
  /** The connection for the gateway's own work. It is the clients' one, unless that work has a login of its own. */
  readonly own: EtcdApi;
};

export function buildRemoteStore(upstream: UpstreamEtcd, clock: Clock): RemoteStore {
  const { remote, tokenRemote } = upstream;
  const adapt = (api: EtcdApi) => withKeyLeases(withClusterLimits(api, clock), () => upstream.omitsLeases);
  const clients = adapt(remote.api);
  const own = tokenRemote === remote ? clients : adapt(tokenRemote.api);
  return { store: withStatusForAll(clients, own, upstream), clients, own };
}

/** etcd 3.6.0 to 3.6.11 deny their status to valid logins but root's. Other releases tell it to them, and so does the gateway if `own` is root. */
function withStatusForAll(api: EtcdApi, own: EtcdApi, upstream: UpstreamEtcd): EtcdApi {
  if (own === api) return api;
  const status: EtcdApi['status'] = async (options = {}) => {
    if (upstream.isMuster) return api.status(options);
    const { token: _, ...ownOptions } = options;
    return (await unless('PERMISSION_DENIED', api.status(options))) ?? own.status(ownOptions);
  };
  return { ...api, status };
}
