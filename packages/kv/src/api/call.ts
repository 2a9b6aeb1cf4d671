/** What all calls of `EtcdApi` have in common: who makes them, their options, and the header of their responses. */
import type { ClientId } from '@muster/admission';
import type { KvError } from '@muster/contract';
import type { EtcdTxnResult } from './types.ts';

/** A user, and the auth revision at which the user was identified. */
export type Identity = {
  readonly username: string;
  readonly authRevision: number;
  /** The user's password at that revision, if the client has logged in with it. A new one ends the client's watches. */
  readonly hashedPassword?: string;
  /** The token whose logout ends the client's watches. Like the password, it is never part of a command. */
  readonly token?: string | undefined;
};

/**
 * Where a command comes from: the servers themselves, who may do anything; a request that named no user, as all do
 * while authentication is off; or a user.
 */
export type Principal = 'internal' | 'anonymous' | Identity;

/** A call with one request and one response. Without a `Result`, the response has only a header. */
export type UnaryCall<Request, Result = unknown> = (
  request: Request,
  options?: EtcdCallOptions,
) => Promise<WithHeader<Result>>;

/** A unary call whose request has no fields. */
export type ParameterlessCall<Result = unknown> = (options?: EtcdCallOptions) => Promise<WithHeader<Result>>;

/** The client that waits for a response. Long work is scheduled fairly between connections. */
export type Caller = ClientId & {
  readonly aborted: boolean;
  /** Reports the bytes that the call holds now, such as those read so far. A client that exceeds the memory budget is aborted. */
  hold?(bytes: number): void;
};

export type EtcdCallOptions = {
  /** Milliseconds the caller is willing to wait; the member's own request timeout bounds it. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly caller?: Caller;
  /**
   * Called if a transaction was applied although its call fails or has failed. It is not called if this member received
   * the result in a snapshot, or stopped before applying it.
   */
  readonly onLateApply?: (result: EtcdTxnResult) => void;
  /** Credential as it came with the request; checked where authentication is on. */
  readonly token?: string;
  /**
   * Shared by the calls of one long request, such as a wait for a lock. A member notes here whose `token` it is. Once a
   * call has succeeded and `isProven` is set, later ones run as that user even if the token has expired, as a watch does.
   * `onEnded` calls its listener once watches must not go on with this login, and returns a function that stops listening.
   */
  readonly login?: {
    user?: Exclude<Principal, string>;
    isProven: boolean;
    onEnded?: (listener: (reason: KvError) => void) => () => void;
  };
  /** The common name of the verified client certificate. As in etcd, it is the user of calls without a token. */
  readonly certificateName?: string;
  /** That certificate in DER. Scoped tokens and registrations end when its key is revoked. */
  readonly certificate?: Uint8Array | undefined;
  /**
   * The call runs as this user, provided that its own login has the role root. This is Muster's extension, by which a stand-alone
   * gateway serves the certificates of its clients. etcd refuses such a call while authentication is on.
   */
  readonly impersonate?: string;
  /** The client is a web page, which gets no secret of a configuration while logins are off. */
  readonly isPage?: boolean;
  /** The client's address, if known. It is used to limit password guesses and to log changes to users. */
  readonly source?: string;
  /**
   * The call or watch outlasts an election, but fails with NO_LEADER once its member has been without a leader for three
   * election timeouts. `true` stands for etcd's `hasleader` metadata. `lasting` differs only in `connectEtcd`, where calls
   * do not send that metadata, and watches also end if no member can be reached.
   */
  readonly requireLeader?: boolean | 'lasting';
  /** With `false`, a call of `connectEtcd` fails with UNAVAILABLE after a moment if no member is connected, as in gRPC. */
  readonly waitForReady?: boolean;
  /** The epoch (`epochOf`) of the request's revisions. Any other store refuses with FOREIGN_EPOCH. */
  readonly epoch?: string;
  /** `false` says that a watch of services serves nobody who calls them, so that a member's drains ignore it. */
  readonly calls?: false;
  /** Skips authentication and permission checks for the server's own work. It is never taken from a request. */
  readonly internal?: boolean;
};

/** etcd's response header. `revision` is absent only where etcd leaves it out (member list). */
export type ResponseHeader = {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly revision?: number;
  readonly raftTerm: number;
  /**
   * Identifies the store that `revision` belongs to; see `epochOf`. This is Muster's extension: it is not sent to etcd
   * clients, and it is absent in responses from etcd.
   */
  readonly epoch?: string | undefined;
};

export type WithHeader<T> = T & { readonly header: ResponseHeader };
