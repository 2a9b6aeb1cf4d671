/** Gives a probe the values of its check's headers, which the instance's document lacks. */
import { utf8 } from '@muster/base';
import { unless } from '@muster/contract';
import { CHECK_SECRETS_PREFIX } from '@muster/services';
import { findKeyId } from '@muster/store-access/keyring';
import type { ServerSession } from '../election/session.ts';
import type { SecretKeys } from '../secrets/secret-keys.ts';
import { decodeSecrets } from '../store/check-secrets.ts';
import type { HealthProbe } from './prober.ts';
import type { HealthProbeResult } from './results.ts';

const NOT_PERMITTED: HealthProbeResult = {
  health: 'unknown',
  reason: `not probed: for the check's headers, --health-check-user needs read on the prefix ${CHECK_SECRETS_PREFIX}`,
};
const NOT_STORED: HealthProbeResult = {
  health: 'unknown',
  reason: "not probed: the check's headers were not given for this address: register the instance again",
};

/** Returns a probe that reads the headers each time, so a new secret applies at once. It rejects if the store does not answer. */
export function withHeaders(session: ServerSession, keys: SecretKeys, probe: HealthProbe): HealthProbe {
  return async (request) => {
    if (!request.secretsKey) return probe(request);
    const key = utf8(request.secretsKey);
    const found = await unless('PERMISSION_DENIED', session.range({ key }));
    if (!found) return NOT_PERMITTED;
    const [kv] = found.kvs;
    if (!kv) return NOT_STORED;

    const keyId = findKeyId(kv.value);
    if (keyId !== undefined && !keys.keyring.has(keyId))
      return { health: 'unknown', reason: `not probed: ${keys.describeMissing(keyId)}` };

    const clear = keyId === undefined ? kv.value : keys.keyring.decrypt(kv.value, request.secretsKey);
    const headers = clear && decodeSecrets(clear, request);
    return headers ? probe({ ...request, check: { ...request.check, headers } }) : NOT_STORED;
  };
}
