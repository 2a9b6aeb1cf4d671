/** Every change reads an instance's key, and writes the key only if it is still the same. */

import { ifModRevision, KvError } from '@muster/contract';
import type {
  ActRequest,
  ActResult,
  CallOptions,
  Compare,
  KeyValue,
  PutRequest,
  WithHeader,
} from '@muster/kv';
import type { Author, InstanceId } from '@muster/services';
import { type ActStore, performAct, type StoreContext } from '@muster/store-access';
import type { Audit } from '../events/audit.ts';
import type { LoginOptions } from '../revocation/login-ids.ts';
import type { KeyRecord, Precondition } from '../store/conditions.ts';
import type { OverridePruner } from './override-pruner.ts';

/** What all changes of one server share. */
export type Writer = {
  /** The store below the layers that inspect direct writes. The writer names authors and logins itself. */
  readonly store: ActStore;
  /** Whether the store is in this process, so that a serializable read costs no round trip. */
  readonly isMember: boolean;
  readonly audit: Audit;
  /** It is absent where no server tells logins apart. */
  readonly logins: LoginOptions | undefined;
  readonly pruner: OverridePruner;
};

/** One client's change of one instance, whose key is `key`. */
export type Change = {
  readonly context: StoreContext;
  readonly writer: Writer;
  readonly name: InstanceId;
  readonly key: Uint8Array;
  readonly call: CallOptions;
  readonly precondition: Precondition | undefined;
};

/** What happens together with the write of an instance's key. */
type Extras = Partial<ActRequest> & {
  /** The operator whom the new document names. */
  readonly author?: Author | undefined;
  /** What must hold for the key. By default it must be unchanged. */
  readonly condition?: Compare;
};

/**
 * Resolves with what `read` finds. On a member, the first attempt spares the round trip of a linearizable read. A stale state does no
 * harm if `isCompared` says that a write follows and compares all that was read. Any other result, even a refusal, needs the current state.
 */
export async function readForWrite<Found>(
  { writer, precondition }: Change,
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

export async function readInstance({ context, key, call }: Change, serializable = false): Promise<KeyRecord> {
  const { header, kvs } = await context.api.range({ key, serializable }, call);
  await context.yieldToDecode(kvs[0], call);
  return { header, kv: kvs[0] };
}

/** Writes the instance's key if it is still `kv`. */
export async function putIf(
  { writer, key, call }: Change,
  kv: KeyValue | undefined,
  write: Pick<PutRequest, 'value' | 'lease' | 'ignoreLease'>,
  { compare = [], grant, writes = [], thenDelete, release, author, condition }: Extras = {},
): Promise<WithHeader<ActResult> | 'conflict' | 'lease gone'> {
  const act: ActRequest = {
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
    const result = await performAct(writer.store, act, call, audit);
    return result.succeeded ? result : 'conflict';
  } catch (error) {
    if (KvError.from(error).code === 'LEASE_NOT_FOUND') return 'lease gone';
    throw error;
  }
}
