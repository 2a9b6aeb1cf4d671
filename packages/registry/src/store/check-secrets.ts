/**
 * The value under `toSecretsKey`: the headers of a check, and the destination that they were given for. Whoever may write
 * an instance's document can change its address, and must not get the headers sent there.
 */
import { orElse, utf8, utf8Text } from '@muster/base';
import { type HealthCheck, hostAndPort } from '@muster/contract';
import { parseCheck, type StoredInstance } from '@muster/services';

type Headers = NonNullable<HealthCheck['headers']>;

/** Where a check's probes go. `host` is a name or an IP address without brackets. */
export type CheckDestination = {
  readonly host: string;
  readonly port: number;
  readonly tls: boolean;
  readonly check: HealthCheck;
};

const TLS_SCHEMES = /^(https|grpcs|wss):/i;

/** Returns `undefined` unless the instance has a check, a host and a port. */
export function findDestination(stored: StoredInstance): CheckDestination | undefined {
  const { check, url = '' } = stored;
  const at = hostAndPort(stored);
  const port = check?.port ?? at?.port;
  if (!check || !at || !port) return undefined;
  return { host: at.host, port, tls: check.tls ?? TLS_SCHEMES.test(url), check };
}

const formatDestination = ({ host, port, tls, check }: CheckDestination): string =>
  JSON.stringify([host, port, tls, check.http, check.grpc]);

export function encodeSecrets(headers: Headers, destination: CheckDestination): Uint8Array {
  return utf8(JSON.stringify({ destination: formatDestination(destination), headers }));
}

/** Returns `undefined` unless the value holds valid headers for this destination. */
export function decodeSecrets(value: Uint8Array, destination: CheckDestination): Headers | undefined {
  const stored = orElse(() => JSON.parse(utf8Text(value)), undefined);
  if (stored?.destination !== formatDestination(destination)) return undefined;
  const check = parseCheck({ http: '/', headers: stored.headers });
  return Array.isArray(check) ? undefined : check.headers;
}
