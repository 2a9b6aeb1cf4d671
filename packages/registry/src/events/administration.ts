/** Makes events of changes of access and of backups. It is an interceptor around `EtcdApi`, so it sees them from every protocol. */
import { abridged, type Clock, EMPTY_BYTES, equalBytes, prefixEnd, utf8Text } from '@muster/base';
import {
  ACCESS_ROLE,
  isGrantRole,
  isUserRole,
  parseServiceRole,
  REVOKED_ROLE,
  type RegistryEvent,
  ROOT,
} from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, Permission, ResponseHeader } from '@muster/kv';
import { Audit, type AuditOptions } from './audit.ts';
import type { Events } from './events.ts';

type AdministrationOptions = AuditOptions & {
  readonly clock: Clock;
  /** Whether the store is in this process. In front of Muster's members, a gateway leaves the events to them. */
  readonly isMember: boolean;
  readonly getEvents: () => Pick<Events, 'note' | 'flush'>;
};

type Change = Required<Pick<RegistryEvent, 'action'>> & Pick<RegistryEvent, 'subject' | 'from' | 'to'>;

const NAME_CHARS_MAX = 256;
/** `access apply` gives a role its permissions one by one. Such writes are one event while each follows the last within this time. */
const RUN_MS = 1000;
/** A member that is cut off cannot check the permission ahead, and its backup must not wait for that. */
const CHECK_MS = 1000;

function describeRange({ key, rangeEnd = EMPTY_BYTES }: Omit<Permission, 'type'>): string {
  if (rangeEnd.length === 0) return utf8Text(key);
  return equalBytes(rangeEnd, prefixEnd(key))
    ? `${utf8Text(key)}*`
    : `${utf8Text(key)} up to ${utf8Text(rangeEnd)}`;
}

/** The roles of the access file have many ranges of keys, which mean nothing to a reader. */
function describeRoleChange(role: string, change: Change): Change {
  if (role === ACCESS_ROLE) return { action: 'file-applied' };
  const isOfFile = (isUserRole(role) && role !== ROOT) || parseServiceRole(role) !== undefined;
  return isOfFile ? { action: 'role-changed', subject: role } : { ...change, subject: role };
}

function describeGrant(role: string, permission: Permission | undefined): Change {
  if (role === REVOKED_ROLE && permission)
    return { action: 'key-revoked', subject: utf8Text(permission.key) };
  const to = permission ? `${permission.type} ${describeRange(permission)}` : '';
  return describeRoleChange(role, { action: 'permission-granted', to });
}

/** Only the access file makes such changes. */
const isOfAccessFile = ({ action, subject = '' }: Change): boolean =>
  action === 'file-applied' || isGrantRole(subject) || parseServiceRole(subject) !== undefined;

const abridge = (text: string | undefined) => text && abridged(text, NAME_CHARS_MAX).toWellFormed();

/** Returns the calls that change access or take a backup. Each is answered when its event has been recorded. */
export function auditAdministration(api: EtcdApi, options: AdministrationOptions): Partial<EtcdApi> {
  const audit = new AdministrationAudit(api, options);
  const noting =
    <Request, Result extends { readonly header: ResponseHeader }>(
      send: (request: Request, call: EtcdCallOptions) => Promise<Result>,
      describe: (request: Request) => Change,
    ) =>
    (request: Request, call: EtcdCallOptions = {}) =>
      audit.change(
        () => describe(request),
        call,
        () => send(request, call),
      );

  return {
    authEnable: (call = {}) =>
      audit.change(
        () => ({ action: 'logins-enabled' }),
        call,
        () => api.authEnable(call),
      ),
    authDisable: (call = {}) =>
      audit.change(
        () => ({ action: 'logins-disabled' }),
        call,
        () => api.authDisable(call),
      ),
    userAdd: noting(api.userAdd.bind(api), ({ name }) => ({ action: 'user-added', subject: name })),
    userDelete: noting(api.userDelete.bind(api), ({ name }) => ({ action: 'user-deleted', subject: name })),
    userChangePassword: noting(api.userChangePassword.bind(api), ({ name }) => ({
      action: 'password-changed',
      subject: name,
    })),
    userGrantRole: noting(api.userGrantRole.bind(api), ({ user, role }) => ({
      action: 'role-granted',
      subject: user,
      to: role,
    })),
    userRevokeRole: noting(api.userRevokeRole.bind(api), ({ name, role }) => ({
      action: 'role-revoked',
      subject: name,
      from: role,
    })),
    roleAdd: noting(api.roleAdd.bind(api), ({ name }) => describeRoleChange(name, { action: 'role-added' })),
    roleDelete: noting(api.roleDelete.bind(api), ({ role }) => ({ action: 'role-deleted', subject: role })),
    roleGrantPermission: noting(api.roleGrantPermission.bind(api), ({ name, permission }) =>
      describeGrant(name, permission),
    ),
    roleRevokePermission: noting(api.roleRevokePermission.bind(api), (request) =>
      describeRoleChange(request.role, { action: 'permission-revoked', from: describeRange(request) }),
    ),
    snapshot: (call = {}) => audit.backUp(call),
  };
}

class AdministrationAudit {
  readonly #api: EtcdApi;
  readonly #options: AdministrationOptions;
  readonly #authors: Audit;
  /** The latest change that may go on in further writes, with its author. */
  #run: { readonly text: string; readonly atMs: number } | undefined;

  constructor(api: EtcdApi, options: AdministrationOptions) {
    this.#api = api;
    this.#options = options;
    this.#authors = new Audit(options);
  }

  async change<Result extends { readonly header: ResponseHeader }>(
    describe: () => Change,
    call: EtcdCallOptions,
    send: () => Promise<Result>,
  ): Promise<Result> {
    if (call.internal) return send();

    // The change may end the author's login, so the lookup starts first. Awaiting it here would reorder the client's calls.
    const author = this.#authors.describe(call);
    const result = await send();
    if (this.#isOwnStore(result.header)) await this.#noteChange(describe(), await author);
    return result;
  }

  /** The event comes first, so that the backup has it. Otherwise every backup would be older than its store. */
  async *backUp(call: EtcdCallOptions): ReturnType<EtcdApi['snapshot']> {
    // Only those who may take a backup may list the users.
    const checked = await this.#api.userList({ ...call, timeoutMs: CHECK_MS }).catch(() => undefined);
    if (checked && this.#isOwnStore(checked.header)) await this.#noteBackup(call);

    let isNoted = checked !== undefined;
    for await (const chunk of this.#api.snapshot(call)) {
      if (!isNoted) void this.#noteBackup(call);
      isNoted = true;
      yield chunk;
    }
  }

  #isOwnStore({ epoch }: ResponseHeader): boolean {
    return this.#options.isMember || epoch === undefined;
  }

  async #noteChange(change: Change, author: Awaited<ReturnType<Audit['describe']>>): Promise<void> {
    const { clock, getEvents } = this.#options;
    const { action, subject, from, to } = change;
    const event = {
      type: 'access',
      action,
      subject: abridge(subject),
      from: abridge(from),
      to: abridge(to),
      ...author,
    } as const;

    const text = JSON.stringify(event);
    const goesOn = this.#run?.text === text && clock.nowMs() - this.#run.atMs < RUN_MS;
    if (!goesOn) {
      await getEvents().note({ event, isEtcdFeature: !isOfAccessFile(change) });
      await getEvents().flush();
    }
    const mayGoOn = action === 'role-changed' || action === 'file-applied';
    this.#run = mayGoOn ? { text, atMs: clock.nowMs() } : undefined;
  }

  async #noteBackup(call: EtcdCallOptions): Promise<void> {
    const events = this.#options.getEvents();
    await events.note({
      event: { type: 'backup', ...(await this.#authors.describe(call)) },
      isEtcdFeature: true,
    });
    await events.flush();
  }
}
