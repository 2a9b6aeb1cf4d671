import { isIP } from 'node:net';
import { hostAndPort, type Instance, isServing } from '@muster/contract';

/** A place that gets calls. */
export type Endpoint = {
  /** A lowercase host name or an IP address, without brackets. `localhost` has become 127.0.0.1. */
  readonly host: string;
  /** 0 for a host name. */
  readonly family: 0 | 4 | 6;
  /** Absent if a URL has none and its scheme has no default. */
  readonly port: number | undefined;
  /** The highest weight of the instances here. It is above 0 and may have a fraction. */
  readonly weight: number;
};

/** Returns where the serving ones among the instances are, in their order. Those at one host and port are merged. */
export function endpointsOf(instances: Iterable<Instance>): Endpoint[] {
  const found = new Map<string, Endpoint>();
  for (const instance of instances) {
    const location = isServing(instance) ? hostAndPort(instance) : undefined;
    if (location === undefined) continue;
    const host = location.host === 'localhost' ? '127.0.0.1' : location.host;
    const key = `${location.port} ${host}`;
    const weight = Math.max(instance.weight, found.get(key)?.weight ?? 0);
    found.set(key, { host, family: isIP(host) as Endpoint['family'], port: location.port, weight });
  }
  return [...found.values()];
}
