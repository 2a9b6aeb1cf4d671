export { CLIENT_LIMITS } from './limits.ts';
export type { ClientCredentials, ClientTls, EtcdConnectOptions } from './options.ts';
export { connectEtcd, type RemoteEtcd } from './remote-etcd.ts';
