/** The interceptors around `EtcdApi`, for both servers. docs/internals/architecture.md shows which protocol enters where. */

import type { Clock, Log } from '@muster/base';
import { type Configs, guardCopies } from '@muster/configs';
import {
  acceptIdentities,
  createScopedTokens,
  type Identities,
  type Issuers,
  reviewWatches,
} from '@muster/gateway';
import {
  type AuditOptions,
  auditAdministration,
  auditWrites,
  type GatewayEntry,
  type Gateways,
  observeWatches,
  type Registrants,
  type Registry,
  type RegistryOptions,
  writeLoginIds,
} from '@muster/registry';

type EtcdApi = RegistryOptions['api'];

type Interceptor<Name extends string> = {
  readonly name: Name;
  /** Returns the calls that the interceptor replaces, which pass on to `inner`, or nothing if this server has no such interceptor. */
  readonly wrap: (inner: EtcdApi) => Partial<EtcdApi> | undefined;
};

/** What a server brings to the interceptors. */
export type ServerParts = {
  readonly role: 'member' | 'gateway';
  /** A member's own store, or a gateway's client of the cluster with its limits for each client. */
  readonly store: EtcdApi;
  /** The calls that this server answers in its own way. */
  readonly serverCalls: Partial<EtcdApi>;
  /** The users who sign scoped tokens. */
  readonly issuers: Issuers;
  /** The users for whom certificates and OIDC tokens stand. */
  readonly identities: Identities;
  /** Calls with a stand-alone gateway's own login. */
  readonly ownApi?: EtcdApi;
  /** How the other servers reach a stand-alone gateway. */
  readonly entry?: GatewayEntry;
};

export type InterceptorParts = ServerParts & {
  readonly clock: Clock;
  readonly log: Log<'info'>;
  /** Names the user who makes a call. */
  readonly identify: AuditOptions['identify'];
  /** Tells which login makes a call. */
  readonly registrants: Registrants;
  /** The cluster's stand-alone gateways. */
  readonly gateways: Gateways;
  /** The registry is built on the interceptors, so they may ask for it only when a call passes. */
  readonly getRegistry: () => Registry;
  /** The same holds for the configurations. */
  readonly getConfigs: () => Configs;
};

/**
 * Lists the interceptors in the order in which a call passes them. The order is a matter of security: the interceptors that name an author must
 * see the client's own credentials, which `identities` replaces. A new interceptor gets a row here, and one on the architecture page.
 */
export function listInterceptors(parts: InterceptorParts) {
  const { role, serverCalls, issuers, identities, ownApi, entry } = parts;
  const { clock, log, identify, registrants, gateways, getRegistry, getConfigs } = parts;
  const tokens = createScopedTokens(issuers, identities, clock);
  const noteLogin: Registry['revocations']['noteLogin'] = (...args) =>
    getRegistry().revocations.noteLogin(...args);

  return [
    // A member counts a gRPC client that watches a service among its callers, so that drains report it.
    interceptor('observed watches', (inner) =>
      role === 'member' ? observeWatches(inner, () => getRegistry().observers) : undefined,
    ),
    // A stand-alone gateway makes itself known to the other servers when it first reads a service.
    interceptor('gateway entry', (inner) => entry && gateways.serve(entry, inner)),
    // A compaction waits until the history that it discards has become events.
    interceptor('compaction guard', (inner) => ({
      compact: (...args) => getRegistry().events.guardCompaction(() => inner.compact(...args)),
    })),
    // A client's write of `config/NAME` is refused if NAME is a configuration.
    interceptor('copies', (inner) => guardCopies(inner, () => getConfigs().table)),
    // An operator's change gets its user and address in `changedBy`, and a line in the log.
    interceptor('audit', (inner) => auditWrites(inner, { log, identify })),
    // A change of users or roles, and a backup, becomes an event.
    interceptor('administration', (inner) =>
      auditAdministration(inner, {
        clock,
        log,
        identify,
        isMember: role === 'member',
        getEvents: () => getRegistry().events,
      }),
    ),
    // An instance gets the `loginId` of the login that writes it, so that revoking the login ends its calls.
    interceptor('login ids', (inner) => writeLoginIds(inner, { registrants, noteLogin })),
    // A call with a certificate or an OIDC token becomes the call of a user of the store.
    interceptor('identities', (inner) => acceptIdentities(inner, identities, clock, ownApi)),
    // A stand-alone gateway ends the watches that etcd would refuse after a change of users or roles.
    interceptor('reviewed watches', (inner) =>
      role === 'gateway' ? reviewWatches(inner, issuers.reader, clock) : undefined,
    ),
    // A scoped token may only read and watch, and only within its scope.
    interceptor('scoped tokens', tokens.check),
    // `createToken` signs a scoped token for keys that its caller may read.
    interceptor('token issuing', tokens.issue),
    // A member answers `askMembers`, and a stand-alone gateway notes whose token `authenticate` returns.
    interceptor('server calls', () => serverCalls),
  ];
}

const interceptor = <Name extends string>(
  name: Name,
  wrap: Interceptor<Name>['wrap'],
): Interceptor<Name> => ({ name, wrap });

/**
 * Puts the interceptors around `store`, with the first one outermost. Returns, for each name, the API whose calls enter at that interceptor.
 * An interceptor inherits what it does not replace, so such a call costs nothing there, and the store's getters stay current.
 */
export function chainInterceptors<Name extends string>(
  store: EtcdApi,
  interceptors: readonly Interceptor<Name>[],
): Record<Name, EtcdApi> {
  const entrances = {} as Record<Name, EtcdApi>;
  let api = store;
  for (const { name, wrap } of interceptors.toReversed()) {
    const calls = wrap(api);
    if (calls) api = Object.create(api, Object.getOwnPropertyDescriptors(calls));
    entrances[name] = api;
  }
  return entrances;
}
