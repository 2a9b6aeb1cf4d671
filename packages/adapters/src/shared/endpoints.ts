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
  /** It is above 0 and may have a fraction. */
  readonly weight: number;
};

/** Returns where an instance gets calls, or `undefined` if it gets none. Several instances may have the same host and port. */
export function findEndpoint(instance: Instance): Endpoint | undefined {
  const location = isServing(instance) ? hostAndPort(instance) : undefined;
  if (location === undefined) return undefined;
  const host = location.host === 'localhost' ? '127.0.0.1' : location.host;
  return { host, family: isIP(host) as Endpoint['family'], port: location.port, weight: instance.weight };
}
