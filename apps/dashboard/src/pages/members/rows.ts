/** What the page says of each member, and of the quorum. */
import type { ClusterState, ClusterStatus, MemberResource } from '@muster/contract';
import type { Tone } from '../../ui/badge.tsx';
import type { MemberStatus } from './samples.ts';

/** `name` is the id of a member that has never started, and `colour` is that of its lines. */
export type MemberRow = MemberResource &
  MemberStatus & { readonly colour: number; readonly alarms: readonly string[] };

/** Under load a healthy member is some hundred entries behind. */
const LAG_MAX = 1000;

/** The members' ids in the order of their first appearance, so that none changes its colour when another joins. */
const seen = new Set<string>();

export function buildRows({ members }: ClusterState, sample: ClusterStatus): MemberRow[] {
  return members.map((member) => ({
    ...sample.members.find(({ id }) => id === member.id),
    ...member,
    name: member.name || member.id,
    colour: [...seen.add(member.id)].indexOf(member.id),
    alarms: sample.alarms.filter(({ memberId }) => memberId === member.id).map(({ alarm }) => alarm),
  }));
}

/** What stays true of a member while no server tells how it is. */
export function forgetHealth({ status: _, lag: __, ...row }: MemberRow): MemberRow {
  return { ...row, health: 'unknown', leader: false, alarms: [] };
}

export function describeRole({ leader, learner, health, status }: MemberRow): string {
  if (leader || learner) return leader ? 'leader' : 'learner';
  return (status ? status.leader !== null : health === 'up') ? 'follower' : 'voter';
}

/** The errors that are neither an alarm nor the lack of a leader, such as a full disk. */
export const listErrors = ({ status }: MemberRow): string[] =>
  status?.errors.filter((error) => !/^memberID:|no leader$/.test(error)) ?? [];

export function describeHealth(row: MemberRow): readonly [Tone, string] {
  const { status, lag = 0, alarms } = row;
  if (status === undefined) {
    if (row.clientUrls.length === 0) return ['warn', 'not started'];
    if (row.health === 'unknown') return ['neutral', 'unknown'];
    return row.health === 'down' ? ['bad', 'down'] : ['warn', 'no status'];
  }
  if (alarms.length > 0) return ['bad', alarms.join(', ')];
  if (status.leader === null) return ['bad', 'no leader'];
  if (listErrors(row).length > 0) return ['bad', 'error'];
  return lag > LAG_MAX ? ['warn', 'behind'] : ['good', 'up'];
}

/** Returns a heading and an explanation, or `undefined` if all voters answer and have a leader. */
export function describeTrouble(
  rows: readonly (MemberResource & Pick<MemberStatus, 'status'>)[],
  canRead: boolean,
): readonly [Tone, string, string] | undefined {
  const voters = rows.filter(({ learner }) => !learner);
  const away = voters.filter(({ health, status }) => health !== 'up' && status === undefined);
  const needed = Math.floor(voters.length / 2) + 1;
  const spare = voters.length - away.length - needed;
  const names = new Intl.ListFormat('en').format(away.map(({ name }) => name));
  if (spare < 0 && canRead)
    return [
      'warn',
      `This server cannot reach ${names}.`,
      'The cluster still answers reads. Check the URLs that the members advertise.',
    ];
  if (spare < 0)
    return [
      'bad',
      'No quorum.',
      `This server reaches ${voters.length - away.length} of ${voters.length} voting members, and writes need ${needed}. Start ${names} again or mend the network. If a majority is lost for good, keep the data of a member that is left: run “musterd cluster recover” on its host.`,
    ];
  if (!rows.some(({ leader }) => leader))
    return [
      'bad',
      'No leader.',
      'Writes wait until the members have elected one, which takes a few seconds.',
    ];
  if (away.length === 0) return undefined;
  const margin = spare === 0 ? 'but stops if one more fails' : `and can lose ${spare} more`;
  return [
    'warn',
    `${names} ${away.length === 1 ? 'is' : 'are'} down.`,
    `The cluster has a quorum, ${margin}.`,
  ];
}
