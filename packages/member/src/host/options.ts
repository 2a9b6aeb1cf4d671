import type { Scheduler } from '@muster/admission';
import type { Clock, Prng } from '@muster/base';
import type { Engine, MemberInfo, WatchLimits } from '@muster/kv';
import type { NodeId } from '@muster/raft';
import type { MemberLimits } from './limits.ts';
import type { MemberLog, PeerTransport, SnapshotStore, Wal, WalContents } from './ports.ts';

export type MemberOptions = {
  readonly id: NodeId;
  readonly clusterId: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
  /** The members of a new cluster. The list is empty for a joining member, and ignored once there is data. */
  readonly initialMembers: readonly MemberInfo[];
  /** A new cluster needs an answer from each of `initialMembers`, and not only from a majority: see `JoinCheck`. */
  readonly awaitsAllFounders?: boolean;
  /** The members as peers reported them to a joining member. They count until it has received the state. */
  readonly joining?: readonly MemberInfo[];
  readonly membership: MembershipPolicy;
  /** Drops all other members and continues alone with the existing data. */
  readonly forceNewCluster?: boolean;
  /** The data directory was restored from a copy, so it may lack writes that this member acknowledged. */
  readonly isCopy?: boolean;
  /** With `isCopy`, this is called when the store has a new epoch or another member leads. */
  readonly onCopySettled?: () => void;
  /** These peers were proven to report this member's removal falsely, because they left with `forceNewCluster`. */
  readonly splitPeers?: readonly NodeId[];
  /** Gets the new `splitPeers` whenever they change, to keep them for the next start. */
  readonly onSplitPeers?: (splitPeers: readonly NodeId[]) => void;
  /** One tick of raft, in milliseconds. */
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** Writes stop with a NOSPACE alarm at this size of the store. 0 means no quota. */
  readonly quotaBytes: number;
  /** Whether a key is an instance's. The leases of such keys get a `GracePeriod`. */
  readonly isInstanceKey: (key: string) => boolean;
  /** A simple token lives this long after its last use. The default is 300, as in etcd. */
  readonly tokenTtlSeconds?: number;
  /** Milliseconds between progress messages of watches that asked for them. */
  readonly watchProgressMs?: number;
  /** The simulator lowers these, so that small runs take the paths of large ones. */
  readonly watchLimits?: Partial<WatchLimits>;
  /** A batch that takes longer to apply is counted and logged as slow. By default none is. */
  readonly slowApplyMs?: number;
  readonly observe?: (what: ObservedQuantity, value: number) => void;
  /** Gets the milliseconds by which each tick is late. */
  readonly onTick?: (lateMs: number) => void;
  readonly limits?: Partial<MemberLimits>;
  readonly clock: Clock;
  /** The wall clock, in milliseconds since 1970. A restored or recovered store takes its first revision from it. */
  readonly unixMs?: () => number;
  /** The scheduler for long work. By default all users of `clock` share one. */
  readonly scheduler?: Scheduler;
  readonly prng: Prng;
  readonly engine: Engine;
  readonly wal: Wal;
  readonly walContents: WalContents;
  readonly transport: PeerTransport;
  readonly snapshots: SnapshotStore;
  readonly log: MemberLog;
  /** Answers a question from another member's gateway, or returns `undefined` if it does not know the question. */
  readonly answerGateway?: (question: Uint8Array) => Promise<Uint8Array | undefined>;
  /** Reports an unrecoverable error, such as a failed sync or a broken invariant. The process must exit. */
  readonly onFatal: (error: Error) => void;
  /** Reports, once, that this member was removed from the cluster. The caller should stop it. */
  readonly onRemoved: () => void;
  /** Called when another member has been removed, possibly more than once. */
  readonly onPeerRemoved?: () => void;
};

/** The settings and ports that membership changes need. */
type MembershipPolicy = {
  /** Refuse changes that could cost the cluster its quorum. */
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number;
  /** Refuse peer URLs without TLS. */
  readonly onlyTls?: boolean;
  /** The id of a member added at this wall-clock time, in whole seconds since 1970. */
  readonly computeMemberId: (peerUrls: readonly string[], unixSeconds: number) => bigint;
  readonly unixSeconds: () => number;
};

/** A duration or size that is reported value by value, for a histogram. */
export type ObservedQuantity = 'leaseTtlSeconds' | 'compactionMs' | 'compactionPauseMs';
