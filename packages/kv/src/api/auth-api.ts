import type { ParameterlessCall, UnaryCall } from './call.ts';

export type PermissionType = 'read' | 'write' | 'readwrite';

/** A permission on the keys in [key, rangeEnd), with `rangeEnd` as in a range request. */
export type Permission = {
  readonly type: PermissionType;
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
};

/**
 * Users, roles and credentials (docs/internals/etcd-behaviour.md#authentication). The member that receives a password hashes
 * it, so only bcrypt hashes are replicated. `hashedPassword` is such a hash too.
 */
export interface EtcdAuthApi {
  authEnable: ParameterlessCall;
  authDisable: ParameterlessCall;
  authStatus: ParameterlessCall<{ readonly enabled: boolean; readonly authRevision: number }>;
  authenticate: UnaryCall<{ readonly name: string; readonly password: string }, { readonly token: string }>;
  /**
   * Ends the call's token on every member, with its watches. It fails with NOT_CAPABLE if the token stays valid, as all but
   * simple tokens do. This is Muster's extension: etcd answers UNIMPLEMENTED.
   */
  logout: ParameterlessCall;
  /**
   * Issues a token that can only read and watch `keys` and the keys under `prefixes`, and only while the caller may. This is Muster's
   * extension, which `createScopedTokens` of the gateway package adds to a store: etcd answers UNIMPLEMENTED.
   */
  createToken: UnaryCall<CreateTokenRequest, { readonly token: string; readonly expiresAtSeconds: number }>;
  userAdd: UnaryCall<UserAddRequest>;
  userGet: UnaryCall<{ readonly name: string }, { readonly roles: readonly string[] }>;
  userList: ParameterlessCall<{ readonly users: readonly string[] }>;
  userDelete: UnaryCall<{ readonly name: string }>;
  userChangePassword: UnaryCall<{
    readonly name: string;
    readonly password: string;
    readonly hashedPassword?: string;
  }>;
  userGrantRole: UnaryCall<{ readonly user: string; readonly role: string }>;
  userRevokeRole: UnaryCall<{ readonly name: string; readonly role: string }>;
  roleAdd: UnaryCall<{ readonly name: string }>;
  roleGet: UnaryCall<{ readonly role: string }, { readonly permissions: readonly Permission[] }>;
  roleList: ParameterlessCall<{ readonly roles: readonly string[] }>;
  roleDelete: UnaryCall<{ readonly role: string }>;
  /** Without a `permission` it fails with `permission not given`. */
  roleGrantPermission: UnaryCall<{ readonly name: string; readonly permission: Permission | undefined }>;
  roleRevokePermission: UnaryCall<{
    readonly role: string;
    readonly key: Uint8Array;
    readonly rangeEnd?: Uint8Array;
  }>;
}

export type CreateTokenRequest = {
  readonly prefixes: readonly string[];
  /** Single keys, which the token may read from now on, but not at earlier revisions. */
  readonly keys?: readonly string[];
  readonly ttlSeconds: number;
  /** When the caller's login expires, in seconds since 1970. The token does not outlast it. 0 is no limit. */
  readonly notAfterSeconds?: number;
  /** The ids of the keys and rules by which the caller has logged in. The token ends when any of them is withdrawn. */
  readonly login?: readonly string[];
};

export type UserAddRequest = {
  readonly name: string;
  readonly password: string;
  readonly hashedPassword?: string;
  /** The user can authenticate only with a client certificate. */
  readonly noPassword?: boolean;
};
