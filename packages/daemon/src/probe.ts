/** Makes the probes of the registry's health checks, and only to the networks that the operator has allowed. */
import type { LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { type Clock, waitAtMost } from '@muster/base';
import { isWildcard } from '@muster/contract';
import { probeGrpc, probeHttp, probeTcp, sharedLookup } from '@muster/probes';
import type { HealthProbe, HealthProbeResult, ProbeRequest } from '@muster/registry/health-checks';

const HEADERS = { 'user-agent': 'muster-health-check' };
/** As in Kubernetes, certificates are not verified. Instances seldom have one for their address. */
const TLS = { rejectUnauthorized: false };
/** These errors say that this server lacks descriptors, ports or memory, and nothing about the instance. */
const OWN_TROUBLE = /\b(EMFILE|ENFILE|EADDRNOTAVAIL|ENOBUFS|ENOMEM)\b/;
export const NO_SUCH_NAME = ['ENOTFOUND', 'ENODATA'];

/** A host name is resolved once for each probe, and the connection goes only to those of its addresses that are allowed. */
export function probeWithin(
  isAllowed: (address: string) => boolean,
  clock: Clock,
  lookup: LookupFunction = sharedLookup,
): HealthProbe {
  return async (request) => {
    const { host, timeoutMs } = request;
    const found = isIP(host)
      ? [{ address: host, family: isIP(host) }]
      : await waitAtMost(clock, timeoutMs, resolve(host, lookup));
    if (typeof found === 'string' && NO_SUCH_NAME.includes(found))
      return { health: 'critical', reason: `the name ${host} has no address (${found})` };
    if (!Array.isArray(found))
      return notProbed(`the name ${host} cannot be resolved (${found ?? 'no answer'})`);
    // A connection to the wildcard address reaches this machine.
    const named = found.filter(({ address }) => !isWildcard(address));
    if (named.length === 0) return { health: 'critical', reason: `${host} is a wildcard address` };
    const allowed = named.filter(({ address }) => isAllowed(address));
    if (allowed.length > 0) return probeAt(allowed, request);
    const [address] = named.map((resolved) => resolved.address).sort();
    const shown = address === host ? host : `${host} (${address})`;
    return notProbed(`${shown} is in no allowed network: add its network to --health-check-networks`);
  };
}

const notProbed = (why: string): HealthProbeResult => ({ health: 'unknown', reason: `not probed: ${why}` });

/** Resolves with the addresses, or with the code of the error. */
export function resolve(host: string, lookup: LookupFunction): Promise<LookupAddress[] | string> {
  return new Promise((done) =>
    lookup(host, { all: true }, (error, found) =>
      done(error ? String(error.code) : (found as LookupAddress[])),
    ),
  );
}

async function probeAt(addresses: LookupAddress[], request: ProbeRequest): Promise<HealthProbeResult> {
  const { host, port, timeoutMs, tls, check } = request;
  const [{ address, family }] = addresses as [LookupAddress];
  // Node expects the answer later, when its socket has listeners for errors.
  const lookup: LookupFunction = (_, { all }, answer) =>
    setImmediate(() => (all ? answer(null, addresses) : answer(null, address, family)));
  const headers = { ...HEADERS, ...check.headers };
  const target = { host, port, timeoutMs, lookup, tls: tls ? TLS : undefined, headers };
  const { health, reason } = await (check.http !== undefined
    ? probeHttp(target, check.http)
    : check.grpc !== undefined
      ? probeGrpc(target, typeof check.grpc === 'string' ? check.grpc : '')
      : probeTcp(target));
  // Every reader of the instance sees the reason, so it must not quote what a server has said.
  const told = reason.replace(/(: gRPC status \d*).*/s, '$1');
  const outcome = told.slice(told.lastIndexOf(`:${port}: `));
  return health === 'critical' && OWN_TROUBLE.test(outcome) ? notProbed(told) : { health, reason: told };
}
