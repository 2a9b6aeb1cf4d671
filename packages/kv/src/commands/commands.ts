/** The replicated commands: every change of the state, as one entry of the log carries it. */
import type { Permission } from '../api/auth-api.ts';
import type { AlarmType, DeleteRangeRequest, LeaseTxnRequest, PutRequest, TxnRequest } from '../api/types.ts';
import type { LeaseCheckpoint } from '../lease/lease-table.ts';

export type Command =
  /** For `putTotalMax`, see `checkKept`. */
  | { readonly type: 'put'; readonly put: PutRequest; readonly putTotalMax?: number }
  | { readonly type: 'deleteRange'; readonly deleteRange: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly txn: TxnRequest; readonly putTotalMax?: number }
  /** It needs version 2 of the peer protocol. `incarnation` belongs to the lease that it grants. */
  | { readonly type: 'leaseTxn'; readonly leaseTxn: LeaseTxnRequest; readonly incarnation?: number }
  | { readonly type: 'compact'; readonly revision: number; readonly physical: boolean }
  /** The proposer chooses `id`, which is never 0. For `incarnation`, see `LeaseRecord`. */
  | {
      readonly type: 'leaseGrant';
      readonly id: bigint;
      readonly ttlSeconds: number;
      readonly incarnation?: number;
    }
  /** With `incarnation`, a lease of another incarnation counts as not found. */
  | { readonly type: 'leaseRevoke'; readonly id: bigint; readonly incarnation?: number }
  /** Refused where a key is attached. */
  | { readonly type: 'leaseRevokeUnused'; readonly id: bigint }
  | { readonly type: 'leaseCheckpoint'; readonly checkpoints: readonly LeaseCheckpoint[] }
  | {
      readonly type: 'alarm';
      readonly action: 'activate' | 'deactivate';
      readonly memberId: bigint;
      readonly alarm: AlarmType;
    }
  | {
      readonly type: 'memberAttributes';
      readonly id: bigint;
      readonly name: string;
      readonly clientUrls: readonly string[];
    }
  /**
   * Membership changes. All but `memberUpdate` travel as the context of a raft configuration change. `learnersMax` is
   * the proposer's limit, so that every member reaches the same decision. A change with `ifVoters` is refused unless
   * these are still the voters, in ascending order, because the proposer has checked it against them.
   */
  | {
      readonly type: 'memberAdd';
      readonly id: bigint;
      readonly peerUrls: readonly string[];
      readonly isLearner: boolean;
      readonly learnersMax: number;
      readonly ifVoters?: readonly bigint[];
    }
  | { readonly type: 'memberRemove'; readonly id: bigint; readonly ifVoters?: readonly bigint[] }
  | { readonly type: 'memberPromote'; readonly id: bigint; readonly ifVoters?: readonly bigint[] }
  | { readonly type: 'memberUpdate'; readonly id: bigint; readonly peerUrls: readonly string[] }
  | AuthCommand
  /** Sets the store's epoch if the current one is `instead` (absent: none). The leader proposes a random number. */
  | {
      readonly type: 'storeEpoch';
      readonly epoch: bigint;
      readonly instead?: bigint;
      /** A store that `mustSkipRevisions` skips to this one. The encoding needs `instead` with it. */
      readonly revision?: bigint;
    }
  | { readonly type: 'noop' };

/** The commands for users, roles and credentials. Passwords are already hashed. */
export type AuthCommand =
  /** `keepsRevision` has no effect, but existing logs have it and must stay readable. */
  | { readonly type: 'authEnable'; readonly keepsRevision?: true }
  | { readonly type: 'authDisable' }
  /** The password was verified at `authRevision`. `token` is the random half of the new token. */
  | {
      readonly type: 'authenticate';
      readonly name: string;
      readonly token: string;
      readonly authRevision: number;
    }
  | {
      readonly type: 'userAdd';
      readonly name: string;
      readonly hashedPassword: string;
      readonly noPassword: boolean;
    }
  | { readonly type: 'userDelete'; readonly name: string }
  | { readonly type: 'userChangePassword'; readonly name: string; readonly hashedPassword: string }
  | { readonly type: 'userGrantRole'; readonly user: string; readonly role: string }
  | { readonly type: 'userRevokeRole'; readonly name: string; readonly role: string }
  | { readonly type: 'roleAdd'; readonly name: string }
  | { readonly type: 'roleDelete'; readonly role: string }
  | { readonly type: 'roleGrantPermission'; readonly name: string; readonly permission: Permission }
  | {
      readonly type: 'roleRevokePermission';
      readonly role: string;
      readonly key: Uint8Array;
      readonly rangeEnd: Uint8Array;
    };

/** Identifies the proposing member and its request, so that it can respond when the command is applied. */
export type RequestId = { readonly member: bigint; readonly sequence: number };
