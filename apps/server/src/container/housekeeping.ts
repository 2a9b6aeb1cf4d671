/** Automates an operator's steps after the first start, and after a new member has caught up. */

import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { KvError, ROOT, unless } from '@muster/contract';
import type { Logger } from '@muster/daemon/logger';
import type { EtcdApi } from '@muster/kv';

const INTERNAL = { internal: true } as const;
const LOOK_EVERY_MS = 1_000;

const IGNORED =
  'ETCD_ROOT_PASSWORD is ignored because there are users: authentication is off until `auth enable`';
const CLOSED =
  'clients are refused because authentication is off, and there are users besides root: start a member with ' +
  'ALLOW_NONE_AUTHENTICATION=yes, check the users and their roles there, and run `auth enable`';

/** The errors of a step that another member has overtaken, by deleting root or by enabling authentication. */
const OVERTAKEN = ['USER_NOT_FOUND', 'ROOT_USER_MISSING', 'ROOT_ROLE_MISSING', 'INVALID_AUTH_MANAGEMENT'];

/** A root alone may be left from an attempt that was interrupted. */
export const isUnconfigured = (users: readonly string[]): boolean => users.every((name) => name === ROOT);

/**
 * Creates root and enables authentication, and retries until it succeeds. If there are other users, who may have any
 * role, that is left to an operator. With `needsLogin` it then waits for the operator.
 */
export async function secure(api: EtcdApi, password: string, log: Logger, needsLogin = false): Promise<void> {
  let hasTold = false;
  // Each member deletes root at most once, so members that start together cannot undo each other's work for ever.
  let isFormerRootGone = false;
  for (;;) {
    try {
      const [{ enabled }, { users }] = await Promise.all([api.authStatus(INTERNAL), api.userList(INTERNAL)]);
      if (enabled) return;
      if (isUnconfigured(users)) {
        // Anybody may have added this root. A change of its password would miss a root that was added without one,
        // and could arrive after another member has enabled authentication. A delete is refused from then on.
        if (!isFormerRootGone && users.includes(ROOT)) await api.userDelete({ name: ROOT }, INTERNAL);
        isFormerRootGone = true;
        await enableWithRoots(api, [{ name: ROOT, password }]);
        return log.info({}, 'authentication is now enabled: root has the password from ETCD_ROOT_PASSWORD');
      }
      if (!needsLogin) return log.warn({}, IGNORED);
      if (!hasTold) log.error({}, CLOSED);
      hasTold = true;
    } catch (error) {
      if (OVERTAKEN.includes(KvError.from(error).code)) continue;
      log.error({ err: error }, 'root could not be given its password: clients are refused until that works');
    }
    await delay(LOOK_EVERY_MS, undefined, { ref: false });
  }
}

/**
 * Implements `--admin-user`: enables authentication with that user, who has no password, and root. Users that exist
 * already stay as they are. Retries until it succeeds.
 */
export async function secureWithAdmin(api: EtcdApi, admin: string, log: Logger): Promise<void> {
  const users = [
    // Nobody learns this password. Its hash signs the scoped tokens of users who have none.
    { name: ROOT, password: randomBytes(32).toString('base64url') },
    { name: admin, password: '', noPassword: true },
  ];
  for (;;) {
    try {
      if ((await api.authStatus(INTERNAL)).enabled) return;
      await enableWithRoots(api, users);
      return log.info({ admin }, 'authentication is now enabled, as --admin-user asks');
    } catch (error) {
      log.error({ err: error }, 'authentication could not be enabled: clients are refused until that works');
    }
    await delay(LOOK_EVERY_MS, undefined, { ref: false });
  }
}

/** Members that start together race through these steps. */
async function enableWithRoots(api: EtcdApi, users: readonly Parameters<EtcdApi['userAdd']>[0][]) {
  for (const user of users) await unless('USER_EXISTS', api.userAdd(user, INTERNAL));
  await unless('ROLE_EXISTS', api.roleAdd({ name: ROOT }, INTERNAL));
  for (const { name } of users) await api.userGrantRole({ user: name, role: ROOT }, INTERNAL);
  await api.authEnable(INTERNAL);
}

/** Learners that have caught up become voters. Each member tries, and the leader decides. */
export async function promoteLearners(api: EtcdApi, log: Logger): Promise<never> {
  for (;;) {
    await delay(LOOK_EVERY_MS, undefined, { ref: false });
    try {
      const { members } = await api.memberList({ linearizable: false }, INTERNAL);
      for (const { id, isLearner, name } of members) {
        if (!isLearner || name === '') continue;
        await api.memberPromote({ id }, INTERNAL);
        log.info({ name }, 'the new member has caught up, and votes from now on');
      }
    } catch {
      // The learner still lags, or another member was faster. The next round checks again.
    }
  }
}
