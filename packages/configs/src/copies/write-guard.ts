/** The interceptor around `EtcdApi` that refuses a client's write of a configuration's key, whichever protocol it comes by. */
import { binaryString, compareBytes, equalBytes, toSpan } from '@muster/base';
import { CONFIG_PREFIX, describeCopy, GrpcCode, KvError, unless } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, RequestOp, TxnRequest } from '@muster/kv';
import { probeWrites } from '../store/access.ts';
import { toDefaultLayer } from '../store/layer-id.ts';
import { toPlainKey } from '../store/own-store.ts';
import { MARKER_KEY } from '../store/records.ts';
import type { ConfigTable } from '../store/table.ts';
import { parseKeyName } from './key-names.ts';

const CONFIG = toSpan(CONFIG_PREFIX);

/** A put or a deletion under `config/`. */
type Write = {
  readonly span: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };
  readonly isPut: boolean;
};

/** Returns the writes that keep clients from the keys of configurations. */
export function guardCopies(api: EtcdApi, getTable: () => ConfigTable): Partial<EtcdApi> {
  const pass = <Result>(op: RequestOp, call: EtcdCallOptions, send: () => Promise<Result>) => {
    const writes = call.internal ? [] : listWrites(op, []);
    return writes.length === 0 ? send() : check(api, getTable(), writes, call).then(send);
  };

  return {
    put: (put, call = {}) => pass({ type: 'put', put }, call, () => api.put(put, call)),
    deleteRange: (deleteRange, call = {}) =>
      pass({ type: 'deleteRange', deleteRange }, call, () => api.deleteRange(deleteRange, call)),
    txn: (txn, call = {}) =>
      isFromServer(txn) ? api.txn(txn, call) : pass({ type: 'txn', txn }, call, () => api.txn(txn, call)),
  };
}

async function check(api: EtcdApi, table: ConfigTable, writes: readonly Write[], call: EtcdCallOptions) {
  // A gateway that may not read the configurations serves none.
  await unless('NOT_CAPABLE', Promise.resolve(table.sync()));

  const copies = writes.some(({ span }) => span.rangeEnd) ? listCopies(table) : [];
  for (const write of writes) {
    const name = write.span.rangeEnd ? findInRange(copies, write) : findByKey(table, write);
    if (name === undefined) continue;

    // A client that may not make the write gets the store's refusal, and learns no name.
    await probeWrites(api, [write.span], call);
    const detail = table.isSecret(name)
      ? `${name} is a secret, and others may read the key ${CONFIG_PREFIX}${name}: write it with musterd ctl config set`
      : describeCopy(name);
    // etcd's protocols have no detail, so their clients get it as the message.
    throw new KvError('CONFLICT', { detail, remote: { code: GrpcCode.ABORTED, text: detail } });
  }
}

function hasCopy(table: ConfigTable, name: string): boolean {
  const current = table.getCurrent(toDefaultLayer(name));
  return current !== undefined && !current.secret;
}

function findByKey(table: ConfigTable, { span, isPut }: Write): string | undefined {
  const { name, isHistory } = parseKeyName(span.key) ?? {};
  if (name === undefined || isHistory) return undefined;
  return (isPut ? table.isConfig(name) : hasCopy(table, name)) ? name : undefined;
}

/** Each `key` is a `binaryString`, which is in the order of its bytes. */
function listCopies(table: ConfigTable): { name: string; key: string }[] {
  const names = table.listNames().filter((name) => hasCopy(table, name));
  return names.map((name) => ({ name, key: binaryString(toPlainKey(name)) }));
}

function findInRange(copies: ReturnType<typeof listCopies>, { span }: Write): string | undefined {
  const [from, to] = [binaryString(span.key), binaryString(span.rangeEnd as Uint8Array)];
  return copies.find(({ key }) => key >= from && (to === '\0' || key < to))?.name;
}

/** A stand-alone gateway's transactions put the marker, for which the store demands the permission. */
function isFromServer({ success: [first] }: TxnRequest): boolean {
  return first?.type === 'put' && equalBytes(first.put.key, MARKER_KEY);
}

function listWrites(op: RequestOp, writes: Write[]): Write[] {
  if (op.type === 'txn') {
    const { compare, success, failure } = op.txn;
    for (const inner of success) listWrites(inner, writes);
    // Without a compare this branch never runs, which is how permissions are tried.
    if (compare.length > 0) for (const inner of failure) listWrites(inner, writes);
  }
  if (op.type !== 'put' && op.type !== 'deleteRange') return writes;

  const { key } = op.type === 'put' ? op.put : op.deleteRange;
  const rangeEnd = op.type === 'put' ? undefined : op.deleteRange.rangeEnd;
  if (compareBytes(key, CONFIG.rangeEnd) >= 0) return writes;

  if (rangeEnd?.length) {
    const isOpenEnded = rangeEnd.length === 1 && rangeEnd[0] === 0;
    // A range that also has the servers' records deletes the configurations themselves.
    const keepsRecords = compareBytes(key, MARKER_KEY) > 0;
    if (keepsRecords && (isOpenEnded || compareBytes(rangeEnd, CONFIG.key) > 0))
      writes.push({ span: { key, rangeEnd }, isPut: false });
  } else if (compareBytes(key, CONFIG.key) > 0) writes.push({ span: { key }, isPut: op.type === 'put' });
  return writes;
}
