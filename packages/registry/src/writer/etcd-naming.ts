/** Mirrors instances to the keys that etcd's resolver for Go reads. A mirror key shares its instance's lease. */
import { equalBytes, utf8, utf8Text } from '@muster/base';
import {
  decodeStored,
  etcdEndpoint,
  ifModRevision,
  KvError,
  permitted,
  type StoredInstance,
} from '@muster/contract';
import type { CallOptions, Compare, KeyValue, RequestOp } from '@muster/kv';
import type { RegistryContext } from '../store/context.ts';
import type { InstanceId } from '../store/instances.ts';

/** etcd's clients write `Addr` before any metadata, so it is within this many bytes. */
const ENDPOINT_START_BYTES = 256;
const SEARCHED_BYTES = 4096;

type Mirrored = { readonly also: readonly Compare[]; readonly with: readonly RequestOp[] };

/**
 * Returns the compares and operations that update an instance's mirror key. `isOwner` means that the caller is
 * registering the instance. Other callers may have more permissions than the owner, who chose the target, so they change
 * only a key that the instance already has. Even the default target may be a prefix that the owner cannot write.
 * Throws CONFLICT if the owner would replace unrelated data, which would then end with the instance.
 */
export async function mirrored(
  { api }: RegistryContext,
  name: InstanceId,
  isOwner: boolean,
  before: { readonly kv: KeyValue | undefined; readonly stored: StoredInstance | undefined },
  after: { readonly lease: bigint; readonly stored: StoredInstance },
  call: CallOptions,
): Promise<Mirrored> {
  const also: Compare[] = [];
  const ops: RequestOp[] = [];
  const wanted = etcdEndpoint(name.id, after.stored);
  const former = before.stored && etcdEndpoint(name.id, before.stored);
  if (!former && !wanted) return { also, with: ops };
  for (const text of new Set([former, wanted].flatMap((one) => one?.key ?? []))) {
    const key = utf8(text);
    const [kv] = (await api.range({ key }, call)).kvs;
    const value = text === wanted?.key && wanted.value !== undefined ? utf8(wanted.value) : undefined;
    // Only the lease proves ownership; the document could name any key.
    const isOwn = kv !== undefined && kv.lease !== 0n && [before.kv?.lease, after.lease].includes(kv.lease);
    const mayWrite = isOwner || isOwn;
    if (value !== undefined ? !mayWrite : !isOwn) continue;
    if (kv && !isOwn && !isEndpoint(kv.value)) throw keyInUse(text);
    also.push(ifModRevision(key, kv?.modRevision));
    if (value !== undefined && kv?.lease === after.lease && equalBytes(kv.value, value)) continue;
    if (value === undefined) ops.push({ type: 'deleteRange', deleteRange: { key } });
    else ops.push({ type: 'put', put: { key, value, lease: after.lease } });
  }
  return { also, with: ops };
}

/** A search is enough to tell, and is much cheaper than parsing a large value. */
function isEndpoint(value: Uint8Array): boolean {
  return /^\s*\{[^{]*"Addr"\s*:/.test(utf8Text(value.subarray(0, ENDPOINT_START_BYTES)));
}

/** Searches a short document, so that a plain heartbeat need not parse it. */
export function mayHaveMirror({ value }: KeyValue): boolean {
  return value.length > SEARCHED_BYTES || utf8Text(value).includes('"etcdNaming"');
}

function keyInUse(key: string): KvError {
  const detail = `the key ${key} holds something other than an endpoint: give etcdNaming another target, or delete that key`;
  return new KvError('CONFLICT', { detail });
}

/**
 * Runs `write` with the deletion of the instance's mirror key, so that both take one revision. The document could name
 * any key, so the caller's permissions apply. Without them the key stays until its lease ends.
 */
export async function withoutMirror<T extends object | string>(
  context: RegistryContext,
  name: InstanceId,
  kv: KeyValue,
  call: CallOptions,
  write: (mirror: Mirrored) => Promise<T>,
): Promise<T> {
  const alone = () => write({ also: [], with: [] });
  await context.yieldToParse?.(kv, call);
  const stored = decodeStored(kv.value);
  if (!stored?.etcdNaming) return alone();
  const after = { lease: kv.lease, stored: { ...stored, etcdNaming: '' } };
  return (
    (await permitted(mirrored(context, name, false, { kv, stored }, after, call).then(write))) ?? alone()
  );
}

/**
 * Throws INSTANCE_EXPIRED if the instance should have a mirror key and has none. Only a registration may create that key,
 * and clients answer this code with one.
 */
export async function requireMirror(
  { api }: RegistryContext,
  { service, id }: InstanceId,
  stored: StoredInstance,
  call: CallOptions,
): Promise<void> {
  const endpoint = etcdEndpoint(id, stored);
  if (endpoint?.value === undefined) return;
  const found = await permitted(api.range({ key: utf8(endpoint.key), countOnly: true }, call)).catch(
    (error) => {
      // A rate limit must not fail a heartbeat, and the next one looks again.
      if (KvError.from(error).code !== 'TOO_MANY_REQUESTS') throw error;
    },
  );
  if (found?.count !== 0) return;
  const detail = `${service}/${id} may be called, but has lost its key for etcdNaming: PUT it again`;
  throw new KvError('INSTANCE_EXPIRED', { detail });
}
