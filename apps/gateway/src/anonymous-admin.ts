/** Clients without a token act as the gateway's `--user` or `--cert`. This check ends a gateway that so makes them administrators. */
import { type Clock, waitAtMost } from '@muster/base';
import { isRefusal, unless } from '@muster/contract';
import { misused } from '@muster/daemon/command-line';
import { failStart } from '@muster/daemon/lifecycle';
import type { CallOptions, EtcdApi } from '@muster/kv';

const FRESH_MS = 1000;
/** Once a check has passed, calls wait no longer for another, because some calls need no leader and the check does. */
const WAIT_MS = 250;
/** The check recognises its own calls by this object. */
const PROBE: CallOptions = { timeoutMs: 3000 };
const REFUSAL =
  'the user of --user or --cert has the role root, so clients without a login may do everything: give that login as --token-user or --token-cert instead, or permit this with --allow-anonymous-admin';

/** Returns the `checkOwnLogin` for the client whose API `getApi` returns. No call is sent before the first check has passed. */
export function createAdminCheck(getApi: () => EtcdApi, clock: Clock) {
  let hasPassed = false;
  let dueMs = 0;
  let verdict: Promise<unknown>;
  return async (options: CallOptions | undefined): Promise<void> => {
    if (options === PROBE) return;
    if (clock.nowMs() >= dueMs) {
      dueMs = Number.POSITIVE_INFINITY;
      const check = isAdmin(getApi())
        .then((isUnsafe) => (isUnsafe ? failStart(misused(REFUSAL)) : (hasPassed = true)))
        .finally(() => (dueMs = hasPassed ? clock.nowMs() + FRESH_MS : 0));
      verdict = hasPassed ? waitAtMost(clock, WAIT_MS, check).catch(() => {}) : check;
    }
    await verdict;
  };
}

/** Only root may list the users while authentication is on. They are listed twice, because it may be turned on in between. */
async function isAdmin(api: EtcdApi): Promise<boolean> {
  const refused = (error: unknown) => (isRefusal(error) ? false : Promise.reject(error));
  // etcd answers USER_NOT_FOUND to a certificate that names no user.
  const mayList = () => unless('USER_NOT_FOUND', api.userList(PROBE)).then(Boolean, refused);
  // etcd 3.4 has no `authStatus`, but its answer to a login tells the same.
  const logIn = () => unless('AUTH_NOT_ENABLED', api.authenticate({ name: '', password: '' }, PROBE));
  const isEnabled = async () =>
    (await unless('UNIMPLEMENTED', api.authStatus(PROBE)))?.enabled ??
    (await logIn().catch(refused)) === false;
  return (await mayList()) && (await isEnabled()) && mayList();
}
