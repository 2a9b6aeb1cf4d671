import proxy from '@grpc/grpc-js/build/src/http_proxy.js';

/**
 * Keeps addresses of this scheme away from `grpc_proxy`, `https_proxy` and `http_proxy`. grpc-js would give the proxy
 * the service's name as a host and never ask the resolver. It has no hook for that, so this wraps one of its functions.
 */
export function bypassProxy(scheme: string): void {
  const usual = proxy.mapProxyName;
  const mapProxyName: typeof usual = (target, options) =>
    usual(target, target.scheme === scheme ? { ...options, 'grpc.enable_http_proxy': 0 } : options);
  Object.assign(proxy, { mapProxyName });
}
