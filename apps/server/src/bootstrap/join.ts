/** Asks a running cluster for its members, and finds this member among them. */

import { idText } from '@muster/base';
import type { MemberInfo } from '@muster/kv';
import { type ClusterInfo, speaksWith } from '@muster/peer';
import { StartRefused } from '@muster/process';
import type { Config } from '../config/config.ts';
import { LostMember } from './lost-member.ts';
import { sameUrls } from './peer-urls.ts';

/** A cluster, and the id of this member in it. */
export type JoinedCluster = Pick<ClusterInfo, 'clusterId' | 'members'> & { readonly memberId: bigint };

/** Asks the member that listens at a peer URL. */
export type AskMember = (peerUrl: string) => Promise<ClusterInfo>;

/**
 * Asks the other members of `--initial-cluster` one after another until a response matches the flags. Throws
 * `StartRefused` with etcd's message if none does.
 */
export async function joinedCluster(config: Config, ask: AskMember): Promise<JoinedCluster> {
  const others = [...config.initialCluster].filter(([name]) => name !== config.name);
  const urls = others.flatMap(([, peerUrls]) => peerUrls).sort();
  let refusal = new StartRefused(
    'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
  );
  for (const url of urls) {
    const info = await ask(url).catch(() => undefined);
    if (info === undefined) continue;
    const found = await matched(config, info);
    if (!(found instanceof StartRefused)) return found;
    // A lagging member may report an old membership, so try the next one.
    refusal = found;
  }
  throw refusal;
}

async function matched(config: Config, info: ClusterInfo): Promise<JoinedCluster | StartRefused> {
  if (!speaksWith(info)) {
    return new StartRefused(
      `incompatible with current running cluster: its member of version ${info.serverVersion} speaks peer protocol ` +
        `${info.versionMin} to ${info.versionMax}. Upgrade the older side, and skip no release`,
    );
  }
  const invalid = (why: string) => new StartRefused(`error validating peerURLs ${clusterText(info)}: ${why}`);
  if (info.members.length !== config.initialCluster.size) return invalid('member count is unequal');
  let self: MemberInfo | undefined;
  for (const member of info.members) {
    const name = await findName(config, member);
    if (name === undefined) {
      const urls = member.peerUrls.join(' ');
      return invalid(`PeerURLs: no match found for existing member (${idText(member.id)}, [${urls}])`);
    }
    if (name === config.name) self = member;
  }
  if (self === undefined) return invalid(`none of the members is ${config.name}`);
  if (self.clientUrls.length > 0) {
    return new LostMember(
      `member ${idText(self.id)} has already been bootstrapped: what it voted and acknowledged is lost with its data, ` +
        'so it must not take part under the same id. Put back its own data directory, not a copy, or remove the member and add it anew',
    );
  }
  return { memberId: self.id, clusterId: info.clusterId, members: info.members };
}

/** Finds the name that `--initial-cluster` gives to these peer URLs. */
async function findName(config: Config, { peerUrls }: MemberInfo): Promise<string | undefined> {
  for (const [name, urls] of config.initialCluster) if (await sameUrls(urls, peerUrls)) return name;
  return undefined;
}

/** Formats the cluster as etcd does in this error. */
function clusterText({ clusterId, members, removed }: ClusterInfo): string {
  const formatMember = (m: MemberInfo) =>
    `&{ID:${idText(m.id)} RaftAttributes:{PeerURLs:[${m.peerUrls.join(' ')}] IsLearner:${m.isLearner}} ` +
    `Attributes:{Name:${m.name} ClientURLs:[${m.clientUrls.join(' ')}]}}`;
  const ids = removed.map(idText).join(' ');
  return `{ClusterID:${idText(clusterId)} Members:[${members.map(formatMember).join(' ')}] RemovedMemberIDs:[${ids}]}`;
}
