import { MUSTER_COMMIT, MUSTER_VERSION } from '@muster/daemon/version';

export { MUSTER_COMMIT, MUSTER_VERSION };

/**
 * The etcd version that this server is compatible with and tested against. It is plain semver because clients parse it:
 * kube-apiserver requires at least 3.5.13, or 3.6.
 */
export const ETCD_VERSION = '3.7.5';
/** The cluster version of etcd's `/version`: the minor line with a zero patch. */
export const ETCD_CLUSTER_VERSION = '3.7.0';
/** The storage version in status responses. */
export const ETCD_STORAGE_VERSION = '3.7.0';
/** The storage version in backups. Newer versions of etcd accept 3.6, while etcd 3.6 would refuse 3.7. */
export const ETCD_BACKUP_VERSION = '3.6.0';

/** The versions that `/version` reports. */
export const MEMBER_VERSIONS = {
  server: ETCD_VERSION,
  cluster: ETCD_CLUSTER_VERSION,
  storage: ETCD_STORAGE_VERSION,
  muster: MUSTER_VERSION,
  commit: MUSTER_COMMIT,
};

/** Formats `--version` like etcd. */
export function versionText(): string {
  return [
    `etcd Version: ${ETCD_VERSION}`,
    `Muster Version: ${MUSTER_VERSION}`,
    `Git SHA: ${MUSTER_COMMIT}`,
    `Node Version: ${process.version}`,
    `Node OS/Arch: ${process.platform}/${process.arch}`,
    '',
  ].join('\n');
}
