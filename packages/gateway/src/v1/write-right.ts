/** Lets clients with write permission only use operations for which the gateway has to read. */
import { EMPTY_BYTES } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { V1Context } from './context.ts';
import type { Preconditions } from './preconditions.ts';

type Written = {
  readonly keys: readonly Uint8Array[];
  /** The lease that the caller names. It defaults to the first key's lease. */
  readonly lease?: bigint | undefined;
  /** A conditional write reveals the key's state, so it runs only with the caller's own rights. */
  readonly conditions?: Preconditions | undefined;
};

/**
 * Calls `run` with the caller's rights. If that is denied but the caller may write `keys` and all keys on the lease,
 * calls it again with the gateway's rights, so `run` must not reveal what it reads. A remote cluster ignores `internal`
 * and denies the second call too.
 */
export async function withWriteRight<T>(
  context: V1Context,
  { keys, lease, conditions }: Written,
  call: CallOptions,
  run: (call: CallOptions) => Promise<T>,
): Promise<T> {
  try {
    return await run(call);
  } catch (error) {
    if (conditions || KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
  }
  const own = { ...call, internal: true };
  await requireWrite(context, keys, lease ?? 0n, call);
  if (lease === undefined) {
    const { kvs } = await context.api.range({ key: keys[0] as Uint8Array, keysOnly: true }, own);
    const held = kvs[0]?.lease ?? 0n;
    if (held !== 0n) await requireWrite(context, keys, held, call);
  }
  return run(own);
}

/** Writes nothing: the store checks permissions even for the branch of a transaction that does not run. */
async function requireWrite(
  { api }: V1Context,
  keys: readonly Uint8Array[],
  lease: bigint,
  call: CallOptions,
): Promise<void> {
  const failure = keys.map((key) => ({ type: 'put', put: { key, value: EMPTY_BYTES, lease } }) as const);
  await api.txn({ compare: [], success: [], failure }, call);
}
