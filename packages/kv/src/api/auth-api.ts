import type { CallOptions, WithHeader } from './etcd-api.ts';

/** A user, and the auth revision at which the user was identified. */
export type Identity = { readonly username: string; readonly authRevision: number };

/**
 * Where a command comes from: the servers themselves, who may do anything; a request that named no user, as all do
 * while authentication is off; or a user.
 */
export type Origin = 'internal' | 'anonymous' | Identity;

export type PermissionType = 'read' | 'write' | 'readwrite';

/** A permission on the keys in [key, rangeEnd), with `rangeEnd` as in a range request. */
export type Permission = {
  readonly type: PermissionType;
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
};

/**
 * Users, roles and credentials (docs/internals/etcd-behaviour.md#214-auth). The member that receives a password hashes
 * it, so only bcrypt hashes are replicated. `hashedPassword` is such a hash too.
 */
export interface AuthApi {
  authEnable(options?: CallOptions): Promise<WithHeader<unknown>>;
  authDisable(options?: CallOptions): Promise<WithHeader<unknown>>;
  authStatus(
    options?: CallOptions,
  ): Promise<WithHeader<{ readonly enabled: boolean; readonly authRevision: number }>>;
  authenticate(
    request: { readonly name: string; readonly password: string },
    options?: CallOptions,
  ): Promise<WithHeader<{ readonly token: string }>>;
  /**
   * Issues a token that can only read and watch the keys under `prefixes`, and only while the caller may. This is Muster's
   * extension, which `withScopedTokens` of the gateway package adds to a store: etcd answers UNIMPLEMENTED.
   */
  createToken(
    request: CreateTokenRequest,
    options?: CallOptions,
  ): Promise<WithHeader<{ readonly token: string; readonly expiresAtSeconds: number }>>;
  userAdd(request: UserAddRequest, options?: CallOptions): Promise<WithHeader<unknown>>;
  userGet(
    request: { readonly name: string },
    options?: CallOptions,
  ): Promise<WithHeader<{ readonly roles: readonly string[] }>>;
  userList(options?: CallOptions): Promise<WithHeader<{ readonly users: readonly string[] }>>;
  userDelete(request: { readonly name: string }, options?: CallOptions): Promise<WithHeader<unknown>>;
  userChangePassword(
    request: { readonly name: string; readonly password: string; readonly hashedPassword?: string },
    options?: CallOptions,
  ): Promise<WithHeader<unknown>>;
  userGrantRole(
    request: { readonly user: string; readonly role: string },
    options?: CallOptions,
  ): Promise<WithHeader<unknown>>;
  userRevokeRole(
    request: { readonly name: string; readonly role: string },
    options?: CallOptions,
  ): Promise<WithHeader<unknown>>;
  roleAdd(request: { readonly name: string }, options?: CallOptions): Promise<WithHeader<unknown>>;
  roleGet(
    request: { readonly role: string },
    options?: CallOptions,
  ): Promise<WithHeader<{ readonly permissions: readonly Permission[] }>>;
  roleList(options?: CallOptions): Promise<WithHeader<{ readonly roles: readonly string[] }>>;
  roleDelete(request: { readonly role: string }, options?: CallOptions): Promise<WithHeader<unknown>>;
  /** Without a `permission` it fails with `permission not given`. */
  roleGrantPermission(
    request: { readonly name: string; readonly permission: Permission | undefined },
    options?: CallOptions,
  ): Promise<WithHeader<unknown>>;
  roleRevokePermission(
    request: { readonly role: string; readonly key: Uint8Array; readonly rangeEnd?: Uint8Array },
    options?: CallOptions,
  ): Promise<WithHeader<unknown>>;
}

export type CreateTokenRequest = { readonly prefixes: readonly string[]; readonly ttlSeconds: number };

export type UserAddRequest = {
  readonly name: string;
  readonly password: string;
  readonly hashedPassword?: string;
  /** The user can authenticate only with a client certificate. */
  readonly noPassword?: boolean;
};
