export { CLIENT_LIMITS } from './limits.ts';
export type { ClientCredentials, ClientTls, ConnectOptions } from './options.ts';
export { connectEtcd, type RemoteEtcd } from './remote-etcd.ts';
