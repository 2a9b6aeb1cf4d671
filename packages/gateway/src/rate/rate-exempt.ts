import { binaryString } from '@muster/base';
import { METHODS } from '@muster/etcd';
import type { EtcdApi, RangeRequest } from '@muster/kv';
import { instanceOfKey } from '@muster/services';

/** Health checks read this key, which need not exist. */
export const PROBE_KEY = 'health';

function isExemptRead({ key, rangeEnd, keysOnly }: RangeRequest): boolean {
  if (rangeEnd?.length || key.length > KEY_BYTES_MAX) return false;
  const text = binaryString(key);
  return text === PROBE_KEY ? keysOnly === true : instanceOfKey(text) !== undefined;
}

/** No instance has a longer key. */
const KEY_BYTES_MAX = 1024;

/**
 * The reads that a stand-alone gateway makes for heartbeats and health checks, by gRPC path. They are told by what they
 * ask for, since anybody could claim to be a gateway. Anybody can already cause them without limit over HTTP.
 */
export const RATE_EXEMPT_CALLS = new Map<string, (request: unknown) => boolean>([
  [METHODS.range.path, (request) => isExemptRead(request as RangeRequest)],
  [METHODS.alarm.path, (request) => (request as Parameters<EtcdApi['alarm']>[0]).action === 'get'],
  [METHODS.status.path, () => true],
  [METHODS.authStatus.path, () => true],
]);
