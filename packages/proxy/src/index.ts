export { type ProxyOptions, ServiceProxy } from './proxy.ts';
export { splitAuthority } from './request-target.ts';
