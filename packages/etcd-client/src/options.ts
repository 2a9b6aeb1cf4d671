import type { Clock, Log, Prng } from '@muster/base';
import type { Method } from '@muster/etcd';
import type { Caller, EtcdCallOptions } from '@muster/kv';
import type { CallMetadata } from './grpc/request-head.ts';
import type { ClientCounts } from './limits.ts';

/** Certificates and keys are in PEM format. */
export type ClientTls = {
  /** The authorities that server certificates must come from. Default: those that Node trusts. */
  readonly ca?: string | Buffer | undefined;
  /** The client certificate, for servers that ask for one. It requires `key`. */
  readonly cert?: string | Buffer | undefined;
  readonly key?: string | Buffer | undefined;
  /** Accepts any server certificate. Use it only for tests and repairs. */
  readonly insecureSkipVerify?: boolean;
  /** The name that the servers' certificates are checked against, instead of each endpoint's own. */
  readonly serverName?: string | undefined;
};

/** Either a user name and password to log in with, or a token. Both are read at each use, so a getter can rotate them. */
export type ClientCredentials =
  { readonly name: string; readonly password: string } | { readonly token: string };

export type EtcdConnectOptions = {
  /** At least one address, as `http://host:port`, `https://host:port` or `host:port`. */
  readonly endpoints: readonly string[];
  /** Used for `https` endpoints. */
  readonly tls?: ClientTls;
  /** The identity for calls that have no token of their own. */
  readonly credentials?: ClientCredentials | undefined;
  /** Permits passwords and tokens for other hosts without TLS. Otherwise one in `credentials` is a `TypeError`, and one in a call `BAD_REQUEST`. */
  readonly allowCleartextPassword?: boolean;
  /** Each call without a token of its own waits for this, and fails if it rejects with a `KvError`. */
  readonly checkOwnLogin?: ((options: EtcdCallOptions | undefined) => Promise<void>) | undefined;
  /**
   * `round-robin`, the default, spreads calls over all members, as etcd's own clients do. `sticky` keeps one member
   * while it is healthy, so that new watches and serializable reads see the client's earlier writes.
   */
  readonly balance?: 'round-robin' | 'sticky';
  /** How long a call without a nearer deadline waits for a connection. Default 5 s. */
  readonly dialTimeoutMs?: number;
  /** Gives the `waitForReady` of the calls that have none. By default they wait. */
  readonly waitForReady?: () => boolean;
  /** The ping interval while calls are open; 0 turns pings off. Default 10 s; servers refuse less than 5 s. */
  readonly keepaliveTimeMs?: number;
  /** The connection is closed if a ping is not answered within this time. Default 6 s. */
  readonly keepaliveTimeoutMs?: number;
  /** How often the endpoints are refreshed from the cluster's member list. The default, 0, turns that off. */
  readonly autoSyncMs?: number;
  /**
   * Lets a watch with `requireLeader: 'lasting'` wait for as long as no member can be reached. By default it ends then
   * too, so that a gateway's client can try another gateway.
   */
  readonly watchesAwaitMembers?: boolean;
  /**
   * While this returns true, a watch with `requireLeader: 'lasting'` needs one more revision of history than it reports.
   * Some etcd releases drop a deletion at exactly the compacted revision, and the watch then ends instead of skipping it.
   */
  readonly watchesOverlap?: () => boolean;
  /**
   * Lets watches with the same range and options share one watch at the server once they have caught up, and gives them
   * the same batch objects. The server still checks each one's token. By default each keeps its own.
   */
  readonly coalesceWatches?: boolean;
  /** Reports each endpoint that is left out because it serves another cluster. Default: a warning in `log`. */
  readonly onForeignEndpoint?: (text: string) => void;
  /** Called for each new connection. If it returns a reason, that is reported likewise, and the connection gets no calls. */
  readonly refusal?: (url: string) => string | undefined;
  /** Called whenever a connection has opened, before any response arrives on it. */
  readonly onConnection?: () => void;
  /** Creates the limiter of one connection, for a client that serves many callers. By default no call waits. */
  readonly createLimiter?: () => CallLimiter;
  /** The most watches, and the most credentials that have streams open. Default: those of `CLIENT_LIMITS`. */
  readonly counts?: ClientCounts;
  readonly clock?: Clock;
  readonly prng?: Prng;
  /** Where the client writes what it does: pino's shape, fields first. */
  readonly log?: Log<'debug' | 'warn'>;
};

/** The metadata, deadline and signal of one attempt at a call. */
export type Sending = CallMetadata & {
  readonly signal?: AbortSignal | undefined;
  /** The client that is charged while a long response is decoded. */
  readonly caller?: Caller | undefined;
};

/** Runs `send` once the call has a permit, with what is left of its timeout. Throws a `KvError` if it gives up before. */
export type CallLimiter = <A>(
  method: Method,
  request: unknown,
  sending: Sending,
  send: (sending: Sending) => Promise<A>,
) => Promise<A>;
