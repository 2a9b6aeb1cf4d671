import { checkUser, type EtcdApi, type EtcdCallOptions } from '@muster/kv';
import type { Member } from '../main-loop/member.ts';
import { authService } from './auth.ts';
import type { AuthPorts } from './auth-ports.ts';
import { Calls } from './calls.ts';
import { clusterService } from './cluster.ts';
import { kvService } from './kv.ts';
import { leaseService } from './leases.ts';
import { type MaintenanceOptions, maintenanceService } from './maintenance.ts';
import { watchService } from './watch.ts';

/** `EtcdApi` over a member of this process. */
export interface LocalApi extends EtcdApi {
  leaseTxn: NonNullable<EtcdApi['leaseTxn']>;
  /** Whether calls need a user, as far as this member knows. */
  readonly authEnabled: boolean;
  /** Whether clients are refused because authentication is about to be enabled. */
  readonly isEnablingAuth: boolean;
  /** The user of a simple token, which may have expired. It does not extend the token's life. */
  findUser(token: string): string | undefined;
  /** Identifies the client, and runs `read` before users or roles can change. There is no name while authentication is off. */
  asUser<T>(options: EtcdCallOptions, read: (name: string | undefined) => T): Promise<T>;
}

/** Puts etcd's services together. A call of `EtcdApi` that none of them implements is a type error here. */
export function localApi(
  member: Member,
  options: MaintenanceOptions & { readonly auth: AuthPorts },
): LocalApi {
  const calls = new Calls(member, options.auth);
  return {
    ...kvService(calls),
    ...leaseService(calls),
    ...watchService(calls),
    ...clusterService(calls),
    ...maintenanceService(calls, options),
    ...authService(calls),
    findUser: (token) => member.tokens.whose(token),
    asUser: (options, read) =>
      calls.permitRead(options, true, checkUser, (origin) =>
        read(typeof origin === 'object' ? origin.username : undefined),
      ),
    get isEnablingAuth() {
      return calls.gate.isEnabling;
    },
    get authEnabled() {
      return calls.gate.enabled;
    },
  };
}
