import { buffer } from 'node:stream/consumers';
import { rawBytes } from '@muster/base';
import type {
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  RangeRequest,
  RangeResult,
  SortOrder,
  SortTarget,
  WithHeader,
} from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { parseKeyRange } from '../../client/key-range.ts';
import type { FlagValues } from '../../flags/flag.ts';
import { parseDecimal, parseLeaseId } from '../../flags/numbers.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { deleteView, getView, putView } from '../../print/kv-views.ts';
import { badArgs, CommandFailure, Exit, onlyArg } from '../../process/failure.ts';
import type { COMPACTION_FLAGS, DEL_FLAGS, GET_FLAGS, PUT_FLAGS } from './flags.ts';
import { refuseRegistryDeletion } from './registry-guard.ts';

const PUT_ARGS = 'put command needs 1 argument and input from stdin or 2 arguments';

export const put: RunVerb<typeof PUT_FLAGS> = async (call) => {
  const { args, flags } = call;
  const request =
    args.length === 1 && !flags['ignore-value']
      ? putRequest([args[0] as string, await valueOfInput(call.io.stdin)], flags)
      : putRequest(args, flags);
  await call.printer.print(putView(await call.send((api, options) => api.put(request, options))));
};

async function valueOfInput(stdin: NodeJS.ReadableStream): Promise<Uint8Array> {
  const value = await buffer(stdin);
  if (value.length === 0) throw badArgs(PUT_ARGS);
  return value;
}

/** `txn` uses this too, where the value is always an argument. */
export function putRequest(
  args: readonly (string | Uint8Array)[],
  flags: FlagValues<typeof PUT_FLAGS>,
): PutRequest {
  const [key, value] = args;
  if (key === undefined) throw badArgs(PUT_ARGS);
  const lease = parseLeaseId(flags.lease, 'bad lease ID');
  if (flags['ignore-value'] && args.length > 1) {
    throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  }
  if (!flags['ignore-value'] && value === undefined) throw badArgs(PUT_ARGS);
  return {
    key: asBytes(key),
    ...(value !== undefined && { value: asBytes(value) }),
    ...(lease !== 0n && { lease }),
    ...(flags['prev-kv'] && { prevKv: true }),
    ...(flags['ignore-value'] && { ignoreValue: true }),
    ...(flags['ignore-lease'] && { ignoreLease: true }),
  };
}

function asBytes(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? rawBytes(value) : value;
}

export const get: RunVerb<typeof GET_FLAGS> = async (call) => {
  const { flags } = call;
  const request = getRequest(call.args, flags);
  if (flags['print-value-only'] && call.printer.format !== 'simple') {
    throw badArgs('print-value-only is only for `--write-out=simple`');
  }
  if (flags['count-only'] && call.printer.format === 'simple') {
    throw badArgs('--count-only has nothing to print as `simple`: add --write-out=fields or json');
  }
  const client = await call.connect();
  const style = { valueOnly: flags['print-value-only'], countOnly: flags['count-only'] };
  if (flags.stream) return printParts(call, client.rangeStream(request, client.options(call.signal)), style);
  const result = await client.api.range(request, client.options(call.signal));
  await call.printer.print(getView(result, style));
};

/** The simple format prints each part as it arrives. The others need the last part's header first. */
async function printParts(
  { printer }: Pick<VerbCall, 'printer'>,
  parts: ReturnType<EtcdClient['rangeStream']>,
  style: Parameters<typeof getView>[1],
): Promise<void> {
  const kvs: KeyValue[] = [];
  let rest: Omit<WithHeader<RangeResult>, 'kvs'> = { header: NO_HEADER, revision: 0, count: 0, more: false };
  for await (const part of parts) {
    rest = { ...rest, ...part };
    if (printer.format === 'simple') await printer.print(getView({ ...rest, kvs: part.kvs }, style));
    else kvs.push(...part.kvs);
  }
  if (printer.format !== 'simple') await printer.print(getView({ ...rest, kvs }, style));
}

const NO_HEADER = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export function getRequest(args: readonly string[], flags: FlagValues<typeof GET_FLAGS>): RangeRequest {
  if (args.length === 0) {
    throw badArgs('get command needs one argument as key and an optional argument as range_end');
  }
  if (flags['keys-only'] && flags['count-only']) {
    throw badArgs('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  }
  const range = parseKeyRange(args, flags);
  return {
    ...range,
    ...parseSort(flags.order, flags['sort-by']),
    ...(flags.limit !== 0 && { limit: flags.limit }),
    ...(flags.rev > 0 && { revision: flags.rev }),
    ...(isSerializable(flags.consistency) && { serializable: true }),
    ...(flags['keys-only'] && { keysOnly: true }),
    ...(flags['count-only'] && { countOnly: true }),
    ...(flags['min-mod-rev'] > 0 && { minModRevision: flags['min-mod-rev'] }),
    ...(flags['max-mod-rev'] > 0 && { maxModRevision: flags['max-mod-rev'] }),
    ...(flags['min-create-rev'] > 0 && { minCreateRevision: flags['min-create-rev'] }),
    ...(flags['max-create-rev'] > 0 && { maxCreateRevision: flags['max-create-rev'] }),
  };
}

function isSerializable(consistency: string): boolean {
  if (consistency === 's') return true;
  if (consistency === 'l') return false;
  throw new CommandFailure(`unknown consistency flag ${JSON.stringify(consistency)}`, Exit.BAD_FEATURE);
}

const ORDERS: ReadonlyMap<string, SortOrder> = new Map([
  ['', 'none'],
  ['ASCEND', 'ascend'],
  ['DESCEND', 'descend'],
]);
const TARGETS: ReadonlyMap<string, SortTarget> = new Map([
  ['', 'key'],
  ['KEY', 'key'],
  ['CREATE', 'create'],
  ['MODIFY', 'mod'],
  ['VALUE', 'value'],
  ['VERSION', 'version'],
]);

/** A target without an order sorts ascending; keys ascending is how they come anyway. */
function parseSort(order: string, by: string): Pick<RangeRequest, 'sortOrder' | 'sortTarget'> {
  const sortOrder = ORDERS.get(order.toUpperCase());
  if (!sortOrder) throw new CommandFailure(`bad sort order ${order}`, Exit.BAD_FEATURE);
  const sortTarget = TARGETS.get(by.toUpperCase());
  if (!sortTarget) throw new CommandFailure(`bad sort target ${by}`, Exit.BAD_FEATURE);
  if (sortTarget === 'key') return sortOrder === 'descend' ? { sortOrder, sortTarget } : {};
  return { sortOrder: sortOrder === 'none' ? 'ascend' : sortOrder, sortTarget };
}

export const del: RunVerb<typeof DEL_FLAGS> = async (call) => {
  const request = deleteRequest(call.args, call.flags);
  if (!call.flags.all) await refuseRegistryDeletion(call, [request]);
  await call.printer.print(deleteView(await call.send((api, options) => api.deleteRange(request, options))));
};

export function deleteRequest(
  args: readonly string[],
  flags: FlagValues<typeof DEL_FLAGS>,
): DeleteRangeRequest {
  if (args.length === 0 || args.length > 2) {
    throw badArgs('del command needs one argument as key and an optional argument as range_end');
  }
  if (flags.range && args.length < 2) throw badArgs('`--range` needs two arguments: key and range_end');
  return { ...parseKeyRange(args, flags), ...(flags['prev-kv'] && { prevKv: true }) };
}

export const compaction: RunVerb<typeof COMPACTION_FLAGS> = async (call) => {
  const text = onlyArg(call.args, 'compaction command needs 1 argument');
  const revision = parseDecimal(text, (reason) => new CommandFailure(reason));
  const { api, options } = await call.connect();
  // A physical compaction can take long, so it has no timeout.
  const bounds = call.flags.physical ? { signal: call.signal } : options(call.signal);
  await api.compact({ revision, ...(call.flags.physical && { physical: true }) }, bounds);
  call.io.out(`compacted revision ${revision}\n`);
};
