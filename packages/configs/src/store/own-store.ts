import { getScheduler } from '@muster/admission';
import { type Clock, utf8 } from '@muster/base';
import { CONFIG_PREFIX, CONFIG_STORE_PREFIX, configKey, isRefusal, KvError } from '@muster/contract';
import type { Compare, KeyValue, RangeRequest, RequestOp } from '@muster/kv';
import type { ServerSession } from '@muster/registry';

export const REMEDY = `start this gateway with --token-user NAME:PASSWORD, for a user who may read and write ${CONFIG_STORE_PREFIX} and ${CONFIG_PREFIX}`;

const TIMEOUT_MS = 10_000;
/** Stores allow 128 operations and 1.5 MiB in a request unless they are told otherwise. The rest is for the marker and the framing. */
const TXN = { operations: 120, bytes: 1280 * 1024 };

/** Operations that must be in one transaction, with the compares that they depend on. */
export type Unit = { readonly ops: readonly RequestOp[]; readonly compare?: readonly Compare[] };

/** The store as the server's own login reaches it. A refusal of that login must not look like a refusal of the client's. */
export class OwnStore {
  readonly session: ServerSession;
  readonly clock: Clock;

  constructor(session: ServerSession) {
    this.session = session;
    this.clock = session.context.clock;
  }

  range(request: RangeRequest) {
    return this.session.range(request, TIMEOUT_MS).catch(explainRefusal);
  }

  txn({ ops: success, compare = [] }: Unit) {
    const { api } = this.session.context;
    const request = { compare, success, failure: [] };
    return this.session.call((call) => api.txn(request, call), TIMEOUT_MS).catch(explainRefusal);
  }

  /** Reads many ranges in few calls, which may see different revisions. Lower `perCall` for ranges that can be large. */
  async readAll(ranges: readonly RangeRequest[], perCall = TXN.operations): Promise<(readonly KeyValue[])[]> {
    const results: (readonly KeyValue[])[] = [];
    for (const some of cut(ranges, perCall)) {
      const { responses } = await this.txn({ ops: some.map((range) => ({ type: 'range', range })) });
      results.push(...responses.map((response) => (response.type === 'range' ? response.range.kvs : [])));
    }
    return results;
  }

  /** Lets other work run. Call this between the steps of a long task. */
  pause(): Promise<void> {
    return getScheduler(this.clock).yield({ connection: this });
  }
}

export const toPlainKey = (name: string): Uint8Array => utf8(configKey(name));

/** Cuts a list into lists of at most `size` items. */
export function cut<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
}

export function measure(op: RequestOp): number {
  const framing = 32;
  if (op.type === 'put') return framing + op.put.key.length + (op.put.value?.length ?? 0);
  return framing + (op.type === 'deleteRange' ? 2 * op.deleteRange.key.length : 0);
}

/** Joins units, in their order, into as few transactions as a store accepts. */
export function pack(units: readonly Unit[]): Unit[] {
  const packed: { ops: RequestOp[]; compare: Compare[]; bytes: number }[] = [];
  for (const { ops, compare = [] } of units) {
    const bytes = ops.reduce((sum, op) => sum + measure(op), 0);
    let last = packed.at(-1);
    if (!last || last.ops.length + ops.length > TXN.operations || last.bytes + bytes > TXN.bytes) {
      last = { ops: [], compare: [], bytes: 0 };
      packed.push(last);
    }
    last.ops.push(...ops);
    last.compare.push(...compare);
    last.bytes += bytes;
  }
  return packed;
}

export const alone = (op: RequestOp): Unit => ({ ops: [op] });

function explainRefusal(error: unknown): never {
  if (!isRefusal(error)) throw error;
  throw new KvError('NOT_CAPABLE', { detail: `the configurations cannot be reached: ${REMEDY}` });
}
