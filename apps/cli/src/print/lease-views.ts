import { idToHex } from '@muster/contract';
import type { LeaseGrantResult, LeaseTimeToLiveResult, WithHeader } from '@muster/kv';
import { goQuote } from './go-text.ts';
import { headerFields, headerMembers, responseMessage } from './header.ts';
import type { PrintView } from './printer.ts';

export function grantView(result: WithHeader<LeaseGrantResult>): PrintView {
  const { header, id, ttlSeconds } = result;
  return {
    simple: () => [`lease ${idToHex(id)} granted with TTL(${ttlSeconds}s)\n`],
    fields: () => [`${headerFields(header)}"ID" : ${id}\n"TTL" : ${ttlSeconds}\n`],
    json: () => ({ ...headerMembers(header), ID: id, TTL: ttlSeconds, Error: '' }),
    message: () => responseMessage('LeaseGrantResponse', header, { ID: id, TTL: ttlSeconds }),
  };
}

export function keepAliveView(result: WithHeader<LeaseGrantResult>): PrintView {
  const { header, id, ttlSeconds } = result;
  return {
    simple: () => [`lease ${idToHex(id)} keepalived with TTL(${ttlSeconds})\n`],
    fields: () => [`${headerFields(header)}"ID" : ${id}\n"TTL" : ${ttlSeconds}\n`],
    json: () => ({ ...headerMembers(header), ID: id, TTL: ttlSeconds }),
    message: () => responseMessage('LeaseKeepAliveResponse', header, { ID: id, TTL: ttlSeconds }),
  };
}

export function timeToLiveView(result: WithHeader<LeaseTimeToLiveResult>, withKeys: boolean): PrintView {
  const { header, id, ttlSeconds, grantedTtlSeconds, keys } = result;
  return {
    simple() {
      if (grantedTtlSeconds === 0 && ttlSeconds === -1) return [`lease ${idToHex(id)} already expired\n`];
      const text = `lease ${idToHex(id)} granted with TTL(${grantedTtlSeconds}s), remaining(${ttlSeconds}s)`;
      if (!withKeys) return [`${text}\n`];
      const list = keys.flatMap((key, i) => (i === 0 ? [key] : [' ', key]));
      return [`${text}, attached keys([`, ...list, '])\n'];
    },
    fields: () => [
      headerFields(header),
      `"ID" : ${id}\n"TTL" : ${ttlSeconds}\n"GrantedTTL" : ${grantedTtlSeconds}\n`,
      ...keys.map((key) => `"Key" : ${goQuote(key)}\n`),
    ],
    json: () => ({
      ...headerMembers(header),
      id,
      ttl: ttlSeconds,
      'granted-ttl': grantedTtlSeconds,
      keys: keys.length === 0 ? null : keys,
    }),
    message: () =>
      responseMessage('LeaseTimeToLiveResponse', header, {
        ID: id,
        TTL: ttlSeconds,
        grantedTTL: grantedTtlSeconds,
        keys,
      }),
  };
}

export function leasesView(result: WithHeader<{ readonly leases: readonly bigint[] }>): PrintView {
  const { header, leases } = result;
  return {
    simple: () => [`found ${leases.length} leases\n`, ...leases.map((id) => `${idToHex(id)}\n`)],
    fields: () => [headerFields(header), ...leases.map((id) => `"ID" : ${id}\n`)],
    json: () => ({ ...headerMembers(header), leases: leases.map((id) => ({ id })) }),
    message: () => responseMessage('LeaseLeasesResponse', header, { leases: leases.map((ID) => ({ ID })) }),
  };
}
