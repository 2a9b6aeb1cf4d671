import { idText } from '@muster/base';
import type { Alarm, HashKvResult, MemberInfo, StatusResult, WithHeader } from '@muster/kv';
import { type GoValue, goQuote, humanBytes, omitEmpty } from './go-text.ts';
import { headerFields, headerJson, responseMessage } from './header.ts';
import { type PrintView, rowText } from './printer.ts';
import type { TableView } from './table.ts';

export type MemberListResult = WithHeader<{ readonly members: readonly MemberInfo[] }>;

export function memberListView(result: MemberListResult): PrintView {
  const table = memberTable(result.members);
  return {
    ...membersView(table.rows.map(rowText).join(''), 'MemberListResponse', result),
    table: () => table,
  };
}

/** A response that lists the members, such as that of `member remove`. `text` is its simple format. */
export function membersView(
  text: string,
  name: string,
  { header, members }: MemberListResult,
  added?: MemberInfo,
): PrintView {
  return {
    simple: () => [text],
    fields: () => [headerFields(header), ...members.map(memberFieldLines)],
    message: () =>
      responseMessage(name, header, {
        member: added && memberFields(added),
        members: members.map(memberFields),
      }),
  };
}

export function memberAddView(
  result: MemberListResult & { readonly member: MemberInfo },
  name: string,
): PrintView {
  const { header, member, members } = result;
  const peers = members.flatMap((peer) =>
    peer.peerUrls.map((url) => `${peer.id === member.id ? name : peer.name}=${url}`),
  );
  const text =
    `Member ${padId(member.id)} added to cluster ${padId(header.clusterId)}\n` +
    `\nETCD_NAME="${name}"\nETCD_INITIAL_CLUSTER="${peers.join(',')}"\n` +
    `ETCD_INITIAL_ADVERTISE_PEER_URLS="${member.peerUrls.join(',')}"\n` +
    'ETCD_INITIAL_CLUSTER_STATE="existing"\n';
  return membersView(text, 'MemberAddResponse', result, member);
}

export const padId = (id: bigint): string => idText(id).padStart(16, ' ');

function memberTable(members: readonly MemberInfo[]): TableView {
  return {
    head: ['ID', 'STATUS', 'NAME', 'PEER ADDRS', 'CLIENT ADDRS', 'IS LEARNER'],
    rows: members.map((member) => [
      idText(member.id),
      member.name === '' ? 'unstarted' : 'started',
      member.name,
      member.peerUrls.join(','),
      member.clientUrls.join(','),
      String(member.isLearner),
    ]),
  };
}

function memberFieldLines(member: MemberInfo): string {
  const urls = (name: string, list: readonly string[]) =>
    list.map((url) => `"${name}" : ${goQuote(url)}\n`).join('');
  return (
    `"ID" : ${member.id}\n"Name" : ${goQuote(member.name)}\n${urls('PeerURL', member.peerUrls)}` +
    `${urls('ClientURL', member.clientUrls)}"IsLearner" : ${member.isLearner}\n\n`
  );
}

function memberFields(member: MemberInfo): GoValue {
  return omitEmpty({
    ID: member.id,
    name: member.name,
    peerURLs: member.peerUrls,
    clientURLs: member.clientUrls,
    isLearner: member.isLearner,
  });
}

export type EndpointStatus = { readonly endpoint: string; readonly status: WithHeader<StatusResult> };

export function statusView(list: readonly EndpointStatus[]): PrintView {
  const table: TableView = {
    head: [
      'ENDPOINT',
      'ID',
      'VERSION',
      'STORAGE VERSION',
      'DB SIZE',
      'IN USE',
      'PERCENTAGE NOT IN USE',
      'QUOTA',
      'IS LEADER',
      'IS LEARNER',
      'RAFT TERM',
      'RAFT INDEX',
      'RAFT APPLIED INDEX',
      'ERRORS',
      'DOWNGRADE TARGET VERSION',
      'DOWNGRADE ENABLED',
    ],
    rows: list.map(({ endpoint, status }) => [
      endpoint,
      idText(status.header.memberId),
      status.version,
      status.storageVersion ?? '',
      humanBytes(status.dbSize),
      humanBytes(status.dbSizeInUse),
      `${percentUnused(status)}%`,
      humanBytes(status.dbSizeQuota),
      String(status.leader === status.header.memberId),
      String(status.isLearner),
      String(status.raftTerm),
      String(status.raftIndex),
      String(status.raftAppliedIndex),
      status.errors.join(', '),
      status.downgrade?.targetVersion ?? '',
      String(status.downgrade?.enabled ?? false),
    ]),
  };
  return {
    simple: () => table.rows.map(rowText),
    fields: () => list.map(statusFieldLines),
    json: () => list.map(({ endpoint, status }) => ({ Endpoint: endpoint, Status: statusFields(status) })),
    table: () => table,
  };
}

/** What a defragmentation would give back. */
function percentUnused({ dbSize, dbSizeInUse }: StatusResult): number {
  return dbSize === 0 ? 0 : Math.trunc(100 - (dbSizeInUse / dbSize) * 100);
}

function statusFieldLines({ endpoint, status }: EndpointStatus): string {
  const { downgrade } = status;
  return (
    `${headerFields(status.header)}"Version" : ${goQuote(status.version)}\n` +
    `"StorageVersion" : ${goQuote(status.storageVersion ?? '')}\n"DBSize" : ${status.dbSize}\n` +
    `"DBSizeInUse" : ${status.dbSizeInUse}\n"DBSizeQuota" : ${status.dbSizeQuota}\n` +
    `"Leader" : ${status.leader}\n"IsLearner" : ${status.isLearner}\n"RaftIndex" : ${status.raftIndex}\n` +
    `"RaftAppliedIndex" : ${status.raftAppliedIndex}\n` +
    `"Errors" : [${status.errors.map(goQuote).join(' ')}]\n"Endpoint" : ${goQuote(endpoint)}\n` +
    `"DowngradeTargetVersion" : ${goQuote(downgrade?.targetVersion ?? '')}\n` +
    `"DowngradeEnabled" : ${downgrade?.enabled ?? false}\n\n`
  );
}

function statusFields(status: WithHeader<StatusResult>): GoValue {
  return omitEmpty({
    header: headerJson(status.header),
    version: status.version,
    dbSize: status.dbSize,
    leader: status.leader,
    raftIndex: status.raftIndex,
    raftTerm: status.raftTerm,
    raftAppliedIndex: status.raftAppliedIndex,
    errors: status.errors,
    dbSizeInUse: status.dbSizeInUse,
    isLearner: status.isLearner,
    storageVersion: status.storageVersion,
    dbSizeQuota: status.dbSizeQuota,
    // Present if the server supports downgrades, and empty unless one is in progress.
    downgradeInfo:
      status.downgrade &&
      omitEmpty({ enabled: status.downgrade.enabled, targetVersion: status.downgrade.targetVersion }),
  });
}

export type EndpointHash = { readonly endpoint: string; readonly hash: WithHeader<HashKvResult> };

export function hashKvView(list: readonly EndpointHash[]): PrintView {
  const rows = list.map(({ endpoint, hash }) => [endpoint, String(hash.hash), String(hash.hashRevision)]);
  return {
    simple: () => rows.map(rowText),
    fields: () =>
      list.map(
        ({ endpoint, hash }) =>
          `${headerFields(hash.header)}"Endpoint" : ${goQuote(endpoint)}\n"Hash" : ${hash.hash}\n` +
          `"HashRevision" : ${hash.hashRevision}\n\n`,
      ),
    json: () =>
      list.map(({ endpoint, hash }) => ({
        Endpoint: endpoint,
        HashKV: omitEmpty({
          header: headerJson(hash.header),
          hash: hash.hash,
          compact_revision: hash.compactRevision,
          hash_revision: hash.hashRevision,
        }),
      })),
    table: () => ({ head: ['ENDPOINT', 'HASH', 'HASH REVISION'], rows }),
  };
}

/** `took` as Go prints a duration. */
export type EndpointHealth = {
  readonly endpoint: string;
  readonly health: boolean;
  readonly took: string;
  readonly error: string;
};

/** The simple format is empty here, because the command writes it to standard error. */
export function healthView(list: readonly EndpointHealth[]): PrintView {
  return {
    simple: () => [],
    fields: () =>
      list.map(
        (report) =>
          `"Endpoint" : ${goQuote(report.endpoint)}\n"Health" : ${report.health}\n"Took" : ${report.took}\n` +
          `"Error" : ${report.error}\n\n`,
      ),
    json: () => list.map((report) => ({ ...report, error: report.error || undefined })),
    table: () => ({
      head: ['ENDPOINT', 'HEALTH', 'TOOK', 'ERROR'],
      rows: list.map((report) => [report.endpoint, String(report.health), report.took, report.error]),
    }),
  };
}

const ALARM_NUMBERS = { none: 0, nospace: 1, corrupt: 2 } as const;

export function alarmView(result: WithHeader<{ readonly alarms: readonly Alarm[] }>): PrintView {
  const { header, alarms } = result;
  return {
    simple: () =>
      alarms.map((raised) => `memberID:${raised.memberId} alarm:${raised.alarm.toUpperCase()} \n`),
    fields: () => [
      headerFields(header),
      ...alarms.map(
        (raised) => `"MemberID" : ${raised.memberId}\n"AlarmType" : ${raised.alarm.toUpperCase()}\n\n`,
      ),
    ],
    message: () =>
      responseMessage('AlarmResponse', header, {
        alarms: alarms.map((raised) =>
          omitEmpty({ memberID: raised.memberId, alarm: ALARM_NUMBERS[raised.alarm] }),
        ),
      }),
  };
}
