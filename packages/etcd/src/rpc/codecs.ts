/** The codecs that `methods.ts` does not simply derive: hand-written ones for speed, and a few with a quirk. */

import type { LeaseTimeToLiveResult, SnapshotChunk, UserAddRequest, WithHeader } from '@muster/kv';
import * as rpc from '../gen/rpc_pb.js';
import {
  longDeleteRangeJson,
  longKeysJson,
  longLeasesJson,
  longRangeJson,
  longTxnJson,
} from '../json/incremental-responses.ts';
import {
  deleteRangeFromJson,
  putFromJson,
  rangeFromJson,
  txnFromJson,
  txnFromJsonInSteps,
  watchFromJson,
} from '../json/requests.ts';
import { deleteRangeJson, putJson, rangeJson, txnJson, watchJson } from '../json/responses.ts';
import {
  readLongDeleteRange,
  readLongKeys,
  readLongLeases,
  readLongRange,
  readLongTxn,
} from '../protobuf/incremental-readers.ts';
import {
  longDeleteRange,
  longKeys,
  longLeases,
  longRange,
  longTxn,
} from '../protobuf/incremental-writers.ts';
import { deleteRangeRequest, putRequest, rangeRequest } from '../protobuf/kv-requests.ts';
import { deleteRangeResponse, putResponse, rangePart, rangeResponse } from '../protobuf/kv-responses.ts';
import { txnRequest, txnResponse } from '../protobuf/txn.ts';
import { watchRequest, watchResponse } from '../protobuf/watch.ts';
import { derivedCodec, type ResponseCodec } from './derived-codec.ts';

export const HAND_WRITTEN = {
  range: {
    request: { ...rangeRequest, fromJson: rangeFromJson },
    response: {
      ...rangeResponse,
      readInSteps: readLongRange,
      inSteps: longRange,
      toJson: rangeJson,
      toJsonParts: longRangeJson,
    },
  },
  rangeStream: { request: { ...rangeRequest, fromJson: rangeFromJson }, response: rangePart },
  put: {
    request: { ...putRequest, fromJson: putFromJson },
    response: { ...putResponse, toJson: putJson },
  },
  deleteRange: {
    request: { ...deleteRangeRequest, fromJson: deleteRangeFromJson },
    response: {
      ...deleteRangeResponse,
      readInSteps: readLongDeleteRange,
      inSteps: longDeleteRange,
      toJson: deleteRangeJson,
      toJsonParts: longDeleteRangeJson,
    },
  },
  txn: {
    request: { ...txnRequest, fromJson: txnFromJson, fromJsonInSteps: txnFromJsonInSteps },
    response: {
      ...txnResponse,
      readInSteps: (bytes: Uint8Array) => readLongTxn(bytes),
      inSteps: longTxn,
      toJson: txnJson,
      toJsonParts: longTxnJson,
    },
  },
  watch: {
    request: { ...watchRequest, fromJson: watchFromJson },
    response: { ...watchResponse, toJson: watchJson },
  },
};

/** etcd sends two responses without even a header, and clients test for that. */
export const emptyResponse = { write: (): void => {}, toJson: (): string => '{}' };

/** etcd never sets the header of a snapshot's chunks. */
export const snapshotResponse = derivedCodec<SnapshotChunk>(rpc.SnapshotResponseSchema, {
  toApi: ({ blob, remainingBytes, version }) => ({ blob, remainingBytes, version }),
  fromApi: (chunk) => chunk,
});

/** A lease can have any number of keys. */
export const leaseTimeToLiveResponse: ResponseCodec<WithHeader<LeaseTimeToLiveResult>> = {
  ...derivedCodec(rpc.LeaseTimeToLiveResponseSchema),
  readInSteps: (bytes) => readLongKeys(bytes, leaseTimeToLiveResponse),
  inSteps: (result) => longKeys(result, leaseTimeToLiveResponse, 5),
  toJsonParts: (result) => longKeysJson(result, leaseTimeToLiveResponse.toJson),
};

type Leases<T> = WithHeader<{ readonly leases: readonly T[] }>;

/** The protocol wraps each lease id in a message. */
const wrappedLeases = derivedCodec<Leases<bigint>, Leases<{ id: bigint }>>(rpc.LeaseLeasesResponseSchema, {
  toApi: ({ header, leases }) => ({ header, leases: leases.map(({ id }) => id) }),
  fromApi: ({ header, leases }) => ({ header, leases: leases.map((id) => ({ id })) }),
});

export const leaseLeasesResponse: ResponseCodec<Leases<bigint>> = {
  ...wrappedLeases,
  readInSteps: (bytes) => readLongLeases(bytes, wrappedLeases),
  inSteps: longLeases,
  toJsonParts: longLeasesJson,
};

type UserAddMessage = UserAddRequest & { readonly options?: { readonly noPassword: boolean } };

/** The protocol wraps `noPassword` in a message. */
export const userAddRequest = derivedCodec<UserAddRequest, UserAddMessage>(rpc.AuthUserAddRequestSchema, {
  toApi: ({ options, ...user }) => ({ ...user, ...options }),
  fromApi: ({ noPassword, ...user }) =>
    noPassword === undefined ? user : { ...user, options: { noPassword } },
});
