import { type ChannelOptions, experimental } from '@grpc/grpc-js';
import { bypassProxy } from './bypass-proxy.ts';
import { describeCalls } from './describe-calls.ts';
import { type ResolverClient, ServiceResolver } from './service-resolver.ts';
import { SharedViews } from './shared-views.ts';

export type { ResolverClient } from './service-resolver.ts';

/**
 * Lets every grpc-js client use an address such as `muster:///orders` to call the instances of `orders`. To use a
 * second registry, call this again with another `scheme`.
 */
export function registerResolver(
  muster: ResolverClient,
  { scheme = 'muster' }: { readonly scheme?: string } = {},
): void {
  const views = new SharedViews((name, signal) => {
    const { service, ...filter } = splitName(name);
    return muster.services.discover(service, { ...filter, signal });
  });

  class MusterResolver extends ServiceResolver {
    constructor(
      target: experimental.GrpcUri,
      listener: experimental.ResolverListener,
      options: ChannelOptions,
    ) {
      super({ registry: muster, views }, serviceIn(target), listener, options);
    }

    /** With TLS, the certificate must contain this name. */
    static getDefaultAuthority(target: experimental.GrpcUri): string {
      return splitName(serviceIn(target)).service;
    }
  }
  experimental.registerResolver(scheme, MusterResolver);
  bypassProxy(scheme);
  describeCalls(scheme, muster);
}

/** `orders.eu.cluster` asks for one cluster, also with the `.muster` of its host name. */
function splitName(name: string): { readonly service: string; readonly cluster?: string } {
  const [, service = name, cluster] = /^(.+)\.([^.]+)\.cluster(?:\.muster)?$/.exec(name) ?? [];
  return { service, ...(cluster && { cluster }) };
}

function serviceIn(target: experimental.GrpcUri): string {
  const { scheme, authority = '', path } = target;
  if (authority === '' && /^[^/*]+$/.test(path)) return path;
  throw new Error(
    `${experimental.uriToString(target)}: expected ${scheme}:///orders, with the name of a service`,
  );
}
