/** The layer around `EtcdApi` that all direct writes under `config/` pass, whichever protocol they come by. */
import { compareBytes, equalBytes, toSpan } from '@muster/base';
import { CONFIG_PREFIX, KvError } from '@muster/contract';
import type { CallOptions, EtcdApi, RequestOp, TxnRequest, TxnResult, WithHeader } from '@muster/kv';
import { probeWrites } from '../store/access.ts';
import { toPlainKey } from '../store/own-store.ts';
import { MARKER_KEY } from '../store/records.ts';
import type { ConfigTable } from '../store/table.ts';
import type { DirectWrites } from './direct-writes.ts';
import { parsePlainKey } from './plain-write.ts';

const CONFIG = toSpan(CONFIG_PREFIX);

type WriteObserver = {
  readonly table: Pick<ConfigTable, 'isSecret'>;
  readonly directWrites: Pick<DirectWrites, 'noteAuthor'>;
};

/** A put or a deletion under `config/`. The deletion of a range has no name. */
type Touch = { readonly name?: string; readonly isCopy?: boolean; readonly isPut: boolean };

type Written = {
  readonly revision: number;
  readonly deleted?: number;
  readonly responses?: TxnResult['responses'];
};

/** Returns the writes that keep history and secrets from clients, and tell the observer who has written `config/NAME`. */
export function guardPlainKeys(api: EtcdApi, getObserver: () => WriteObserver): Partial<EtcdApi> {
  const guard = async <Result extends WithHeader<Written>>(
    touches: Touch[],
    call: CallOptions,
    write: () => Promise<Result>,
  ) => {
    const copy = touches.find(({ isCopy }) => isCopy)?.name;
    if (copy !== undefined) await checkCopy(api, copy, call);

    const secret = touches.find(({ name = '', isPut }) => isPut && getObserver().table.isSecret(name))?.name;
    if (secret !== undefined) await refuseSecret(api, secret, call);

    const result = await write();
    const names = touches.flatMap(({ name, isCopy }) => (name === undefined || isCopy ? [] : name));
    if (hasWritten(result)) getObserver().directWrites.noteAuthor(result.header.revision ?? 0, names, call);
    return result;
  };

  const pass = <Result extends WithHeader<Written>>(
    op: RequestOp,
    call: CallOptions,
    write: () => Promise<Result>,
  ) => {
    const touches = call.internal ? [] : listTouches(op, []);
    return touches.length === 0 ? write() : guard(touches, call, write);
  };

  return {
    put: (put, call = {}) => pass({ type: 'put', put }, call, () => api.put(put, call)),
    deleteRange: (deleteRange, call = {}) =>
      pass({ type: 'deleteRange', deleteRange }, call, () => api.deleteRange(deleteRange, call)),
    txn: (txn, call = {}) =>
      isFromServer(txn) ? api.txn(txn, call) : pass({ type: 'txn', txn }, call, () => api.txn(txn, call)),
  };
}

/** A login that may write the servers' own keys can change the history anyway. */
async function checkCopy(api: EtcdApi, name: string, call: CallOptions): Promise<void> {
  await probeWrites(api, [{ key: MARKER_KEY }], call).catch((error) => {
    if (KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
    const detail = `only the servers write the history of ${name}: change it with musterd ctl config of this release, or PUT /v1/configs`;
    throw new KvError('PERMISSION_DENIED', { detail });
  });
}

/** A client that may not write the key gets the store's refusal instead. */
async function refuseSecret(api: EtcdApi, name: string, call: CallOptions): Promise<never> {
  await probeWrites(api, [{ key: toPlainKey(name) }], call);
  const detail = `${name} is a secret, and others may read the key ${CONFIG_PREFIX}${name}: write it with musterd ctl config set`;
  throw new KvError('CONFLICT', { detail });
}

/** A stand-alone gateway's transactions put the marker, for which the store demands the permission. */
function isFromServer({ success: [first] }: TxnRequest): boolean {
  return first?.type === 'put' && equalBytes(first.put.key, MARKER_KEY);
}

function listTouches(op: RequestOp, touches: Touch[]): Touch[] {
  if (op.type === 'txn') {
    for (const inner of op.txn.success) listTouches(inner, touches);
    for (const inner of op.txn.failure) listTouches(inner, touches);
  }
  if (op.type !== 'put' && op.type !== 'deleteRange') return touches;

  const { key } = op.type === 'put' ? op.put : op.deleteRange;
  const rangeEnd = op.type === 'put' ? undefined : op.deleteRange.rangeEnd;
  if (compareBytes(key, CONFIG.rangeEnd) >= 0) return touches;

  const isOpenEnded = rangeEnd?.length === 1 && rangeEnd[0] === 0;
  if (rangeEnd?.length && (isOpenEnded || compareBytes(rangeEnd, CONFIG.key) > 0))
    touches.push({ isPut: false });
  const parsed = !rangeEnd?.length && compareBytes(key, CONFIG.key) > 0 && parsePlainKey(key);
  if (parsed) touches.push({ ...parsed, isPut: op.type === 'put' });
  return touches;
}

/** The header of a call that has written nothing names the revision of somebody else's write. */
function hasWritten(result: Written): boolean {
  if (!result.responses) return result.deleted !== 0;

  return result.responses.some((response) => {
    if (response.type === 'txn') return hasWritten(response.txn);
    return response.type === 'put' || (response.type === 'deleteRange' && hasWritten(response.deleteRange));
  });
}
