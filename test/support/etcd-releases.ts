/** The releases of etcd that the gateway's suite runs against, and the login with which it does. */
import { debianProgram } from './debian.ts';
import { goProgram } from './go.ts';
import { PASSWORD } from './users.ts';

/** Debian has 3.4. 3.6.8 is one of the releases that tell their status only to root. */
export const ETCD_RELEASES = ['3.4', '3.5.37', '3.6.8', '3.7.5'] as const;
type Release = (typeof ETCD_RELEASES)[number];

/** The newest release, unless the variable of this name says another. */
export const ETCD_RELEASE = (process.env.ETCD_RELEASE ?? '3.7.5') as Release;

/** The path of that release, or `undefined` if it is missing. */
export const ETCD: string | undefined =
  ETCD_RELEASE === '3.4' ? debianProgram('etcd') : goProgram(`etcd-${ETCD_RELEASE}`);

/** With this flag of etcd, a login takes no time to speak of. */
export const QUICK_LOGINS = ['--bcrypt-cost=4'];

/** With these flags, a gateway makes its own calls and those without a token as the user of `addUsers`, who is not root. */
export const AS_ORDINARY_USER = [`--user=shop:${PASSWORD}`, '--allow-anonymous-admin'];
