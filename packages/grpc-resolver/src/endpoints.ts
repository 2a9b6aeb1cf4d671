import type { experimental } from '@grpc/grpc-js';
import type { Explanation, Instance } from '@muster/sdk';

/** An instance as a load balancing policy sees it. The built-in policies of grpc-js use only the address. */
export type MusterEndpoint = experimental.Endpoint & {
  readonly id: string;
  readonly weight: number;
  readonly zone?: string;
};

/** Returns the instances that should get calls. Draining instances are included only if no other is left. */
export function toEndpoints({ instances }: Explanation): readonly MusterEndpoint[] {
  return instances.filter(({ called }) => called).map(({ instance }) => toEndpoint(instance));
}

function toEndpoint({ id, url, weight, zone }: Instance): MusterEndpoint {
  const { hostname, port, protocol } = new URL(url as string);
  // gRPC defaults to port 443.
  const usual = protocol === 'http:' ? 80 : 443;
  const address = { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? usual : Number(port) };
  return { addresses: [address], id, weight, ...(zone !== undefined && { zone }) };
}
