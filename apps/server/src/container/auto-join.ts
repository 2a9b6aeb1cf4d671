/** Lets a member found, join or rejoin a cluster without an operator, as pods and their disks come and go. */

import { idText } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import type { MemberInfo } from '@muster/kv';
import type { ClusterInfo } from '@muster/peer';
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
  for (;;) {
    const found = await runningCluster(context);
    if (isKnown) return found ? configureMember(config, found.members) : config;
    if (found === undefined) {
      // A first start and a cluster whose other members are away look the same. Only the operator can tell.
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
          await admin.remove(self.id);
        }
        return configureMember(config, await admin.addLearner(config.advertisePeerUrls));
      } catch (error) {
        tell(`cannot join the cluster yet: ${(error as Error).message}`);
      }
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** Returns the first response from a member whose cluster has begun to serve. */
async function runningCluster({ config, ask }: JoinContext): Promise<ClusterInfo | undefined> {
  const others = [...config.initialCluster].filter(([name]) => name !== config.name);
  const asked = others
    .flatMap(([, urls]) => urls)
    .map(async (url) => {
      const info = await ask(url);
      if (info.members.every(({ clientUrls }) => clientUrls.length === 0)) throw new Error('not founded yet');
      return info;
    });
  return Promise.any(asked).catch(() => undefined);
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
