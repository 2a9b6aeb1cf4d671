/** Lets a member found, join or rejoin a cluster without an operator, as pods and their disks come and go. */

import { setTimeout as delay } from 'node:timers/promises';
import { idText } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import type { MemberInfo } from '@muster/kv';
import type { ClusterInfo } from '@muster/peer';
import { foundedCluster } from '../bootstrap/bootstrap.ts';
import type { AskMember } from '../bootstrap/join.ts';
import { sameUrls } from '../bootstrap/peer-urls.ts';
import type { Config } from '../config/config.ts';
import type { ClusterAdmin } from './cluster-admin.ts';

const PAUSE_MS = 1_000;

/** What a member that is about to start knows. */
export type JoinContext = {
  readonly config: Config;
  /** The data directory has been used. */
  readonly isKnown: boolean;
  readonly ask: AskMember;
  readonly log: Logger;
};

/**
 * Returns the configuration to start with: the flags' for a founder, otherwise one that matches the running cluster. A
 * new member is added as a learner. So is a member that lost its disk, after its old id has been removed. Retries for
 * as long as the cluster cannot accept the member.
 */
export async function autoJoin(context: JoinContext, admin: ClusterAdmin): Promise<Config> {
  const { config, isKnown, log } = context;
  let told = '';
  const tell = (why: string) => {
    if (why !== told) log.info({ name: config.name }, why);
    told = why;
  };
  const founderUrls = listOtherFounders(config);
  for (;;) {
    const ofFounders = await runningCluster(context, founderUrls);
    if (isKnown) return ofFounders ? configureMember(config, ofFounders.members) : config;
    const found = founderUrls.length > 0 ? ofFounders : await grownCluster(context, admin);
    if (config.membership.forceNewCluster) {
      // The pods of a StatefulSet share their flags. One that joined now would split off again at its next start.
      tell('waiting for a start without --force-new-cluster, because this member has no data to go on from');
    } else if (found === undefined) {
      // The member then waits for the other founders, which may be away with the data: see `JoinCheck`.
      const mayFound = config.initialClusterState === 'new';
      if (mayFound && config.initialCluster.has(config.name)) return config;
      const why = mayFound
        ? '--initial-cluster does not name this member'
        : '--initial-cluster-state is existing';
      tell(`waiting for a running cluster to join, because ${why}`);
    } else {
      const self = await ownEntry(config, found.members);
      // This member was added earlier, or the other founders started without it.
      if (self && self.clientUrls.length === 0) return configureMember(config, found.members);
      try {
        if (self) {
          await requireSilence(context, found.clusterId);
          log.warn(
            { member: idText(self.id) },
            'the data of this member is gone: it is replaced by a new one',
          );
          await admin.remove(self.id).catch(addRecoveryAdvice);
        }
        return configureMember(config, await admin.addLearner(config.advertisePeerUrls));
      } catch (error) {
        tell(`cannot join the cluster yet: ${(error as Error).message}`);
      }
    }
    await delay(PAUSE_MS);
  }
}

/**
 * Resolves with `true` once a founder that still waits for the others finds their cluster running without a place for it.
 * The flags' ids are outdated if members were replaced, and then the others never connect to tell it so.
 */
export async function findsClusterFounded(
  context: JoinContext,
  founder: { readonly id: bigint; readonly joinCheck: { readonly awaitsFounders: boolean } },
): Promise<boolean> {
  while (founder.joinCheck.awaitsFounders) {
    const found = await runningCluster(context, listOtherFounders(context.config));
    const isExpected = found?.members.some(
      ({ id, clientUrls }) => id === founder.id && clientUrls.length === 0,
    );
    if (isExpected === false) return founder.joinCheck.awaitsFounders;
    await delay(PAUSE_MS, undefined, { ref: false });
  }
  return false;
}

function listOtherFounders({ initialCluster, name: own }: Config): string[] {
  return [...initialCluster].flatMap(([name, peerUrls]) => (name === own ? [] : peerUrls));
}

/** The survivor may lack acknowledged writes, and a lost disk may come back. So only an operator may go on without them. */
function addRecoveryAdvice({ message }: Error): never {
  throw new Error(
    `${message}. If most members have lost their data for good, start the member that has it once with ` +
      'ETCD_FORCE_NEW_CLUSTER=true, as `musterd cluster recover` does on a host. This member then joins by itself',
  );
}

/** Returns the first response from a member whose cluster has begun to serve. */
async function runningCluster(
  { ask }: JoinContext,
  peerUrls: readonly string[],
): Promise<ClusterInfo | undefined> {
  const asked = peerUrls.map(async (url) => {
    const info = await ask(url);
    if (info.members.every(({ clientUrls }) => clientUrls.length === 0)) throw new Error('not founded yet');
    return info;
  });
  return Promise.any(asked).catch(() => undefined);
}

/** The flags of a lone founder name nobody who has joined it since, so it finds those at the clients' endpoints. */
async function grownCluster(context: JoinContext, admin: ClusterAdmin): Promise<ClusterInfo | undefined> {
  const members = await admin.members().catch(() => []);
  const found = await runningCluster(
    context,
    members.flatMap(({ peerUrls }) => peerUrls),
  );
  if (found === undefined) return undefined;
  // The endpoints may be those of an unrelated cluster.
  const { clusterId } = await foundedCluster(context.config);
  return found.clusterId === clusterId ? found : undefined;
}

/** Throws if the member runs elsewhere. This process does not listen yet, so an answer is not its own. */
async function requireSilence({ config, ask }: JoinContext, clusterId: bigint): Promise<void> {
  for (const url of config.advertisePeerUrls) {
    const info = await ask(url).catch(() => undefined);
    if (info === undefined || info.clusterId !== clusterId) continue;
    throw new Error(
      `another process answers at ${url}: stop it, or give this one its own --name and --initial-advertise-peer-urls`,
    );
  }
}

async function ownEntry(config: Config, members: readonly MemberInfo[]): Promise<MemberInfo | undefined> {
  for (const member of members) {
    if (await sameUrls(member.peerUrls, config.advertisePeerUrls)) return member;
  }
  return undefined;
}

/** Describes the running cluster as flags would. A member that never started has no name, so its id is used. */
async function configureMember(config: Config, members: readonly MemberInfo[]): Promise<Config> {
  const self = await ownEntry(config, members);
  // This member was removed, and its peers will tell it so.
  if (self === undefined) return config;
  const named = members.map(
    (member) => [member === self ? config.name : member.name || idText(member.id), member.peerUrls] as const,
  );
  return { ...config, initialCluster: new Map(named), initialClusterState: 'existing' };
}
