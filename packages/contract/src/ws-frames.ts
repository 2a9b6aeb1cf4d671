/**
 * Frames of the watch protocol (`openapi/ws-frames.v1.schema.json`): one JSON object in a text frame. The same frames
 * without `id` are the lines of an ndjson stream.
 */
import type {
  ClusterState,
  ConfigLayer,
  EntryResource,
  Instance,
  InstanceFilter,
  KeptAlive,
  Problem,
  RouteRule,
  Rules,
  StillCalled,
} from './resources.ts';

export const WATCH_PROTOCOL = 'watch.v1+json';
export const WATCH_VERSION = 1;

/**
 * A caller that lost its subscription is expected back within this time once a member can serve it. It covers the
 * longest backoff of the SDK and a login.
 */
export const CALLER_RETURN_MS = 8_000;

/** A `renew` frame names at most this many leases. */
export const RENEW_IDS_MAX = 64;

/** A longer `report` frame is dropped. */
export const REPORT_BYTES_MAX = 32 * 1024;
/** Latencies are counted in the bins of a DDSketch (Masson et al., VLDB 2019). The last bin begins at eight minutes. */
export const LATENCY_SKETCH = { relativeAccuracy: 0.01, lastBin: 1000 } as const;

/** What some calls of one client have met since its last report. Each call is in the row of its instance, and in that of its operation. */
export type ReportRow = {
  readonly service: string;
  /** A client that calls for several services names the caller, or '' for itself. A row with `from` and no `statuses` only declares the caller. */
  readonly from?: string;
  /** It is absent for calls that found no instance, and empty for the sum of several instances. */
  readonly instance?: string;
  readonly version?: string;
  readonly zone?: string;
  /** The instance is in another cluster. */
  readonly remote?: boolean;
  /** A row with a lane only counts the requests of that lane, and names an instance only if that is in the lane. */
  readonly lane?: string;
  /** Why the client avoids the instance, and whether it has ejected it. */
  readonly avoided?: string;
  /** The instance has expired, and the client has kept it at this URL. */
  readonly unlistedUrl?: string;
  readonly ejected?: boolean;
  /** The instance is draining, and the client calls it all the same, for this reason. Such a row counts no calls. */
  readonly stillCalled?: StillCalled['reason'];
  readonly operation?: string;
  /** The calls of this operation went to their version by chance alone, so that a rollout can compare them. */
  readonly random?: boolean;
  /** The calls came from the visitors of this random cohort, from 0 to 15. A rollout can so tell one visitor's failures from those of many. */
  readonly cohort?: number;
  /** The `since` of the service's `TrialFrame` when the calls were counted, or 0 if they were counted just before the first such frame. */
  readonly trial?: number;
  /** The calls went to instances that this frame names. */
  readonly onTrial?: boolean;
  /** The instance has counted these answers itself. Such a row names both its instance and its operation, and each answer is in one row. */
  readonly served?: boolean;
  /** In a row with `served`, callers may have reported the same calls, so the traffic figures leave the row out. */
  readonly overlaps?: boolean;
  /** In a row with `served` and no calls, the instance is busy during this `trial`, and cannot count its answers. */
  readonly uncounted?: boolean;
  readonly calls: number;
  readonly errors: number;
  /** The number of calls with each `CallStatus`. */
  readonly statuses?: Readonly<Record<string, number>>;
  /** In a row with `random` or `served`, the number of responses with the status 200 whose body was HTML, or empty. */
  readonly bodies?: { readonly html?: number; readonly empty?: number };
  /** Pairs of a bin's index and its count. The sketch's unit is the microsecond. */
  readonly latency?: readonly number[];
};

/**
 * Tells a caller which instances of a service are trying a new configuration. Without instances, the trial is over. A client that only
 * registers instances of the service is told its own among them, or else any one.
 */
export type TrialFrame = {
  readonly t: 'trial';
  readonly ns: string;
  readonly service: string;
  /** The server's time at which these instances were named, in milliseconds since 1970. */
  readonly since: number;
  readonly instances: readonly string[];
};

/** The two close codes that clients send. They stand alone so that browser bundles can omit `CloseCode`. */
export const CLOSE_BAD_FRAME = 4400;
export const CLOSE_SILENT = 4408;

/** WebSocket close codes. Those from 4000 up are specific to this protocol. */
export const CloseCode = {
  GOING_AWAY: 1001,
  LATER: 1013,
  BAD_FRAME: CLOSE_BAD_FRAME,
  UNAUTHENTICATED: 4401,
  FORBIDDEN: 4403,
  SILENT: CLOSE_SILENT,
  LIMITS: 4429,
} as const;

type ChangeKind = 'put' | 'delete';

/** Keys: one of `key` (`keyBase64`), `prefix` (`prefixBase64`), or `start` and `end` (half-open). */
export type KvSelection = {
  readonly key?: string;
  readonly keyBase64?: string;
  readonly prefix?: string;
  readonly prefixBase64?: string;
  readonly start?: string;
  readonly end?: string;
  readonly keysOnly?: boolean;
  readonly prevKv?: boolean;
  readonly only?: readonly ChangeKind[];
};
/** Instances of one service, or of those that a prefix such as `payments-*` selects, that pass every filter. */
export type ServiceSelection = InstanceFilter & {
  readonly name: string;
  readonly ns?: string;
  /** The client sends requests to these instances, so it is listed among the service's observers. */
  readonly calls?: boolean;
};
/** The merged value of configurations. It has no cursor and no credit: each `config` frame is the whole state. */
export type ConfigSelection = {
  /** The later one wins. */
  readonly names: readonly string[];
  readonly ns?: string;
  readonly lane?: string;
  /** With a file's format, the value comes as a string with that file's content. With `variables`, it is a list of `name`, `value` and `path`. */
  readonly format?: 'yaml' | 'toml' | 'properties' | 'env' | 'variables';
  /** The tag of the value that the client uses, also one from its cache. */
  readonly tag?: string;
  /** The client takes part in changes, and answers. Without this it gets only promoted values. */
  readonly reader?: {
    /** It is new for each process. A second subscription with the same id and names takes the place of the first. */
    readonly id: string;
    /** At most 16 instances that the process has registered in this namespace and lane. */
    readonly instances?: readonly { readonly service: string; readonly id: string }[];
  };
};
export type WatchSelection =
  | { readonly kv: KvSelection }
  | { readonly service: ServiceSelection }
  | { readonly config: ConfigSelection }
  /** Members, leader and term. No snapshot, no cursor, no credit: each `cluster` frame is the whole state. */
  | { readonly cluster: Record<string, never> };

export type SubFrame = {
  readonly t: 'sub';
  readonly id: string;
  readonly sel: WatchSelection;
  /** Resume after this cursor. */
  readonly from?: string;
  /** Send the current state first. */
  readonly snapshot?: boolean;
  /** How many revisions may be sent without being acknowledged. */
  readonly credit?: number;
  readonly coalesce?: 'none' | 'key';
};
/** A `sync` frame names at most this many services. */
export const SYNC_SERVICES_MAX = 100;

/** An importer acknowledges changes for the callers in the cluster with this id, except for these services. */
export type SyncFrame = {
  readonly t: 'sync';
  readonly cluster: string;
  /** `name` may be `*`. Its callers have `seen` only that revision so far, or some of them are `unknown`. */
  readonly services: readonly { readonly name: string; readonly seen?: number; readonly unknown?: boolean }[];
};
/** Tells what a reader has done with the `config` frame that had this tag. */
export type AnswerFrame = {
  readonly t: 'answer';
  readonly id: string;
  readonly tag: string;
  /** `checking` and `taking` ask for more time. `failed` means that taking the value did harm. */
  readonly state: 'checking' | 'accepted' | 'taking' | 'taken' | 'refused' | 'failed';
  /** Why the value was refused or has failed. It names the field, and quotes no value. */
  readonly reason?: string;
  /** Vouches that the reason quotes no value, and lists the names that it has from the value. It is sent only within `limits.fields`. */
  readonly fields?: readonly string[];
  /** The paths of the fields that the reader's schema has dropped. */
  readonly ignored?: readonly string[];
  /** The reader's HTTP instance is busy, and does not count its answers. It is sent only if the `config` frame had `needsEvidence`. */
  readonly uncounted?: boolean;
};
export type ClientFrame =
  | { readonly t: 'hello'; readonly v: number; readonly client?: string }
  | SubFrame
  | SyncFrame
  | AnswerFrame
  | { readonly t: 'unsub'; readonly id: string }
  /** The client has processed everything up to `rev`. `credit` sets a new window. */
  | { readonly t: 'ack'; readonly id: string; readonly rev: number; readonly credit?: number }
  | { readonly t: 'ping'; readonly n: number }
  /** Requests a bookmark (`bm`) once everything up to now is delivered, for one subscription or for all. */
  | { readonly t: 'progress'; readonly id?: string }
  /**
   * Renews leases, named in hexadecimal. The server may hold it for `lingerMs` (default 0, capped at 250), to pass it on
   * with those of other clients. The next one must wait for `renewed`.
   */
  | { readonly t: 'renew'; readonly ids: readonly string[]; readonly lingerMs?: number }
  /** Reports on calls to services that this socket follows with `calls`. `t` must come first. It gets no answer. */
  | { readonly t: 'report'; readonly ns?: string; readonly rows: readonly ReportRow[] }
  /** Replaces the connection's token. It is allowed before `hello`. */
  | { readonly t: 'auth'; readonly token: string };

export type KvItem = EntryResource;
export type KvEvent =
  | { readonly type: 'put'; readonly entry: EntryResource; readonly prev?: EntryResource }
  | {
      readonly type: 'delete';
      readonly key?: string;
      readonly keyBase64?: string;
      readonly modRevision: number;
      readonly prev?: EntryResource;
    };
export type ServiceItem = Instance;
export type ServiceEvent =
  | { readonly type: 'put'; readonly instance: Instance; readonly prev?: Instance }
  /** The instance is gone or, if `filtered` is set, no longer passes the filters. */
  | {
      readonly type: 'delete';
      readonly service: string;
      readonly id: string;
      readonly modRevision: number;
      readonly filtered?: boolean;
      readonly prev?: Instance;
    };
type WatchItem = KvItem | ServiceItem;
type WatchEvent = KvEvent | ServiceEvent;

/** What decides, besides its instances, where the calls to a service go. */
export type Routing = {
  readonly service: string;
  readonly routes: readonly RouteRule[];
  readonly affinity?: Rules['affinity'];
  readonly canary?: Rules['canary'];
  /** The instances that are in a lane. No other frame and no list has them. */
  readonly lanes: readonly Instance[];
  readonly revoked?: Revoked;
};

/** The expired instances of a service that no caller may keep, although they may still answer. */
export type Revoked = {
  /** The `loginId` of each login that has been revoked or removed. */
  readonly logins: readonly string[];
  /** The ids of the instances that an operator has deregistered by force. */
  readonly instances: readonly string[];
};

/** What a client that follows configurations should have now. */
export type ConfigFrame = {
  readonly t: 'config';
  /** `take`: use the value. `offer`: check it, and take nothing. `keep`: the client's value is newer than the store's. */
  readonly step: 'take' | 'offer' | 'keep';
  /** Identifies the value, in answers and in the next `sub`. It is opaque. */
  readonly tag: string;
  readonly rev: number;
  /** The version of the topmost layer. */
  readonly version?: number;
  /** The layers that exist, lowest first. */
  readonly layers: readonly ConfigLayer[];
  /** One of the layers is a secret. */
  readonly secret?: true;
  /** The value is on trial, and must not be saved. */
  readonly trial?: true;
  /** The value is offered for a trial, or is on trial, and its change wants the answers to say `uncounted`. */
  readonly needsEvidence?: true;
  /** The server repeats a value on trial, and wants each repetition answered. After this time without one, a reader returns to the promoted value. */
  readonly ttlMs?: number;
  /** Why the client is to keep its value, or why the newest version is not usable. */
  readonly reason?: string;
  /** The value is that of the last offer, or the one in use. */
  readonly reuse?: 'offer' | 'current';
  /** It is the frame's last member, and is absent with `reuse`, with `keep`, or if no layer exists. */
  readonly value?: unknown;
};

export type GapReason = 'compacted' | 'overflow' | 'epoch';
type GoawayReason = 'shutdown' | 'rebalance';

/** The frames that concern one subscription, without its `id`: the lines of an ndjson stream. */
export type StreamFrame =
  | {
      readonly t: 'subd';
      readonly mode: 'resume' | 'snapshot';
      readonly rev: number;
      /** The store's revision, if it is ahead of a resumed `rev`. An event or bookmark that reaches it ends the replay. */
      readonly newest?: number;
      readonly epoch?: string;
    }
  /** `more: false` completes the snapshot. A frame with another `rev` discards an unfinished snapshot. */
  | {
      readonly t: 'snap';
      readonly rev: number;
      readonly items: readonly WatchItem[];
      readonly more: boolean;
      readonly replace?: boolean;
    }
  /** The events of one revision. If they need several frames, `part` is [number from 1, total]. */
  | {
      readonly t: 'ev';
      readonly rev: number;
      readonly part?: readonly [number, number];
      readonly events: readonly WatchEvent[];
    }
  | { readonly t: 'bm'; readonly rev: number }
  /** A replacing snapshot follows. */
  | { readonly t: 'gap'; readonly reason: GapReason; readonly from: string; readonly to: number }
  /** For subscriptions to services. Only those with `calls` get lanes, and over HTTP any such frame. With `replace`, the services that are not listed have no routing. */
  | { readonly t: 'routing'; readonly services: readonly Routing[]; readonly replace?: boolean }
  | { readonly t: 'lag'; readonly behind: number }
  | ({ readonly t: 'cluster' } & ClusterState)
  | ConfigFrame
  | { readonly t: 'end'; readonly problem?: Problem };

type WithId<T> = T extends { readonly t: 'bm' } ? T & { readonly id?: string } : T & { readonly id: string };

/** `bm` without `id` moves the cursor of every subscription that has had its `subd` and its snapshot. */
export type ServerFrame =
  | {
      readonly t: 'welcome';
      readonly v: number;
      readonly session: string;
      readonly epoch: string;
      /** The cluster's id. Earlier releases omit it. */
      readonly cluster?: string | undefined;
      readonly rev: number;
      readonly heartbeatMs: number;
      readonly limits: {
        readonly subs: number;
        readonly frameBytes: number;
        readonly credit: number;
        /** The most subscriptions to configurations, apart from `subs`. A server that omits this has none. */
        readonly configs?: number;
        /** The most names in the `fields` of an answer. A server that omits this does not know that member. */
        readonly fields?: number;
        /** The most ids in a `renew` frame. It is absent on event streams, which carry no such frame. */
        readonly leases?: number;
        /** The time between two `report` frames. A server that omits this wants none. */
        reportMs?: number;
      };
    }
  /** Replaces limits of `welcome`. */
  | { readonly t: 'limits'; readonly reportMs: number }
  | TrialFrame
  | WithId<StreamFrame>
  | { readonly t: 'err'; readonly problem: Problem }
  | { readonly t: 'goaway'; readonly afterMs: number; readonly reason: GoawayReason }
  /** Answers `renew` as `POST /v1/leases/keepalive` would. With a `problem`, such as a refused token, `results` is empty. */
  | { readonly t: 'renewed'; readonly results: readonly KeptAlive[]; readonly problem?: Problem }
  | { readonly t: 'pong'; readonly n: number };

export type FrameResult<T> =
  | { readonly ok: true; readonly frame: T }
  /** `pointer` is a JSON pointer into the frame. `sub` is set if the error concerns only that subscription. */
  | { readonly ok: false; readonly pointer: string; readonly expected: string; readonly sub?: string };
