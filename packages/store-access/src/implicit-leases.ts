/**
 * Leases that the gateway grants implicitly, for `?ttl=` and for registrations. Each belongs to one key: its id is
 * random bits plus a checksum of those bits and the key. Any gateway can thus recognize such a lease and revoke it when
 * the key no longer uses it, without touching leases that clients granted.
 */
import { crc32c, type Prng, utf8 } from '@muster/base';
import { GrpcCode, idToHex, KvError, unless } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { StoreContext } from './store-context.ts';

const CHECK_BITS = 32n;

/** The id is positive, like those that etcd chooses. */
export function implicitLeaseId(prng: Prng, key: Uint8Array): bigint {
  return withCheck(BigInt(prng.int(1, 0x7fff_ffff)), key);
}

export function isImplicitLease(id: bigint, key: Uint8Array): boolean {
  return id > 0n && withCheck(id >> CHECK_BITS, key) === id;
}

function withCheck(random: bigint, key: Uint8Array): bigint {
  return (random << CHECK_BITS) | BigInt(crc32c(key, crc32c(utf8(random.toString()))));
}

type ImplicitLeaseOptions = {
  readonly ttlSeconds: number;
  /** The write is unconditional, so the key's lease may be renewed before it. */
  readonly isSure: boolean;
  readonly call: EtcdCallOptions;
};

/** Writes a key under its own lease. It renews the current lease if the TTL matches, and grants one otherwise. */
export async function underImplicitLease<T>(
  context: StoreContext,
  key: Uint8Array,
  write: (lease: bigint) => Promise<T>,
  options: ImplicitLeaseOptions,
): Promise<{ readonly lease: bigint; readonly written: T }> {
  const { ttlSeconds, call } = options;
  const kept = options.isSure ? await keptLease(context, key, options) : undefined;
  if (kept !== undefined) {
    try {
      return { lease: kept, written: await write(kept) };
    } catch (error) {
      // Another request replaced or deleted the key and revoked its lease.
      if (KvError.from(error).code !== 'LEASE_NOT_FOUND') throw error;
    }
  }
  const { id } = await context.api.leaseGrant({ id: implicitLeaseId(context.prng, key), ttlSeconds }, call);
  try {
    return { lease: id, written: await write(id) };
  } catch (error) {
    // If the write may have been applied, a later write may already rely on this lease.
    if (UNKNOWN_OUTCOME.has(KvError.from(error).row.grpc)) await revokeUnused(context, id, call);
    else await context.api.leaseRevoke({ id }, { ...call, internal: true }).catch(() => {});
    throw error;
  }
}

/** After these errors the outcome of a write is unknown. */
const UNKNOWN_OUTCOME: ReadonlySet<number> = new Set([
  GrpcCode.CANCELLED,
  GrpcCode.UNKNOWN,
  GrpcCode.DEADLINE_EXCEEDED,
  // The write that reaches the quota is stored, and fails all the same.
  GrpcCode.RESOURCE_EXHAUSTED,
  GrpcCode.INTERNAL,
  GrpcCode.UNAVAILABLE,
]);

async function keptLease(
  context: StoreContext,
  key: Uint8Array,
  { ttlSeconds, call }: ImplicitLeaseOptions,
): Promise<bigint | undefined> {
  // The response names the lease, so only a caller who may read the key keeps it.
  const former = await readLeaseLocally(context, key, call, false);
  if (former === undefined || !isImplicitLease(former.lease, key)) return undefined;
  // Keys that the caller cannot write may be attached to the lease too.
  const renewed = await unless('PERMISSION_DENIED', context.api.leaseKeepAlive({ id: former.lease }, call));
  return renewed?.ttlSeconds === ttlSeconds ? former.lease : undefined;
}

/**
 * Reads a key's lease locally, by default with the gateway's permissions, since the caller may have write permission only.
 * A stale result is harmless, because the store checks each renewal and revocation.
 */
export async function readLeaseLocally(
  context: StoreContext,
  key: Uint8Array,
  call: EtcdCallOptions,
  internal = true,
): Promise<{ readonly lease: bigint } | undefined> {
  try {
    const near = { key, keysOnly: true, serializable: true };
    return (await context.api.range(near, { ...call, internal })).kvs[0];
  } catch {
    // A remote cluster ignores `internal` and may deny the read. The write reports any other failure.
    return undefined;
  }
}

/** Revokes a lease unless keys are attached. etcd cannot do that atomically, so there the lease is left to expire. */
export async function revokeUnused(
  context: Pick<StoreContext, 'api' | 'log'>,
  id: bigint,
  call: EtcdCallOptions,
): Promise<void> {
  try {
    await context.api.leaseRevokeUnused({ id }, { ...call, internal: true });
  } catch (error) {
    // A failed cleanup must not fail the request.
    if (KvError.from(error).code === 'CONFLICT') return;
    context.log.debug({ err: error, lease: idToHex(id) }, 'could not revoke an unused lease');
  }
}

/**
 * Revokes a lease that the request itself has granted for a write that is known to have failed, unless keys are attached. Nobody else is
 * about to use that lease, so at etcd the check may precede the revoke.
 */
export async function revokeGranted(
  context: Pick<StoreContext, 'api' | 'log'>,
  id: bigint,
  call: EtcdCallOptions,
): Promise<void> {
  const { api, log } = context;
  const own = { ...call, internal: true };
  try {
    if (await unless('UNIMPLEMENTED', api.leaseRevokeUnused({ id }, own))) return;
    const { keys } = await api.leaseTimeToLive({ id, keys: true }, own);
    if (keys.length === 0) await api.leaseRevoke({ id }, own);
  } catch (error) {
    log.debug({ err: error, lease: idToHex(id) }, 'could not revoke a lease that was granted in vain');
  }
}

/** Revokes a key's previous lease if the gateway granted it. */
export async function revokePrevious(
  context: StoreContext,
  key: Uint8Array,
  former: { readonly lease: bigint } | undefined,
  call: EtcdCallOptions,
): Promise<void> {
  if (former !== undefined && isImplicitLease(former.lease, key))
    await revokeUnused(context, former.lease, call);
}
