/** Validates registrations. `musterctl service apply` uses this too, so that both accept the same. */
import {
  type HealthCheck,
  hostAndPort,
  type InstancePut,
  isInstanceHost,
  isInstanceUrl,
  isWildcard,
  parseCheck,
  parseSeconds,
  parseUrl,
  type StoredCheck,
} from '@muster/contract';
import type { Registration } from '@muster/registry';
import { badRequest } from '../../http/problem-details.ts';
import { type GatewayLimits, gatewayLimits } from '../../limits/gateway-limits.ts';
import { validateBody } from '../openapi/validate.ts';
import { namedLease } from '../params/keys.ts';

type TtlLimits = Pick<
  GatewayLimits,
  'instanceTtlSeconds' | 'instanceTtlMinSeconds' | 'instanceTtlMaxSeconds'
>;

/** Checks a value against the schema and all other rules. Throws BAD_REQUEST, whose detail begins with `body /<field>`. */
export function parseRegistration(value: unknown): Registration {
  validateBody({ $ref: '#/components/schemas/InstancePut' }, value);
  return toRegistration(gatewayLimits(), value as InstancePut);
}

/** Checks what the schema cannot. Throws BAD_REQUEST. */
export function toRegistration(limits: TtlLimits, put: InstancePut): Registration {
  const ttlSeconds = parseInstanceTtl(limits, put.ttl);
  const lease = put.leaseId === undefined ? undefined : namedLease(put.leaseId, 'body /leaseId');
  if (put.url !== undefined && !isInstanceUrl(put.url))
    throw badRequest('body /url: a URL such as http://10.0.0.7:8080 expected');
  if (put.address !== undefined && !isInstanceHost(put.address)) {
    const detail = 'body /address: the name or the IP address of a host expected, such as 10.0.0.7';
    throw badRequest(detail);
  }
  for (const field of ['url', 'address'] as const) {
    const target = put[field];
    if (target === undefined || !isWildcard(target)) continue;
    const expected = 'the address at which callers reach the instance expected, such as 10.0.0.7';
    throw badRequest(
      `body /${field}: ${target} is a wildcard address, which is only for listening: ${expected}`,
    );
  }
  if (put.url?.includes(':0') && parseUrl(put.url)?.port === '0')
    throw badRequest('body /url: the port that the server has been given expected, instead of 0');
  if (put.permanent && (put.ttl ?? put.leaseId) !== undefined)
    throw badRequest(
      'body /permanent: neither ttl nor leaseId expected, because a permanent instance has no lease',
    );
  return { put: put.check ? { ...put, check: toStoredCheck(put, put.check) } : put, ttlSeconds, lease };
}

function toStoredCheck(put: InstancePut, given: HealthCheck): StoredCheck {
  const check = parseCheck(given);
  if (typeof check === 'string') throw badRequest(`body /check${check}`);
  const at = hostAndPort(put);
  if (at === undefined || (check.port ?? at.port) === undefined)
    throw badRequest(
      'body /check: a host and a port to probe expected: give address and port, or a url with both',
    );
  return check;
}

function parseInstanceTtl(limits: TtlLimits, ttl: string | number | undefined): number {
  const { instanceTtlSeconds, instanceTtlMinSeconds: least, instanceTtlMaxSeconds: most } = limits;
  const seconds = ttl === undefined ? instanceTtlSeconds : (parseSeconds(ttl) as number);
  if (seconds < least || seconds > most) {
    throw badRequest(`body /ttl: ${seconds} s given, ${least} to ${most} s expected`, [
      { in: 'body', pointer: '/ttl', expected: `${least} to ${most} seconds` },
    ]);
  }
  return seconds;
}
