import type { experimental } from '@grpc/grpc-js';
import type { Instance, ServiceView } from '@muster/sdk';

/** An instance as a load balancing policy sees it. The built-in policies of grpc-js use only the address. */
export type MusterEndpoint = experimental.Endpoint & {
  readonly service: string;
  readonly id: string;
  readonly weight: number;
  readonly zone?: string;
  readonly lane?: string;
  /** The other cluster that it is in. */
  readonly cluster?: string;
  /** It gets calls only if neither a local nor a remote instance that serves has a connection. */
  readonly isLastResort?: true;
};

/**
 * Returns the instances that may get calls. Draining instances are included only if no other is left. Those to which no route leads
 * stand in for the others. With remote instances, all are included, because only the connections show which can be reached.
 */
export function toEndpoints(view: ServiceView): readonly MusterEndpoint[] {
  const { instances } = view.explain();
  const hasRemote = instances.some(({ instance }) => instance.cluster);
  return instances.flatMap(({ called, instance }) => {
    const { lane, url = '', status, health, weight, suspect } = instance;
    if (called) return toEndpoint(instance);
    if (!(lane || hasRemote || view.routes.length > 0) || weight <= 0 || !isUrl(url)) return [];
    if (status === 'up' && health !== 'critical' && !suspect) return toEndpoint(instance);
    const isLastResort = hasRemote && !lane && (status === 'up' || status === 'draining');
    return isLastResort ? { ...toEndpoint(instance), isLastResort } : [];
  });
}

/** A direct write to the store bypasses the registry's validation. */
function isUrl(text: string): boolean {
  try {
    return Boolean(new URL(text));
  } catch {
    return false;
  }
}

export function toEndpoint({ service, id, url, weight, zone, lane, cluster }: Instance): MusterEndpoint {
  const { hostname, port, protocol } = new URL(url as string);
  // gRPC defaults to port 443.
  const usual = protocol === 'http:' ? 80 : 443;
  const address = { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? usual : Number(port) };
  return {
    addresses: [address],
    service,
    id,
    weight,
    ...(zone !== undefined && { zone }),
    ...(lane && { lane }),
    ...(cluster && { cluster }),
  };
}
