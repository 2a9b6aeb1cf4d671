import type { experimental } from '@grpc/grpc-js';
import type { Instance, ServiceView } from '@muster/sdk';

/** An instance as a load balancing policy sees it. The built-in policies of grpc-js use only the address. */
export type MusterEndpoint = experimental.Endpoint & {
  readonly id: string;
  readonly weight: number;
  readonly zone?: string;
  readonly lane?: string;
};

/**
 * Returns the instances that may get calls. Draining instances are included only if no other is left. Those to which no route leads
 * stand in for the others.
 */
export function toEndpoints(view: ServiceView): readonly MusterEndpoint[] {
  const isInReserve = ({ lane, url, status, health, weight, suspect }: Instance) =>
    (lane || view.routes.length > 0) &&
    url &&
    status === 'up' &&
    health !== 'critical' &&
    weight > 0 &&
    !suspect;
  return view
    .explain()
    .instances.flatMap(({ called, instance }) =>
      called || isInReserve(instance) ? toEndpoint(instance) : [],
    );
}

export function toEndpoint({ id, url, weight, zone, lane }: Instance): MusterEndpoint {
  const { hostname, port, protocol } = new URL(url as string);
  // gRPC defaults to port 443.
  const usual = protocol === 'http:' ? 80 : 443;
  const address = { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? usual : Number(port) };
  return { addresses: [address], id, weight, ...(zone !== undefined && { zone }), ...(lane && { lane }) };
}
