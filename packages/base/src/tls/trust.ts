/**
 * Returns options of Node's TLS that trust every authority in `ca`, as Go and therefore etcd and Kubernetes do. By default Node trusts an
 * intermediate authority only together with its root.
 */
export function trustListed<Options extends { readonly ca?: unknown }>(options: Options): Options {
  // Without `ca`, the flag would make Node copy all its own authorities for each connection.
  return options.ca ? { ...options, allowPartialTrustChain: true } : options;
}
