/**
 * etcd's data shapes. Keys and values are bytes; revisions, versions and counts are safe integers; lease ids are
 * signed 64-bit, member and cluster ids unsigned 64-bit `bigint`s.
 */

export type KeyValue = {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Main revision of the put that created the key's current generation; 0 on a tombstone. */
  readonly createRevision: number;
  readonly modRevision: number;
  /** Puts since creation, from 1; 0 on a tombstone. */
  readonly version: number;
  /** Attached lease or 0n. */
  readonly lease: bigint;
};

export type KeyEventType = 'put' | 'delete';

/** A change of one key. On a delete `kv` has key and modRevision, all else is zero. */
export type Event = {
  readonly type: KeyEventType;
  readonly kv: KeyValue;
  /** The state at modRevision - 1; absent on a creation, when not asked for, and when compacted. */
  readonly prevKv?: KeyValue;
};

export type SortOrder = 'none' | 'ascend' | 'descend';
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

/** An empty `rangeEnd` is one key; a single zero byte is "to the end of the keyspace". */
export type RangeRequest = {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly limit?: number;
  /** 0 or absent is the latest. */
  readonly revision?: number;
  readonly sortOrder?: SortOrder;
  readonly sortTarget?: SortTarget;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  /** The caller ignores `count`, so the read may stop at its limit. This is Muster's extension; etcd still counts. */
  readonly uncounted?: boolean;
  /**
   * Asks a read of one key to renew the key's lease too, if it has this id, or any id for 0. This is Muster's
   * extension, which only a leader that can do so at once follows. Without `renewedSeconds`, the caller renews the lease itself.
   * A serializable read that has renewed the lease misses at most what a new leader has just committed.
   */
  readonly renewLease?: bigint;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
};

export type PutRequest = {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  readonly lease?: bigint;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
};

export type DeleteRangeRequest = {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly prevKv?: boolean;
};

/** A number outside etcd's enum is kept: such a compare is true. */
export type CompareResult = 'equal' | 'greater' | 'less' | 'notEqual' | number;
export type CompareTarget = 'version' | 'create' | 'mod' | 'value' | 'lease' | number;

/** If `operand` is absent or does not match `target`, the comparison is with 0 or with empty bytes. */
export type Compare = {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly result: CompareResult;
  readonly target: CompareTarget;
  readonly operand?:
    | { readonly kind: 'version' | 'create' | 'mod'; readonly number: number }
    | { readonly kind: 'value'; readonly bytes: Uint8Array }
    | { readonly kind: 'lease'; readonly id: bigint };
};

/** `none` is a RequestOp with nothing set, which validation refuses. */
export type RequestOp =
  | { readonly type: 'range'; readonly range: RangeRequest }
  | { readonly type: 'put'; readonly put: PutRequest }
  | { readonly type: 'deleteRange'; readonly deleteRange: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly txn: TxnRequest }
  | { readonly type: 'none' };

export type TxnRequest = {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
};

/** A put or a deletion of one key, which returns nothing. */
export type KeyWrite =
  | { readonly type: 'put'; readonly put: Pick<PutRequest, 'key' | 'value' | 'lease' | 'ignoreLease'> }
  | { readonly type: 'deleteRange'; readonly deleteRange: { readonly key: Uint8Array } };

/** What one log entry does in place of up to four of etcd's calls. The steps are in the order of the fields, and either all happen or none. */
export type LeaseTxnRequest = {
  /** Unless these hold, nothing happens. Each names one key. */
  readonly compare: readonly Omit<Compare, 'rangeEnd'>[];
  /** A new lease, which the writes may use. */
  readonly grant?: { readonly id: bigint; readonly ttlSeconds: number } | undefined;
  /** A few writes of different keys, which make one revision. */
  readonly writes: readonly KeyWrite[];
  /** This key is deleted in a revision of its own, so that watchers first see what the writes have put there. */
  readonly thenDelete?: Uint8Array | undefined;
  /** This lease is revoked if it exists and has no keys left. */
  readonly release?: bigint | undefined;
};

export type LeaseTxnResult = {
  /** The store's revision after the last step. */
  readonly revision: number;
  /** Whether the compares held. */
  readonly succeeded: boolean;
  /** The TTL of the new lease, or 0 if none was granted. */
  readonly ttlSeconds: number;
};

/** In all results, `revision` is the one for etcd's response header. */
export type RangeResult = {
  /** The TTL of the lease that was renewed for `renewLease`. */
  readonly renewedSeconds?: number;
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly count: number;
};
export type EtcdPutResult = { readonly revision: number; readonly prevKv?: KeyValue };
export type DeleteRangeResult = {
  readonly revision: number;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
};
export type ResponseOp =
  | { readonly type: 'range'; readonly range: RangeResult }
  | { readonly type: 'put'; readonly put: EtcdPutResult }
  | { readonly type: 'deleteRange'; readonly deleteRange: DeleteRangeResult }
  | { readonly type: 'txn'; readonly txn: EtcdTxnResult };
export type EtcdTxnResult = {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
};

export type AlarmType = 'none' | 'nospace' | 'corrupt';
export type Alarm = { readonly memberId: bigint; readonly alarm: AlarmType };

/** A cluster member as the replicated state knows it. "Started" = a non-empty name. */
export type MemberInfo = {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
};
