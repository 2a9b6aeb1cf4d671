/** Transactions of the key-value API. */
import type { EntryResource, TxnResultResource } from '@muster/contract';
import { checkOptions } from '../core/options.ts';
import {
  CALL_OPTIONS,
  type CallOptions,
  type CallResult,
  JSON_HEADERS,
  parseJsonBody,
  type RestClient,
} from '../transport/rest-client.ts';
import { type RawValue, rawCodec } from './codec.ts';
import { type Entry, readEpoch, toEntry } from './entry.ts';

type TxnKeys =
  | {
      /** Selects this one key. */
      readonly key: string;
    }
  | {
      /** Selects all keys that begin with this text. */
      readonly prefix: string;
    };

/** Comparisons, operations and results have the same shapes as in `POST /v1/txn`. */
export type TxnCompare = TxnKeys & {
  /** How the stored value, on the left, must compare with the given one. Default: `=`. */
  readonly op?: '=' | '!=' | '<' | '>';
} & (
    | {
        /** Compares the revision of the key's last write, which is 0 for a missing key. */
        readonly modRevision: number;
      }
    | {
        /** Compares the revision of the key's creation, which is 0 for a missing key. */
        readonly createRevision: number;
      }
    | {
        /** Compares the number of writes since the key was created. */
        readonly version: number;
      }
    | {
        /** Compares the key's value. */
        readonly value: string;
      }
    | {
        /** Compares the id of the key's lease, in hexadecimal. */
        readonly lease: string;
      }
    | {
        /** Whether the key must exist or be missing. */
        readonly exists: boolean;
      }
  );
export type TxnOp =
  | {
      /** Writes one key. */
      readonly put: {
        /** The key to write. */
        readonly key: string;
        /** The text to store. */
        readonly value: string;
        /** The id of the lease to attach the key to. Default: no lease. */
        readonly lease?: string;
        /** Returns the entry that was replaced. Default: false. */
        readonly prev?: boolean;
      };
    }
  | {
      /** Reads a key or a prefix. */
      readonly get:
        | {
            /** Selects this one key. */
            readonly key: string;
          }
        | {
            /** Selects all keys that begin with this text. */
            readonly prefix: string;
            /** The largest number of entries to return, up to 1000. Default: all entries. */
            readonly limit?: number;
          };
    }
  | {
      /** Deletes a key or a prefix. */
      readonly delete: TxnKeys & {
        /** Returns the entries that were deleted. Default: false. */
        readonly prev?: boolean;
      };
    }
  | {
      /** Runs a nested transaction. */
      readonly txn: Txn;
    };
export type Txn = {
  /** The comparisons, which must all hold. Default: none, so that `then` runs. */
  readonly if?: readonly TxnCompare[];
  /** The operations to run if all comparisons hold. Default: none. */
  readonly then?: readonly TxnOp[];
  /** The operations to run if a comparison fails. Default: none. */
  readonly else?: readonly TxnOp[];
};
export type TxnOptions = CallOptions & {
  /** The `Entry.epoch` of the compared revisions. A store with another epoch rejects with `FOREIGN_EPOCH`. Default: any epoch. */
  readonly epoch?: string;
};
export type TxnOpResult = {
  readonly put?: { readonly prev?: Entry<RawValue> };
  readonly get?: { readonly count: number; readonly items: readonly Entry<RawValue>[] };
  readonly delete?: { readonly deleted: number; readonly prev?: readonly Entry<RawValue>[] };
  readonly txn?: TxnResult;
};
export type TxnResult = {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly results: readonly TxnOpResult[];
};

export async function commit(restClient: RestClient, txn: Txn, options: TxnOptions): Promise<TxnResult> {
  checkOptions('kv.txn', options, { ...CALL_OPTIONS, epoch: 1 });
  const reads = [...(txn.then ?? []), ...(txn.else ?? [])].every((op) => 'get' in op);
  const response: CallResult = await restClient.call(
    {
      method: 'POST',
      path: '/v1/txn',
      headers: {
        ...JSON_HEADERS,
        ...(options.epoch !== undefined && { 'x-store-epoch': options.epoch }),
      },
      body: JSON.stringify(txn),
      repeat: reads ? 'safe' : 'once',
    },
    options,
  );
  const wire = parseJsonBody<TxnResultResource>(response);
  const raw = (entry: EntryResource) => toEntry(entry, rawCodec, readEpoch(response));
  const toTxnResult = ({ succeeded, revision, results }: TxnResultResource): TxnResult => ({
    succeeded,
    revision,
    results: results.map((result) => ({
      ...(result.put && { put: result.put.prev ? { prev: raw(result.put.prev) } : {} }),
      ...(result.get && { get: { count: result.get.count, items: result.get.items.map(raw) } }),
      ...(result.delete && {
        delete: {
          deleted: result.delete.deleted,
          ...(result.delete.prev && { prev: result.delete.prev.map(raw) }),
        },
      }),
      ...(result.txn && { txn: toTxnResult(result.txn as TxnResultResource) }),
    })),
  });
  return toTxnResult(wire);
}
