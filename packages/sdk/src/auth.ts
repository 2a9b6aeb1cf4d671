import type { Duration } from './core/duration.ts';
import type { MusterError } from './core/errors.ts';
import { checkOptions } from './core/options.ts';
import { ttlSeconds } from './leases/leases.ts';
import {
  CALL_OPTIONS,
  type CallOptions,
  JSON_HEADERS,
  parseJsonBody,
  type RestClient,
} from './transport/rest-client.ts';

export type TokenOptions = CallOptions & {
  /** The services that the token may read and watch, in the client's namespace. `payments-*` stands for all that begin so. Default: none. */
  readonly services?: readonly string[];
  /** The prefixes of the keys that the token may read and watch. Default: none. */
  readonly prefixes?: readonly string[];
  /** The names of the configurations whose current value the token may read and follow, in the client's namespace. Default: none. */
  readonly configs?: readonly string[];
  /** How long the token lasts, from 1 s to 24 h. Default: 10 minutes. */
  readonly ttl?: Duration;
};

export type ScopedToken = {
  /** A JWT for `connect({ auth: { token } })` or the header `Authorization: Bearer`. */
  readonly token: string;
  /** The end of the token by the member's clock, in ISO 8601. */
  readonly expiresAt: string;
  /** The lifetime in seconds. */
  readonly ttl: number;
};

export interface AuthApi {
  /**
   * Creates a token that can only read and watch the given services, key prefixes and configurations, and never more than this client's
   * user may (`POST /v1/auth/tokens`). Rejects with `BAD_REQUEST` if the scope or `ttl` is invalid, and with
   * `PERMISSION_DENIED` if the user may not read the scope, or if this client has such a token itself.
   */
  createToken(options: TokenOptions): Promise<ScopedToken>;
  /**
   * Ends this client's token on every member, with its watches (`POST /v1/auth/logout`). The user's other logins go on, and a
   * client with a password logs in again if it is used further. Rejects with `NOT_CAPABLE` if the token stays valid, as a
   * signed token, an OIDC token and a token of etcd do.
   */
  logout(options?: CallOptions): Promise<void>;
}

export function createAuth(restClient: RestClient): AuthApi {
  return {
    async createToken(options = {}) {
      checkOptions('createToken', options, { services: 1, prefixes: 1, configs: 1, ttl: 1, ...CALL_OPTIONS });
      const { services, prefixes, configs, ttl } = options;
      const body = JSON.stringify({
        services,
        prefixes,
        configs,
        ttl: ttl === undefined ? ttl : `${ttlSeconds(ttl)}s`,
      });
      const path = '/v1/auth/tokens';
      const spec = {
        method: 'POST',
        path,
        headers: JSON_HEADERS,
        body,
        repeat: 'safe',
        lacksRevision: true,
      } as const;
      return parseJsonBody(await restClient.call(spec, options));
    },
    async logout(options = {}) {
      checkOptions('logout', options, CALL_OPTIONS);
      const spec = { method: 'POST', path: '/v1/auth/logout', repeat: 'safe', lacksRevision: true } as const;
      await restClient.call(spec, options).catch((error: MusterError) => {
        // The token has ended already, perhaps by an earlier attempt of this call.
        if (error.status !== 401) throw error;
      });
    },
  };
}
