/** The variables and the volume of Bitnami's image of etcd: people have them in their files. */
import { readFileSync } from 'node:fs';
import { passwordOf } from '@muster/base';
import { StartRefused } from '@muster/port/start-refused';

type Environment = Record<string, string | undefined>;

/** Their scripts did this around etcd. Left out in silence it would be missed when it is needed. */
const REFUSED: Readonly<Record<string, string>> = {
  ETCD_START_FROM_SNAPSHOT:
    'restore the snapshot into the data directory first, with "musterctl snapshot restore"',
  ETCD_DISASTER_RECOVERY: 'save snapshots with "musterctl snapshot save" from a job of your own',
  ETCD_ON_K8S:
    "Bitnami's chart needs the scripts of Bitnami's image; Muster's own chart takes the same values",
};

const isYes = (text: string | undefined) => /^(yes|true|1)$/i.test(text ?? '');

/**
 * Takes those out of `env` that a member would not know, and returns the password that root is to have. What else begins
 * with `ETCD_` and is unknown is named in a warning as for every member. Throws `StartRefused`.
 */
export function takeBitnamiVariables(env: Environment): string | undefined {
  for (const [name, instead] of Object.entries(REFUSED)) {
    if (isYes(env[name])) throw new StartRefused(`environment variable ${name} is not supported: ${instead}`);
    delete env[name];
  }
  const password = passwordOf(env, 'ETCD_ROOT_PASSWORD', readFileSync, (text) => new StartRefused(text));
  const { ALLOW_NONE_AUTHENTICATION: isOpen } = env;
  if (!password && isOpen && !isYes(isOpen)) {
    throw new StartRefused(
      `ALLOW_NONE_AUTHENTICATION is "${isOpen}", and there is no password for root: set ETCD_ROOT_PASSWORD`,
    );
  }
  delete env.ETCD_ROOT_PASSWORD;
  delete env.ETCD_ROOT_PASSWORD_FILE;
  return password;
}

const DATA = '/bitnami/etcd/data';

/** Where the data is to go when a volume is mounted where that image has its data. `mounts` is `/proc/self/mountinfo`. */
export function bitnamiDataDir(mounts: string): string | undefined {
  const points = mounts.split('\n').map((line) => line.split(' ')[4] ?? '/');
  return points.some((point) => point !== '/' && `${DATA}/`.startsWith(`${point}/`)) ? DATA : undefined;
}
