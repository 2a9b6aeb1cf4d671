/** `/v1/leases`. An expired lease is reported as 410, where etcd answers with a TTL of 0 or -1. */
import { sortInSteps } from '@muster/base';
import {
  idToHex,
  type KeptAlive,
  KvError,
  leaseIdFromHex,
  type Problem,
  parseSeconds,
} from '@muster/contract';
import { ITEM_BYTES, LEASE_ID_BYTES } from '@muster/etcd';
import type { EtcdCallOptions, ResponseHeader } from '@muster/kv';
import { badRequest, toProblem } from '../../http/problem-details.ts';
import { emptyReply, headerMap, type ReplyHeaders } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { keyName } from '../json/kv-entries.ts';
import { namedLease } from '../params/keys.ts';
import { json, storeHeaders } from '../responses/json-response.ts';
import { lazyMap, streamedJson } from '../responses/streamed-json.ts';
import type { Handlers } from '../routing/router.ts';

/** A batch renews this many leases with one permit of `V1Context.renewalBatches`. */
const RENEWED_AT_ONCE = 50;
/** A batch of this size costs little more than any request, so it needs no permit. A whole fleet may share one address. */
const SMALL_BATCH = 4;

export const LEASE_HANDLERS = {
  async grantLease(context, request) {
    const body = await request.json();
    const ttlSeconds = parseSeconds(body.ttl) as number;
    if (ttlSeconds === 0) throw badRequest('body /ttl: at least one second expected');
    const id = body.id === undefined ? 0n : namedLease(body.id, 'body /id');
    const granted = await context.api.leaseGrant({ id, ttlSeconds }, request.call);
    const headers = leaseHeaders(context, granted.header);
    const hex = idToHex(granted.id);
    headers.set('location', `/v1/leases/${hex}`);
    return json({ id: hex, ttl: granted.ttlSeconds, grantedTtl: granted.ttlSeconds }, 201, headers);
  },

  async listLeases(context, request) {
    const { header, leases } = await context.api.leaseLeases(request.call);
    const sorted = await context.inSlices(request.call, sortInSteps(leases, inHexOrder));
    const body = { leases: lazyMap(sorted, idToHex) };
    const heldBytes = leases.length * LEASE_ID_BYTES;
    return streamedJson(context, request.hono, body, heldBytes, leaseHeaders(context, header));
  },

  async getLease(context, request) {
    const id = leaseId(request.path('id'));
    const lease = await context.api.leaseTimeToLive({ id, keys: request.query.keys === true }, request.call);
    if (lease.ttlSeconds < 0) throw gone(id);
    const body = {
      id: idToHex(lease.id),
      ttl: lease.ttlSeconds,
      grantedTtl: lease.grantedTtlSeconds,
      ...(request.query.keys ? { keys: lazyMap(lease.keys, keyName) } : {}),
    };
    const heldBytes = lease.keys.reduce((sum, key) => sum + ITEM_BYTES + key.length, 0);
    return streamedJson(context, request.hono, body, heldBytes, leaseHeaders(context, lease.header));
  },

  async revokeLease(context, request) {
    const { header } = await context.api.leaseRevoke({ id: leaseId(request.path('id')) }, request.call);
    return emptyReply(204, leaseHeaders(context, header));
  },

  async keepAliveLease(context, request) {
    const id = leaseId(request.path('id'));
    const { header, ttlSeconds } = await context.api.leaseKeepAlive({ id }, request.call);
    if (ttlSeconds <= 0) throw gone(id);
    return json({ id: idToHex(id), ttl: ttlSeconds }, 200, leaseHeaders(context, header));
  },

  async keepAliveLeases(context, request) {
    const { ids } = await request.json();
    if (ids.length > context.limits.keepaliveIds) {
      throw badRequest(`body /ids: at most ${context.limits.keepaliveIds} expected`);
    }
    const { results } = await renewLeases(context, ids, request.call);
    const body = { results: lazyMap(results, (result) => result) };
    const headers = headerMap({ 'cache-control': 'no-store' });
    return streamedJson(context, request.hono, body, results.length * ITEM_BYTES, headers);
  },
} satisfies Partial<Handlers>;

/** Hex ids are unsigned, so negative ones come last. */
function inHexOrder(a: bigint, b: bigint): number {
  const haveSameSign = a < 0n === b < 0n;
  return a < b === haveSameSign ? -1 : 1;
}

/**
 * Renews leases, named in hexadecimal, each with a result of its own. `revision` is the store's, or 0 if it never answered.
 * Throws if the token is refused or the client has left.
 */
export async function renewLeases(context: V1Context, ids: readonly string[], call: EtcdCallOptions) {
  const renewals = new Renewals(context);
  if (ids.length > SMALL_BATCH) await renewals.addWithPermits(ids, call);
  else if (!call.caller?.aborted)
    renewals.results = await Promise.all(ids.map((id) => renewals.renew(id, call)));
  if (call.caller?.aborted) throw new KvError('CANCELED');
  return renewals;
}

/** The renewals of one request. */
class Renewals {
  /** They have the order of the request. */
  results: KeptAlive[] = [];
  /** The store's newest revision in any answer. */
  revision = 0;
  readonly #context: V1Context;
  #latest: Problem | undefined;

  constructor(context: V1Context) {
    this.#context = context;
  }

  async renew(text: string, call: EtcdCallOptions): Promise<KeptAlive> {
    const id = leaseId(text);
    try {
      const { header, ttlSeconds } = await this.#context.api.leaseKeepAlive({ id }, call);
      this.revision = Math.max(this.revision, getRevision(header));
      return { id: idToHex(id), ttl: Math.max(0, ttlSeconds) };
    } catch (error) {
      const problem = toProblem(error);
      // A refused token concerns the whole request, and clients log in again only after a 401.
      if (problem.status === 401) throw error;
      // Leases mostly fail alike, and then one copy of the problem is enough.
      if (this.#latest?.code !== problem.code || this.#latest.detail !== problem.detail)
        this.#latest = problem;
      return { id: idToHex(id), ttl: 0, problem: this.#latest };
    }
  }

  async addWithPermits(ids: readonly string[], call: EtcdCallOptions): Promise<void> {
    const { clock, limits, scheduler, renewalBatches } = this.#context;
    const { results } = this;
    const { caller } = call;
    const deadlineMs = clock.nowMs() + (call.timeoutMs ?? limits.deadlineMs);
    const leftMs = () => Math.ceil(deadlineMs - clock.nowMs());
    const yieldIfBusy = () => scheduler.queues.renewal.hasTime() || scheduler.yield(caller, 'renewal');
    const renewSome = async () => {
      // A store that refuses at once never makes this wait, so all queued batches would run in one iteration of the event loop.
      await yieldIfBusy();
      if (caller?.aborted || leftMs() <= 0) return [];
      const some = ids.slice(results.length, results.length + RENEWED_AT_ONCE);
      const timed = { ...call, timeoutMs: leftMs() };
      return Promise.all(some.map((text) => this.renew(text, timed)));
    };
    while (results.length < ids.length && !caller?.aborted && leftMs() > 0)
      results.push(
        ...(await renewalBatches.run(caller, renewSome, { timeoutMs: leftMs() }).catch(noneIfLate)),
      );
    if (results.length === ids.length) return;

    // Batches that arrive together also run out of time together.
    await yieldIfBusy();
    if (caller?.aborted) return;
    const problem = toProblem(new KvError('TIMEOUT'));
    for (const text of ids.slice(results.length))
      results.push({ id: idToHex(leaseId(text)), ttl: 0, problem });
  }
}

/** A batch renews nothing if the time is up or the client has left before it gets its permit. */
function noneIfLate(error: unknown): KeptAlive[] {
  if (error instanceof KvError && (error.code === 'TIMEOUT' || error.code === 'CANCELED')) return [];
  throw error;
}

function leaseId(text: string): bigint {
  return leaseIdFromHex(text) as bigint;
}

function leaseHeaders(context: V1Context, header: ResponseHeader): ReplyHeaders {
  return storeHeaders(context, header).set('cache-control', 'no-store');
}

function gone(id: bigint): KvError {
  return new KvError('LEASE_NOT_FOUND', {
    detail: `lease ${idToHex(id)} has expired, was revoked or never existed`,
  });
}
