/** `/v1/leases`. An expired lease is reported as 410, where etcd answers with a TTL of 0 or -1. */
import { sortInSteps } from '@muster/base';
import { idToHex, KvError, leaseIdFromHex, parseSeconds } from '@muster/contract';
import { ITEM_BYTES, LEASE_ID_BYTES } from '@muster/etcd';
import type { ResponseHeader } from '@muster/kv';
import type { V1Context } from '../context.ts';
import { keyName } from '../entries.ts';
import { badRequest, problemOf } from '../errors.ts';
import { jsonOfParts, jsonParts, laterEach } from '../long-json.ts';
import { json, storeHeaders } from '../responses.ts';
import type { V1Request } from '../router.ts';

/** A batch renews this many leases in one turn of `V1Context.renewals`. */
const RENEWED_AT_ONCE = 50;

export async function grantLease(context: V1Context, request: V1Request<'grantLease'>): Promise<Response> {
  const body = await request.json();
  const ttlSeconds = parseSeconds(body.ttl) as number;
  if (ttlSeconds === 0) throw badRequest('body /ttl: at least one second expected');
  const id = body.id === undefined ? 0n : (leaseIdFromHex(body.id) as bigint);
  const granted = await context.api.leaseGrant({ id, ttlSeconds }, request.call);
  const headers = leaseHeaders(context, granted.header);
  const hex = idToHex(granted.id);
  headers.set('location', `/v1/leases/${hex}`);
  return json({ id: hex, ttl: granted.ttlSeconds, grantedTtl: granted.ttlSeconds }, 201, headers);
}

export async function listLeases(context: V1Context, request: V1Request<'listLeases'>): Promise<Response> {
  const { header, leases } = await context.api.leaseLeases(request.call);
  const sorted = await context.inSlices(request.call, sortInSteps(leases, inHexOrder));
  const body = { leases: laterEach(sorted, idToHex) };
  const heldBytes = leases.length * LEASE_ID_BYTES;
  return jsonOfParts(context, request.hono, jsonParts(body), heldBytes, leaseHeaders(context, header));
}

/** Hex ids are unsigned, so negative ones come last. */
function inHexOrder(a: bigint, b: bigint): number {
  const haveSameSign = a < 0n === b < 0n;
  return a < b === haveSameSign ? -1 : 1;
}

export async function getLease(context: V1Context, request: V1Request<'getLease'>): Promise<Response> {
  const id = leaseId(request.path('id'));
  const lease = await context.api.leaseTimeToLive({ id, keys: request.query.keys === true }, request.call);
  if (lease.ttlSeconds < 0) throw gone(id);
  const body = {
    id: idToHex(lease.id),
    ttl: lease.ttlSeconds,
    grantedTtl: lease.grantedTtlSeconds,
    ...(request.query.keys ? { keys: laterEach(lease.keys, keyName) } : {}),
  };
  const heldBytes = lease.keys.reduce((sum, key) => sum + ITEM_BYTES + key.length, 0);
  return jsonOfParts(context, request.hono, jsonParts(body), heldBytes, leaseHeaders(context, lease.header));
}

export async function revokeLease(context: V1Context, request: V1Request<'revokeLease'>): Promise<Response> {
  const { header } = await context.api.leaseRevoke({ id: leaseId(request.path('id')) }, request.call);
  return new Response(null, { status: 204, headers: leaseHeaders(context, header) });
}

export async function keepAliveLease(
  context: V1Context,
  request: V1Request<'keepAliveLease'>,
): Promise<Response> {
  const id = leaseId(request.path('id'));
  const { header, ttlSeconds } = await context.api.leaseKeepAlive({ id }, request.call);
  if (ttlSeconds <= 0) throw gone(id);
  return json({ id: idToHex(id), ttl: ttlSeconds }, 200, leaseHeaders(context, header));
}

export async function keepAliveLeases(
  context: V1Context,
  request: V1Request<'keepAliveLeases'>,
): Promise<Response> {
  const { ids } = await request.json();
  if (ids.length > context.limits.keepaliveIds) {
    throw badRequest(`body /ids: at most ${context.limits.keepaliveIds} expected`);
  }
  const deadlineMs = context.clock.nowMs() + (request.call.timeoutMs ?? context.limits.deadlineMs);
  const one = async (text: string) => {
    const id = leaseId(text);
    try {
      const timeoutMs = Math.ceil(deadlineMs - context.clock.nowMs());
      if (timeoutMs <= 0) throw new KvError('TIMEOUT');
      const { ttlSeconds } = await context.api.leaseKeepAlive({ id }, { ...request.call, timeoutMs });
      return { id: idToHex(id), ttl: Math.max(0, ttlSeconds) };
    } catch (error) {
      const problem = problemOf(error);
      // A refused token concerns the whole request, and clients log in again only after a 401.
      if (problem.status === 401) throw error;
      return { id: idToHex(id), ttl: 0, problem };
    }
  };
  const results: Awaited<ReturnType<typeof one>>[] = [];
  const { caller } = request.call;
  const renew = (some: readonly string[]) => {
    if (caller?.over) throw new KvError('CANCELED');
    return Promise.all(some.map(one));
  };
  for (let at = 0; at < ids.length; at += RENEWED_AT_ONCE) {
    const some = ids.slice(at, at + RENEWED_AT_ONCE);
    // Past the deadline, `renew` reports a timeout for each lease without calling the store.
    const patience = {
      clock: context.clock,
      timeoutMs: deadlineMs - context.clock.nowMs(),
      giveUp: () => renew(some),
    };
    results.push(...(await context.renewals.run(caller, () => renew(some), patience)));
  }
  return json({ results }, 200, new Headers({ 'cache-control': 'no-store' }));
}

function leaseId(text: string): bigint {
  return leaseIdFromHex(text) as bigint;
}

function leaseHeaders(context: V1Context, header: ResponseHeader): Headers {
  const headers = storeHeaders(context, header);
  headers.set('cache-control', 'no-store');
  return headers;
}

function gone(id: bigint): KvError {
  return new KvError('LEASE_NOT_FOUND', {
    detail: `lease ${idToHex(id)} has expired, was revoked or never existed`,
  });
}
