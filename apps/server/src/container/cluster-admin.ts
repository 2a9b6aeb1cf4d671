/** Changes the membership through the running members, as root if authentication is enabled. */
import { readFileSync } from 'node:fs';
import { prefixEnd, utf8, utf8Text } from '@muster/base';
import { unless } from '@muster/contract';
import { connectEtcd } from '@muster/etcd-client';
import type { EtcdApi, MemberInfo } from '@muster/kv';
import { storeRevokedKeys } from '../auth/revoked-keys.ts';

const TIMEOUT_MS = 5_000;

export interface ClusterAdmin {
  members(): Promise<readonly MemberInfo[]>;
  remove(id: bigint): Promise<void>;
  /** Resolves with all members. */
  addLearner(peerUrls: readonly string[]): Promise<readonly MemberInfo[]>;
}

/** Connects with the same `MUSTER_*` variables that clients use. */
export function clusterAdmin(
  env: Readonly<Record<string, string | undefined>>,
  rootPassword: string | undefined,
): ClusterAdmin & {
  addVoter: ClusterAdmin['addLearner'];
  promote(id: bigint): Promise<void>;
  revokeKeys(keys: string[]): Promise<void>;
  /** Resolves with no role for a name that is no user. */
  listRoles(user: string): Promise<readonly string[]>;
  /** Resolves with the values of all keys that have a prefix. */
  readValues(prefix: string): Promise<string[]>;
} {
  const asked = async <T>(call: (api: EtcdApi) => Promise<T>): Promise<T> => {
    const remote = connectEtcd({
      endpoints: (env.MUSTER_ENDPOINTS || 'http://127.0.0.1:2379').split(','),
      tls: { ca: read(env.MUSTER_CACERT), cert: read(env.MUSTER_CERT), key: read(env.MUSTER_KEY) },
      credentials: rootPassword === undefined ? undefined : { name: 'root', password: rootPassword },
      allowCleartextPassword: env.MUSTER_ALLOW_CLEARTEXT_PASSWORD === 'true',
      dialTimeoutMs: TIMEOUT_MS,
    });
    try {
      return await call(remote.api);
    } finally {
      remote.close();
    }
  };
  const options = { timeoutMs: TIMEOUT_MS };
  return {
    members: () => asked(async (api) => (await api.memberList({}, options)).members),
    remove: (id) => asked(async (api) => void (await api.memberRemove({ id }, options))),
    revokeKeys: (keys) => asked((api) => storeRevokedKeys(api, keys, options)),
    listRoles: (name) =>
      asked(async (api) => (await unless('USER_NOT_FOUND', api.userGet({ name }, options)))?.roles ?? []),
    async readValues(prefix) {
      const key = utf8(prefix);
      const { kvs } = await asked((api) => api.range({ key, rangeEnd: prefixEnd(key) }, options));
      return kvs.map(({ value }) => utf8Text(value));
    },
    promote: (id) => asked(async (api) => void (await api.memberPromote({ id }, options))),
    addVoter: (peerUrls) => asked(async (api) => (await api.memberAdd({ peerUrls }, options)).members),
    addLearner: (peerUrls) =>
      asked(async (api) => (await api.memberAdd({ peerUrls, isLearner: true }, options)).members),
  };
}

const read = (path: string | undefined) => (path ? readFileSync(path, 'utf8') : undefined);
