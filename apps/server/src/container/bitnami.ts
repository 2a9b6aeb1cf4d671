/** Supports the variables and the volume of Bitnami's etcd image, so that existing deployments work. */

import { PASSWORD_BYTES_MAX, readPassword } from '@muster/base';
import { readTextFile } from '@muster/files';
import { StartRefused } from '@muster/process';

/** Bitnami's scripts implemented these. They are refused, because an operator would otherwise rely on them. */
const REFUSED: Readonly<Record<string, string>> = {
  ETCD_START_FROM_SNAPSHOT:
    'restore the snapshot into the data directory first, with "musterd ctl snapshot restore"',
  ETCD_DISASTER_RECOVERY: 'save snapshots with "musterd ctl snapshot save" from a job of your own',
  ETCD_ON_K8S:
    "Bitnami's chart needs the scripts of Bitnami's image; Muster's own chart takes the same values",
};

const isYes = (text: string | undefined) => /^(yes|true|1)$/i.test(text ?? '');

/** Whether a member that has a password for root must refuse clients while authentication is off. */
export const needsLogin = ({ ALLOW_NONE_AUTHENTICATION: isOpen }: NodeJS.ProcessEnv): boolean =>
  !isYes(isOpen);

/** Removes Bitnami's own variables from `env` and returns the password for root. Throws `StartRefused`. */
export function takeBitnamiVariables(env: NodeJS.ProcessEnv): string | undefined {
  for (const [name, instead] of Object.entries(REFUSED)) {
    if (isYes(env[name])) throw new StartRefused(`environment variable ${name} is not supported: ${instead}`);
    delete env[name];
  }
  const password = readPassword(env, 'ETCD_ROOT_PASSWORD', readTextFile, (text) => new StartRefused(text));
  const bytes = Buffer.byteLength(password ?? '');
  if (bytes > PASSWORD_BYTES_MAX) {
    throw new StartRefused(
      `the password in ETCD_ROOT_PASSWORD has ${bytes} bytes: expected at most ${PASSWORD_BYTES_MAX}, which is bcrypt's limit`,
    );
  }
  const { ALLOW_NONE_AUTHENTICATION: isOpen } = env;
  if (!password && isOpen && !isYes(isOpen)) {
    throw new StartRefused(
      `ALLOW_NONE_AUTHENTICATION is "${isOpen}", and there is no password for root: set ETCD_ROOT_PASSWORD`,
    );
  }
  // A template or a secret that lacks its value leaves the variable empty.
  const empty = ['ETCD_ROOT_PASSWORD', 'ETCD_ROOT_PASSWORD_FILE'].find((name) => env[name] === '');
  if (!password && empty && !isYes(isOpen)) {
    throw new StartRefused(
      `${empty} is empty: give root a password, or set ALLOW_NONE_AUTHENTICATION=yes to run without authentication`,
    );
  }
  delete env.ETCD_ROOT_PASSWORD;
  delete env.ETCD_ROOT_PASSWORD_FILE;
  return password;
}

const DATA = '/bitnami/etcd/data';

/** Returns Bitnami's data directory if a volume covers it. `mounts` is the content of `/proc/self/mountinfo`. */
export function bitnamiDataDir(mounts: string): string | undefined {
  const points = mounts.split('\n').map((line) => line.split(' ')[4] ?? '/');
  return points.some((point) => point !== '/' && `${DATA}/`.startsWith(`${point}/`)) ? DATA : undefined;
}
