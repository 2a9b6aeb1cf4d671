/** Changes the running cluster: adds or replaces a member and prepares the folder that installs it, or revokes keys. */
import { rmSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { idText } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { KvError, toServiceRole } from '@muster/contract';
import { clusterAdmin } from '@muster/server/cluster-admin';
import { formatUrl, readHost } from './files.ts';
import type { ClusterFolder } from './folder.ts';

/** A change is refused until the members have been connected for five seconds, while they elect a leader, or while a learner lags. */
const PASSING = ['UNHEALTHY_CLUSTER', 'NO_LEADER', 'LEARNER_NOT_READY'];
const ATTEMPTS = 15;
/** The registry keeps a record here of each login that has registered, with the SHA-256 of its key (decision 0070). */
const LOGIN_RECORDS = '/muster/~logins/';
const KEY_IN_RECORD = /(?<="ids":\[")[\da-f]{64}(?=")/;

/**
 * A replacement joins as a voter, because the majority is then no larger than before the removal. An additional member
 * joins as a learner. A second call completes one that was interrupted. Resolves with the new member's id.
 */
export async function addMember(folder: ClusterFolder, host: string, replaced?: string): Promise<string> {
  // The member that leaves may hang, or stop before it has answered.
  const others = folder.hosts.filter((other) => other !== replaced && other !== host);
  if (others.length === 0)
    throw new CommandFailure('no other member has the data: add one first, or restore a backup');
  const MUSTER_ENDPOINTS = others.map((other) => formatUrl(other, 2379)).join(',');
  const admin = clusterAdmin({ ...folder.adminVariables, MUSTER_ENDPOINTS }, undefined);
  let members = await retry('listed', () => admin.members());
  const find = (name?: string) => members.find(({ peerUrls }) => peerUrls.map(readHost).includes(name ?? ''));
  if (replaced !== undefined && !find(replaced) && !folder.hosts.includes(replaced))
    throw new CommandFailure(`${replaced} has no member: expected one of ${folder.hosts.join(', ')}`, 2);
  if (host !== replaced && find(host)?.clientUrls.length)
    throw new CommandFailure(`${host} has a member already`, 2);
  await folder.writeHost(host, { ETCD_INITIAL_CLUSTER_STATE: 'existing' });
  const old = find(replaced);
  if (old && (host !== replaced || old.clientUrls.length > 0)) {
    await retry('removed', () => admin.remove(old.id));
    members = members.filter((member) => member !== old);
    folder.noteRemoval(idText(old.id));
    process.stdout.write(`The member ${idText(old.id)} at ${replaced} was removed.\n`);
  }
  const add = replaced === undefined ? admin.addLearner : admin.addVoter;
  if (!find(host)) members = await retry('added', () => add([formatUrl(host, 2380)]));
  const urls = members.flatMap(({ peerUrls }) => peerUrls).sort();
  folder.setMembers([...new Set(urls.map(readHost))], urls.map((url) => `${readHost(url)}=${url}`).join(','));
  if (replaced !== undefined && replaced !== host)
    rmSync(folder.findHost(replaced), { recursive: true, force: true });
  return idText(find(host)?.id ?? 0n);
}

export async function promoteMember(folder: ClusterFolder, host: string): Promise<void> {
  const others = folder.hosts.filter((other) => other !== host);
  const MUSTER_ENDPOINTS = others.map((other) => formatUrl(other, 2379)).join(',');
  const admin = clusterAdmin({ ...folder.adminVariables, MUSTER_ENDPOINTS }, undefined);

  const members = await retry('listed', () => admin.members());
  const member = members.find(({ peerUrls }) => peerUrls.map(readHost).includes(host));
  if (!member)
    throw new CommandFailure(`${host} has no member: first run \`musterd cluster add ${host}\``, 2);
  if (member.isLearner) await retry('promoted', () => admin.promote(member.id));
}

/** Resolves with whether the access file that the cluster has applied lists a name under `services`. */
export async function isService(folder: ClusterFolder, name: string): Promise<boolean> {
  const admin = clusterAdmin(folder.adminVariables, undefined);
  return (await retry('asked for its users', () => admin.listRoles(name))).includes(toServiceRole(name));
}

export function revokeKeys(folder: ClusterFolder, name: string): Promise<void> {
  const admin = clusterAdmin(folder.adminVariables, undefined);
  const keys = folder.revokeFormerKeys(name);
  return retry('told of the revocation', () => admin.revokeKeys(keys));
}

/** Revokes each key that has registered an instance and is not in the folder, whoever has issued it. Resolves with their number. */
export async function revokeOtherKeys(folder: ClusterFolder): Promise<number> {
  const admin = clusterAdmin(folder.adminVariables, undefined);
  const records = await retry('asked for its logins', () => admin.readValues(LOGIN_RECORDS));
  const used = new Set(records.flatMap((record) => KEY_IN_RECORD.exec(record)?.[0] ?? []));
  const others = folder.omitPresentKeys([...used]);
  if (others.length === 0) return 0;

  const revoked = folder.recordRevoked(others);
  await retry('told of the revocation', () => admin.revokeKeys(revoked));
  return others.length;
}

async function retry<T>(what: string, call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      const { code, message } = KvError.from(error);
      if (attempt === ATTEMPTS || !PASSING.includes(code)) {
        const remedy =
          code === 'LEARNER_NOT_READY'
            ? 'Install its folder on its host, or let it catch up, and repeat this command.'
            : 'Bring the other members up, and repeat this command. If most are lost, run `sudo musterd cluster recover` on a host that is left.';
        throw new CommandFailure(`no member could be ${what}: ${message}\n${remedy}`);
      }
      if (attempt === 1) process.stderr.write(`Waiting for the other members: ${message}\n`);
      await delay(1000);
    }
  }
}
