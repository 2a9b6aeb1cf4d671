import type { Clock } from '@muster/base';
import { idToHex, type LeaseResource } from '@muster/contract';
import { type Duration, durationMs } from '../core/duration.ts';
import { MusterError } from '../core/errors.ts';
import { HEDGE_DELAY_MS, LEASE_TTL_MIN_MS } from '../core/limits.ts';
import { checkOptions } from '../core/options.ts';
import {
  CALL_OPTIONS,
  type CallOptions,
  JSON_HEADERS,
  parseJsonBody,
  type RestClient,
} from '../transport/rest-client.ts';
import type { KeepAliveManager } from './keep-alive.ts';
import { LeaseSession, type LossReason } from './lease-session.ts';

/** A lease that is kept alive until it is revoked or lost. */
export interface Lease extends AsyncDisposable {
  /** The lease id, as 16 hex digits. */
  readonly id: string;
  readonly ttlMs: number;
  /**
   * Resolves once the lease can no longer be counted on: when the server says so, or at the latest when its ttl has
   * passed since the last confirmed renewal was sent. Never rejects.
   */
  readonly lost: Promise<LossReason>;
  /** Aborts at the same moment, with the `LossReason` as its reason. */
  readonly signal: AbortSignal;
  /** Revokes the lease, which deletes the keys attached to it. */
  revoke(options?: CallOptions): Promise<void>;
}

export interface Leases {
  /** Grants a lease and keeps it alive. The ttl must be at least one second and is rounded up to whole seconds. */
  grant(ttl: Duration, options?: CallOptions): Promise<Lease>;
}

type LeasesOptions = {
  readonly restClient: RestClient;
  readonly keepAlive: KeepAliveManager;
  readonly clock: Clock;
  readonly randomId: () => bigint;
};

export function createLeases(options: LeasesOptions): Leases {
  return { grant: (ttl, callOptions = {}) => grant(options, ttl, callOptions) };
}

/** Converts a ttl to the whole seconds that the server uses. */
export function ttlSeconds(ttl: Duration): number {
  const ms = durationMs(ttl, 'ttl');
  if (ms < LEASE_TTL_MIN_MS) {
    throw new MusterError('BAD_REQUEST', `ttl: expected at least ${LEASE_TTL_MIN_MS} ms, got ${ms} ms`);
  }
  return Math.ceil(ms / 1000);
}

async function grant(options: LeasesOptions, ttl: Duration, callOptions: CallOptions): Promise<Lease> {
  checkOptions('leases.grant', callOptions, CALL_OPTIONS);
  const { restClient, keepAlive } = options;
  const { id, ttlMs, sentAtMs } = await requestLease(options, ttl, callOptions);
  const session = new LeaseSession(ttlMs, sentAtMs);
  const lost = Promise.withResolvers<LossReason>();
  const controller = new AbortController();
  const onLost = (reason: LossReason) => {
    lost.resolve(reason);
    controller.abort(reason);
  };
  const revoke = async (revokeOptions: CallOptions = {}) => {
    checkOptions('revoke', revokeOptions, CALL_OPTIONS);
    keepAlive.remove(id);
    if (session.lose('revoked')) onLost('revoked');
    await revokeLease(restClient, id, revokeOptions);
  };
  keepAlive.add({ id, session, onLost });
  return {
    id,
    get ttlMs() {
      return session.ttlMs;
    },
    lost: lost.promise,
    signal: controller.signal,
    revoke,
    [Symbol.asyncDispose]: revoke,
  };
}

/** `id` has 16 hex digits. The ttl counts from `sentAtMs`, when the request was sent. */
export type GrantedLease = { readonly id: string; readonly ttlMs: number; readonly sentAtMs: number };

/** The client chooses the id, so that it can safely retry a grant whose response was lost. */
export async function requestLease(
  { restClient, clock, randomId }: Omit<LeasesOptions, 'keepAlive'>,
  ttl: Duration,
  callOptions: CallOptions,
): Promise<GrantedLease> {
  const id = idToHex(randomId());
  const seconds = ttlSeconds(ttl);
  const sentAtMs = clock.nowMs();
  const renewMs = (seconds * 1000) / 3;
  const response = await restClient.call(
    {
      method: 'POST',
      path: '/v1/leases',
      headers: JSON_HEADERS,
      body: JSON.stringify({ id, ttl: seconds }),
      repeat: 'safe',
      accept: ['LEASE_EXISTS'],
      // The ttl counts from now, so a silent member must not use up a short one.
      hedgeDelayMs: renewMs < HEDGE_DELAY_MS ? renewMs : undefined,
    },
    callOptions,
  );
  if (response.status === 409 && !response.repeated) {
    throw new MusterError('LEASE_EXISTS', `lease ${id} already exists`, { status: 409, retryable: true });
  }
  const granted = response.status === 409 ? seconds : parseJsonBody<LeaseResource>(response).grantedTtl;
  return { id, ttlMs: granted * 1000, sentAtMs };
}

export async function revokeLease(
  restClient: RestClient,
  id: string,
  options: CallOptions,
  hedgeDelayMs?: number,
): Promise<void> {
  await restClient.call(
    { method: 'DELETE', path: `/v1/leases/${id}`, repeat: 'safe', accept: ['LEASE_NOT_FOUND'], hedgeDelayMs },
    options,
  );
}
