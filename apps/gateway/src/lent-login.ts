/** Clients without a token act as the gateway's `--user` or `--cert`. This check ends a gateway that so lets them write. */
import { X509Certificate } from 'node:crypto';
import { type Clock, waitAtMost } from '@muster/base';
import { isRefusal, unless } from '@muster/contract';
import { misused } from '@muster/daemon/command-line';
import { failStart } from '@muster/daemon/lifecycle';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';

const FRESH_MS = 1000;
/** Once a check has passed, calls wait no longer for another, because some calls need no leader and the check does. */
const WAIT_MS = 250;
/** The check recognises its own calls by this object. */
const PROBE: EtcdCallOptions = { timeoutMs: 3000 };
const REFUSAL =
  'the user of --user or --cert can write, and so could every client without a login: give that login as --token-user or --token-cert instead, or permit this with --allow-anonymous-admin';

/** The login that clients without a token get. */
type LentLogin = {
  /** Calls with this login. */
  readonly api: EtcdApi;
  /** The name in `--user`, which takes precedence over the certificate. */
  readonly user: string | undefined;
  /** The content of `--cert`. */
  readonly cert: string | Uint8Array | undefined;
};

/** Returns the `checkOwnLogin` for the client that has the login. No call is sent before the first check has passed. */
export function createLentLoginCheck(getLogin: () => LentLogin, clock: Clock) {
  let hasPassed = false;
  let dueMs = 0;
  let verdict: Promise<unknown>;
  return async (options: EtcdCallOptions | undefined): Promise<void> => {
    if (options === PROBE) return;
    if (clock.nowMs() >= dueMs) {
      dueMs = Number.POSITIVE_INFINITY;
      const check = canWrite(getLogin())
        .then((isUnsafe) => {
          if (isUnsafe) return failStart(misused(REFUSAL));
          hasPassed = true;
        })
        .finally(() => (dueMs = hasPassed ? clock.nowMs() + FRESH_MS : 0));
      verdict = hasPassed ? waitAtMost(clock, WAIT_MS, check).catch(() => {}) : check;
    }
    await verdict;
  };
}

const refused = (error: unknown) => (isRefusal(error) ? undefined : Promise.reject(error));

/** While authentication is off, a login gives nothing away. The permissions are read twice, because it may be turned on in between. */
async function canWrite({ api, user, cert = '' }: LentLogin): Promise<boolean> {
  const name = user ?? readCommonName(cert);
  const isWriter = async () => (await mayListUsers(api)) || hasWritePermission(api, name);
  return (await isWriter()) && (await isAuthEnabled(api)) && isWriter();
}

/** Returns the last of several common names, as etcd does. */
function readCommonName(cert: string | Uint8Array): string {
  const names = new X509Certificate(cert).toLegacyObject().subject?.CN;
  return [names].flat().at(-1) ?? '';
}

/** Only root may list the users while authentication is on. etcd answers USER_NOT_FOUND to a certificate that names no user. */
async function mayListUsers(api: EtcdApi): Promise<boolean> {
  return (await unless('USER_NOT_FOUND', api.userList(PROBE)).catch(refused)) !== undefined;
}

/** Every user may read its own roles. */
async function hasWritePermission(api: EtcdApi, name: string): Promise<boolean> {
  const user = await unless('USER_NOT_FOUND', api.userGet({ name }, PROBE)).catch(refused);
  const readRole = (role: string) => unless('ROLE_NOT_FOUND', api.roleGet({ role }, PROBE)).catch(refused);
  const roles = await Promise.all(user?.roles.map(readRole) ?? []);
  return roles.some((role) => role?.permissions.some(({ type }) => type !== 'read'));
}

async function isAuthEnabled(api: EtcdApi): Promise<boolean> {
  // Before 3.6, etcd refuses this question to all but root, which it does only while authentication is on.
  const status = await unless('UNIMPLEMENTED', api.authStatus(PROBE)).catch(
    (error) => refused(error) ?? { enabled: true },
  );
  if (status) return status.enabled;

  // etcd 3.4 has no `authStatus`, but its answer to a login tells the same.
  const login = unless('AUTH_NOT_ENABLED', api.authenticate({ name: '', password: '' }, PROBE));
  return login.then(Boolean, (error) => refused(error) ?? true);
}
