/** Determines the member's identity: from the flags at the first start, and from the data directory afterwards. */

import { isDeepStrictEqual } from 'node:util';
import { idText } from '@muster/base';
import { computeClusterId, computeMemberId } from '@muster/disk/member-ids';
import type { MemberInfo } from '@muster/kv';
import { parsePeerAddress } from '@muster/peer';
import { StartRefused } from '@muster/process';
import type { Config } from '../config/config.ts';
import { type AskMember, type JoinedCluster, joinedCluster } from './join.ts';
import { resolved } from './peer-urls.ts';

/** The ids that a data directory records. */
export type MemberIdentity = { readonly memberId: bigint; readonly clusterId: bigint };

/**
 * The new cluster that the flags describe. Every founding member computes the same ids and members. Throws
 * `StartRefused` when the flags contradict each other.
 */
export async function foundedCluster(config: Config): Promise<JoinedCluster> {
  const own = await checkedCluster(config);
  const members = [...config.initialCluster].map(([name, peerUrls]) => ({
    id: computeMemberId(peerUrls, config.initialClusterToken),
    name,
    peerUrls,
    // All founders must agree on this record, so each publishes its client URLs later.
    clientUrls: [],
    isLearner: false,
  }));
  const clusterId = computeClusterId(members.map((member) => member.id));
  const memberId = computeMemberId(own, config.initialClusterToken);
  return { memberId, clusterId, members };
}

/** Checks the flags for consistency and returns this member's URLs from `--initial-cluster`. Throws `StartRefused`. */
async function checkedCluster(config: Config): Promise<readonly string[]> {
  const own = config.initialCluster.get(config.name);
  if (own === undefined) {
    throw new StartRefused(`couldn't find local name "${config.name}" in the initial cluster configuration`);
  }
  await checkAdvertised(config, own);
  checkDuplicates(config.initialCluster);
  for (const url of [...config.initialCluster.values()].flat()) {
    const address = parsePeerAddress(url);
    if (typeof address === 'string') throw new StartRefused(`error setting up initial cluster: ${address}`);
  }
  return own;
}

/** A founder gets `founding` from the flags. A member that joins gets `joining` from the running cluster. */
type Start = {
  readonly identity: MemberIdentity;
  readonly founding: readonly MemberInfo[];
  readonly joining?: readonly MemberInfo[];
};

/**
 * The data directory's identity, `stored`, overrides the bootstrap flags, as in etcd. A mismatch only causes a warning,
 * because members and URLs change while flags stay as they were.
 */
export async function identify(
  config: Config,
  stored: MemberIdentity | undefined,
  ask: AskMember,
  warn: (text: string) => void,
): Promise<Start> {
  if (config.initialClusterState === 'existing') {
    return stored === undefined ? join(config, ask) : { identity: stored, founding: [] };
  }
  if (stored === undefined) {
    const founded = await foundedCluster(config);
    return { identity: founded, founding: founded.members };
  }
  const founded = await foundedCluster(config).catch((error: unknown) => {
    if (!(error instanceof StartRefused)) throw error;
    return error.message;
  });
  if (typeof founded !== 'string' && sameIdentity(stored, founded)) {
    return { identity: stored, founding: founded.members };
  }
  const flags = typeof founded === 'string' ? founded : `the flags describe ${identityText(founded)}`;
  warn(`the data directory belongs to ${identityText(stored)}, which overrides the flags: ${flags}`);
  return { identity: stored, founding: [] };
}

function sameIdentity(a: MemberIdentity, b: MemberIdentity): boolean {
  return a.memberId === b.memberId && a.clusterId === b.clusterId;
}

function identityText({ memberId, clusterId }: MemberIdentity): string {
  return `member ${idText(memberId)} of cluster ${idText(clusterId)}`;
}

/**
 * Joins as a member that has been added but has no data yet. `stored` is set if an earlier attempt already recorded an
 * identity.
 */
export async function join(config: Config, ask: AskMember, stored?: MemberIdentity): Promise<Start> {
  if (config.membership.forceNewCluster) {
    throw new StartRefused(
      `--force-new-cluster needs the cluster's data, but ${config.dataDir} has never received any. Use the flag on a ` +
        'member that has data, or restore a backup. To join a running cluster, start without the flag',
    );
  }
  await checkedCluster(config);
  const { members, ...identity } = await joinedCluster(config, ask);
  if (stored !== undefined && !sameIdentity(stored, identity)) {
    throw new StartRefused(
      `data directory ${config.dataDir} belongs to ${identityText(stored)}, which never got any data, but the flags ` +
        `describe ${identityText(identity)}; expected an empty --data-dir`,
    );
  }
  return { identity, founding: [], joining: members };
}

/** URLs may be written with host names on one side and addresses on the other. */
async function checkAdvertised(config: Config, own: readonly string[]): Promise<void> {
  const advertised = [...config.advertisePeerUrls].sort();
  if (isDeepStrictEqual(advertised, own)) return;
  const [resolvedAdvertised, resolvedOwn] = await Promise.all([resolved(advertised), resolved(own)]);
  if (isDeepStrictEqual(resolvedAdvertised, resolvedOwn)) return;
  const missing = own.filter((url) => !advertised.includes(url));
  const extra = advertised.filter((url) => !own.includes(url));
  const urls = `(resolved urls: "${resolvedAdvertised.join(',')}" != "${resolvedOwn.join(',')}")`;
  const pairs = (missing.length > 0 ? missing : own).map((url) => `${config.name}=${url}`).join(',');
  if (missing.length > 0) {
    throw new StartRefused(
      `--initial-cluster has ${pairs} but missing from --initial-advertise-peer-urls=${advertised.join(',')} ${urls}`,
    );
  }
  throw new StartRefused(
    `--initial-advertise-peer-urls has ${extra.join(',')} but missing from --initial-cluster=${pairs} ${urls}`,
  );
}

function checkDuplicates(cluster: ReadonlyMap<string, readonly string[]>): void {
  const urls = [...cluster.values()].flat();
  if (new Set(urls).size === urls.length) return;
  const names = [...cluster.keys()].sort();
  const text = names.flatMap((name) => (cluster.get(name) ?? []).map((url) => `${name}=${url}`)).join(',');
  throw new StartRefused(`initial cluster ${text} has duplicate url`);
}
