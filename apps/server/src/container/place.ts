/** A member that finds its place in a cluster by itself, where pods and their disks come and go. */

import { idText } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import type { MemberInfo } from '@muster/kv';
import type { ClusterInfo } from '@muster/wire';
import type { AskMember } from '../bootstrap/join.ts';
import { sameUrls } from '../bootstrap/peer-urls.ts';
import type { Config } from '../config/config.ts';
import type { ClusterAdmin } from './cluster-admin.ts';

const PAUSE_MS = 1_000;

/** What a member that is about to start knows. */
export type Arrival = {
  readonly config: Config;
  /** The data directory has been used. */
  readonly isKnown: boolean;
  readonly ask: AskMember;
  readonly log: Logger;
};

/**
 * The config with which to start: the founders' as the flags have it, or that of a member of the cluster that there is. One
 * that lost its disk gives up its former membership, and one that is new is added, both as learners. Waits as long as a
 * cluster is there and cannot take it.
 */
export async function placed(arrival: Arrival, admin: ClusterAdmin): Promise<Config> {
  const { config, isKnown, log } = arrival;
  let told = '';
  const tell = (why: string) => {
    if (why !== told) log.info({ name: config.name }, why);
    told = why;
  };
  for (;;) {
    const found = await runningCluster(arrival);
    if (isKnown) return found ? memberOf(config, found.members) : config;
    if (found === undefined) {
      if (config.initialCluster.has(config.name)) return config;
      tell('waits for the members of --initial-cluster, which does not name this one');
    } else {
      const self = await ownEntry(config, found.members);
      // Added before, or a founder whose others were faster.
      if (self && self.clientUrls.length === 0) return memberOf(config, found.members);
      try {
        if (self) {
          log.warn(
            { member: idText(self.id) },
            'the data of this member is gone: it is replaced by a new one',
          );
          await admin.remove(self.id);
        }
        return memberOf(config, await admin.addLearner(config.advertisePeerUrls));
      } catch (error) {
        tell(`cannot join the cluster yet: ${(error as Error).message}`);
      }
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** As the first of the others tells it that belongs to one whose members have begun to serve. */
async function runningCluster({ config, ask }: Arrival): Promise<ClusterInfo | undefined> {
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

async function ownEntry(config: Config, members: readonly MemberInfo[]): Promise<MemberInfo | undefined> {
  for (const member of members) {
    if (await sameUrls(member.peerUrls, config.advertisePeerUrls)) return member;
  }
  return undefined;
}

/** Those that were added and have not started yet have no name. */
async function memberOf(config: Config, members: readonly MemberInfo[]): Promise<Config> {
  const self = await ownEntry(config, members);
  // It was removed, which it will hear from the others.
  if (self === undefined) return config;
  const named = members.map(
    (member) => [member === self ? config.name : member.name || idText(member.id), member.peerUrls] as const,
  );
  return { ...config, initialCluster: new Map(named), initialClusterState: 'existing' };
}
