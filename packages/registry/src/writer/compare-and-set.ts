/** Every change reads an instance's key, and writes the key only if it is still the same. */

import { conflictPauseMs, sleep } from '@muster/base';
import { ifModRevision, KvError } from '@muster/contract';
import type {
  Compare,
  EtcdCallOptions,
  KeyValue,
  LeaseTxnRequest,
  LeaseTxnResult,
  PutRequest,
  WithHeader,
} from '@muster/kv';
import type { Author, InstanceId } from '@muster/services';
import { type LeaseTxnStore, performLeaseTxn, type StoreContext } from '@muster/store-access';
import type { Audit } from '../events/audit.ts';
import type { LoginOptions } from '../revocation/login-ids.ts';
import type { SecretKeys } from '../secrets/secret-keys.ts';
import { CAS_ATTEMPTS, type KeyRecord, type Precondition } from '../store/conditions.ts';
import { conflict } from './errors.ts';
import type { Gatherer } from './gatherer.ts';
import type { OverridePruner } from './override-pruner.ts';

/** What all changes of one server share. */
export type Writer = {
  /** The store below the interceptors that inspect direct writes. The writer names authors and logins itself. */
  readonly store: LeaseTxnStore;
  /** Whether the store is in this process, so that a serializable read costs no round trip. */
  readonly isMember: boolean;
  readonly audit: Audit;
  /** It is absent where no server tells logins apart. */
  readonly logins: LoginOptions | undefined;
  readonly pruner: OverridePruner;
  /** Gathers the heartbeats that wait for no round of Raft. */
  readonly heartbeats: Gatherer;
  /** Encrypts the headers of checks. */
  readonly secretKeys: SecretKeys;
};

/** One client's change of one instance, whose key is `key`. */
export type InstanceWrite = {
  readonly context: StoreContext;
  readonly writer: Writer;
  readonly name: InstanceId;
  readonly key: Uint8Array;
  readonly call: EtcdCallOptions;
  readonly precondition: Precondition | undefined;
  /** When the change began, on the context's clock. */
  readonly beganAtMs: number;
};

/** What happens together with the write of an instance's key. */
type Extras = Partial<LeaseTxnRequest> & {
  /** The operator whom the new document names. */
  readonly author?: Author | undefined;
  /** What must hold for the key. By default it must be unchanged. */
  readonly condition?: Compare;
};

/** The time that a change has if its call has no timeout. */
const TIMEOUT_MS = 10_000;

/**
 * Resolves when a change may be tried again after its attempt number `attempt`. Each conflict is another writer's success, so the change
 * goes on for as long as its client waits, and then rejects with CONFLICT. The first attempts follow each other at once.
 */
export async function awaitNextAttempt(
  { context, call, beganAtMs }: InstanceWrite,
  attempt: number,
): Promise<void> {
  if (attempt + 1 < CAS_ATTEMPTS) return;

  const { clock, prng } = context;
  const pauseMs = conflictPauseMs(attempt + 1 - CAS_ATTEMPTS, prng);
  const leftMs = beganAtMs + (call.timeoutMs ?? TIMEOUT_MS) - clock.nowMs();
  if (pauseMs >= leftMs || call.caller?.aborted) throw conflict();
  await sleep(clock, pauseMs);
}

/**
 * Resolves with what `read` finds. On a member, the first attempt spares the round trip of a linearizable read. A stale state does no
 * harm if `isCompared` says that a write follows and compares all that was read. Any other result, even a refusal, needs the current state.
 */
export async function readForWrite<Found>(
  { writer, precondition }: InstanceWrite,
  attempt: number,
  read: (serializable: boolean) => Promise<Found>,
  isCompared: (found: Found) => boolean = () => true,
): Promise<Found> {
  if (attempt > 0 || !writer.isMember || precondition) return read(false);

  try {
    const found = await read(true);
    if (isCompared(found)) return found;
  } catch (error) {
    if (KvError.from(error).row.http >= 429) throw error;
  }
  return read(false);
}

export async function readInstance(
  { context, key, call }: InstanceWrite,
  serializable = false,
): Promise<KeyRecord> {
  const { header, kvs } = await context.api.range({ key, serializable }, call);
  await context.yieldToDecode(kvs[0], call);
  return { header, kv: kvs[0] };
}

/** Writes the instance's key if it is still `kv`. `lease left` is a conflict after which the lease of `grant` exists without a key. */
export async function putIf(
  { writer, key, call }: InstanceWrite,
  kv: KeyValue | undefined,
  write: Pick<PutRequest, 'value' | 'lease' | 'ignoreLease'>,
  { compare = [], grant, writes = [], thenDelete, release, author, condition }: Extras = {},
): Promise<WithHeader<LeaseTxnResult> | 'conflict' | 'lease left' | 'lease gone'> {
  const leaseTxn: LeaseTxnRequest = {
    compare: [condition ?? ifModRevision(key, kv?.modRevision), ...compare],
    grant,
    writes: [{ type: 'put', put: { key, ...write } }, ...writes],
    thenDelete,
    release,
  };
  const audit = (revision: number): void => {
    if (author && !call.internal) writer.audit.logChange(key, author, call, revision);
  };
  try {
    const result = await performLeaseTxn(writer.store, leaseTxn, call, audit);
    if (result.succeeded) return result;
    return result.ttlSeconds > 0 ? 'lease left' : 'conflict';
  } catch (error) {
    if (KvError.from(error).code === 'LEASE_NOT_FOUND') return 'lease gone';
    throw error;
  }
}
