/** The checks of members and their settings. */
import { idText } from '@muster/base';
import { isLocal, KvError } from '@muster/contract';
import { errorText } from '../../process/failure.ts';
import { isCertificateAtFault, parseCertificates } from './certificates.ts';
import {
  ask,
  type DoctorCheck,
  findClient,
  isGateway,
  isLeaderless,
  isOutage,
  lacksMajority,
  type Remark,
  type Survey,
  type SurveyedEndpoint,
  type SurveyedMember,
} from './survey.ts';

const DAY_MS = 86_400_000;
/** A few slow syncs are no evidence, since every member has some while it starts. */
const SLOW_SYNCS_MIN = 20;
const SLOW_SHARE_MAX = 0.01;
const SYNCS = 'etcd_disk_wal_fsync_duration_seconds';
const BACKUP = 'muster_last_backup_timestamp_seconds';

const noteUnlisted = ({ failure }: Survey): Remark[] =>
  failure ? [{ reason: 'The members are unknown.' }] : [];
const readMetric = ({ endpoint }: SurveyedMember, name: string) => endpoint?.metrics?.get(name);

type Build = { readonly member: string; readonly version: string; readonly commit: string };

export const formatBuild = ({ version, commit }: Build): string => `${version} (${commit})`;

/** Returns a member's version and commit, or nothing if its metrics lack them, as etcd's do. */
export function readBuild({ name, endpoint }: SurveyedMember): Build[] {
  const names = [...(endpoint?.metrics?.keys() ?? [])].join('\n');
  const [, version, commit] = /^muster_build_info\{version="(.+)",commit="(.+)"\}$/m.exec(names) ?? [];
  return version && commit ? [{ member: name, version, commit }] : [];
}

/** Runs `check` on each member whose metrics could be read, and notes the others. */
function checkMetrics(survey: Survey, check: (member: SurveyedMember) => Remark[]): Remark[] {
  const remarks = survey.members.flatMap((member) =>
    member.endpoint?.metrics ? check(member) : { reason: `The metrics of ${member.name} could not be read.` },
  );
  return [...remarks, ...noteUnlisted(survey)];
}

export const checkMembers: DoctorCheck = (survey) => {
  const { members, endpoints } = survey;
  const remarks = endpoints.flatMap((endpoint) => checkEndpoint(survey, endpoint));
  for (const { name, info } of members.filter((member) => member.advertised.length === 0)) {
    if (info?.name === '') {
      const remedy = lacksMajority(survey)
        ? 'Start it.'
        : `Start it, or remove it: musterd ctl member remove ${name}`;
      remarks.push({ problem: `The member ${name} was added, but has never started.`, remedy });
    } else if (info?.clientUrls.every(isLocal)) {
      const problem = `${name} advertises ${info.clientUrls.join(', ')}, which other machines cannot reach.`;
      remarks.push({ problem, remedy: 'Give its address on the network in --advertise-client-urls.' });
    } else if (info) remarks.push({ reason: `${name} advertises no URL with TLS, so it gets no login.` });
  }
  const leaderless = members.filter(isLeaderless);
  if (leaderless.length > 0) {
    const remedy =
      "Start a majority of the members, and let them reach each other's peer ports." +
      (lacksMajority(survey) ? adviseRecovery(leaderless) : '');
    remarks.push({
      problem: `There is no leader at ${leaderless.map(({ name }) => name).join(', ')}.`,
      remedy,
    });
  }
  const builds = members.flatMap(readBuild);
  if (new Set(builds.map(formatBuild)).size > 1) {
    const list = builds.map((build) => `${build.member} runs ${formatBuild(build)}`).join(', ');
    const remedy = 'Finish the upgrade: install the same release on every member, and restart one at a time.';
    remarks.push({ problem: `The members' builds differ: ${list}.`, remedy });
  }
  return [...remarks, ...noteUnlisted(survey)];
};

function adviseRecovery(survivors: readonly SurveyedMember[]): string {
  const getIndex = ({ endpoint }: SurveyedMember) => endpoint?.status?.raftIndex ?? 0;
  const newest = survivors.reduce((best, member) => (getIndex(member) > getIndex(best) ? member : best));
  return ` If most are gone for good, keep the data of ${newest.name}: run 'sudo musterd cluster recover' on its host, or start it once with --force-new-cluster.`;
}

function checkEndpoint(survey: Survey, endpoint: SurveyedEndpoint): Remark[] {
  const { url, probe, status, metrics, error } = endpoint;
  const { name, info } = survey.members.find(({ advertised }) => advertised.includes(endpoint)) ?? {};
  if (isGateway(endpoint)) return [{ reason: `${url} is a gateway, not a member.` }];
  if (status && info && status.header.memberId !== info.id) {
    const problem = `${name} advertises ${url}, but the member ${idText(status.header.memberId)} answers there.`;
    return [{ problem, remedy: 'Give each member an address of its own in --advertise-client-urls.' }];
  }
  if (
    status &&
    !survey.failure &&
    !survey.members.some((member) => member.info?.id === status.header.memberId)
  ) {
    const remedy = "Take it out of the endpoints, or start it with an empty --data-dir after 'member add'.";
    return [{ problem: `${url} is not in the same cluster as the other endpoints.`, remedy }];
  }
  if (status) return [];
  if (isCertificateAtFault(survey, endpoint))
    return [{ reason: `A certificate keeps ${url} from being asked.` }];
  if (error && (metrics || !isOutage(error)))
    return [{ reason: `${url} gave no status: ${errorText(error)}.` }];
  const problem = `${name ? `${name} at ` : ''}${url} is unreachable: ${probe.detail || errorText(error)}.`;
  const remedy =
    "Start the member and read its log, or mend the firewall or the URL's scheme, host and port." +
    (info && !lacksMajority(survey)
      ? ` If it is gone for good: musterd ctl member remove ${idText(info.id)}`
      : '');
  return [{ problem, remedy }];
}

/** A member's status has the cluster's alarms, and the trouble of its own disk. */
export const checkAlarms: DoctorCheck = (survey) => {
  const { members } = survey;
  const errors = members.flatMap(({ endpoint }) => endpoint?.status?.errors ?? []);
  const silent = members.filter(({ endpoint }) => !endpoint?.status);
  const findings = errors.flatMap((text) => {
    const [, id, alarm] = /memberID:(\d+) +alarm:(\w+)/.exec(text) ?? [];
    if (id === undefined) return [];
    const { name = idText(BigInt(id)) } = members.find(({ info }) => info?.id === BigInt(id)) ?? {};
    const remedy =
      alarm === 'NOSPACE'
        ? "Free its disk if that is full. Otherwise run 'compaction REVISION' and 'defrag --cluster' with musterd ctl, or raise --quota-backend-bytes."
        : 'Replace that member by one with an empty --data-dir.';
    return {
      problem: `${name} has the alarm ${alarm}.`,
      remedy: lacksMajority(survey)
        ? 'Free its disk if that is full. All other remedies need a majority first.'
        : `${remedy} Then run: musterd ctl alarm disarm`,
    };
  });
  return [
    ...findings,
    ...silent.map(({ name }) => ({ reason: `${name} gave no status.` })),
    ...noteUnlisted(survey),
  ];
};

export const checkPeerPorts: DoctorCheck = (survey) => {
  const [own] = parseCertificates(survey.tls?.cert);
  const ports = survey.members.flatMap(({ peerPorts }) => peerPorts);
  const isPeer = ports.some(({ asClient }) => own && asClient?.chain[0]?.raw.equals(own.raw));
  const remarks = ports.flatMap(({ url, anonymous, asClient }): Remark | [] => {
    if (anonymous.outcome === 'answered') {
      const problem = `${url} admits peers without a certificate, and a peer can write anything.`;
      const remedy =
        'Use https peer URLs, with --peer-cert-file, --peer-key-file, --peer-client-cert-auth and --peer-trusted-ca-file.';
      return { problem, remedy };
    }
    if (asClient?.outcome === 'answered') {
      if (isPeer) return { reason: "--cert is a member's certificate, so no client's could be tried." };
      const problem = `${url} admits the client's certificate ${survey.call.globals.cert}, and a peer can write anything.`;
      const remedy =
        'Give --peer-trusted-ca-file an authority that signs only for members, or list them in --peer-cert-allowed-cn.';
      return { problem, remedy };
    }
    const { outcome, detail } = anonymous.outcome === 'refused' ? (asClient ?? anonymous) : anonymous;
    return outcome === 'refused' ? [] : { reason: `${url} cannot be tried from here: ${detail}.` };
  });
  const hidden = survey.members.filter(({ info, peerPorts }) => info && peerPorts.length === 0);
  const notes = hidden.map(({ name }) => ({ reason: `The peer URL of ${name} is local to its machine.` }));
  return [...remarks, ...notes, ...noteUnlisted(survey)];
};

/** Only a cluster with users refuses a call for these reasons. */
const LOGIN_ERRORS = ['USER_EMPTY', 'PERMISSION_DENIED', 'AUTH_FAILED', 'AUTH_NO_PASSWORD_USER'];

export const checkUsers: DoctorCheck = async (survey) => {
  const client = findClient(survey);
  if (!client) return [{ reason: 'No member could be asked.' }];
  let answer = await ask(survey.call, client, (api, options) => api.authStatus(options));
  if (answer instanceof KvError && answer.code === 'UNIMPLEMENTED') {
    // etcd 3.4 tells it only by the way in which it refuses a login.
    const login = await ask(survey.call, client, (api, options) =>
      api.authenticate({ name: '', password: '' }, options),
    );
    if (login instanceof KvError) answer = login;
  }
  if (answer instanceof KvError ? LOGIN_ERRORS.includes(answer.code) : answer.enabled) return [];
  if (answer instanceof KvError && answer.code !== 'AUTH_NOT_ENABLED')
    return [{ reason: `${errorText(answer)}.` }];
  const remedy =
    "Give the clients users with 'musterd ctl access apply FILE', and then run: musterd ctl user add root && musterd ctl auth enable";
  return [{ problem: 'Users are off, so every client can read and write everything.', remedy }];
};

export const checkCompaction: DoctorCheck = (survey) => {
  const isSetAnywhere = survey.members.some((member) => readMetric(member, 'muster_auto_compaction_enabled'));
  const remedy =
    'Start every member of Muster without --auto-compaction-retention=0, and every one of etcd with a retention such as 1h.';
  return checkMetrics(survey, (member) => {
    const isRecent = (name: string) => Date.now() - 1000 * (readMetric(member, name) ?? 0) < DAY_MS;
    const setting = readMetric(member, 'muster_auto_compaction_enabled');
    // A client may compact instead, as Kubernetes' API server does.
    if (setting || (!isSetAnywhere && isRecent('etcd_debugging_mvcc_db_compaction_last'))) return [];
    if (setting === 0) {
      const problem = isSetAnywhere
        ? `Nothing compacts the store while ${member.name} leads.`
        : 'Nothing compacts the store, so its history grows until writes stop.';
      return [{ problem, remedy }];
    }
    const isNever = (readMetric(member, 'etcd_debugging_mvcc_compact_revision') ?? 1) <= 0;
    return isNever && !isRecent('process_start_time_seconds')
      ? [{ problem: 'The store has run for over a day, and has never been compacted.', remedy }]
      : [{ reason: 'etcd does not tell its setting, and has not compacted in the last day.' }];
  });
};

/** One member's backup has the whole store. */
export const checkBackups: DoctorCheck = (survey) => {
  const newestMs = 1000 * Math.max(0, ...survey.members.map((member) => readMetric(member, BACKUP) ?? 0));
  if (newestMs > 0 && Date.now() - newestMs <= survey.call.flags['max-backup-age'].ms) return [];
  const unknown = checkMetrics(survey, (member) =>
    readMetric(member, BACKUP) === undefined ? [{ reason: 'etcd does not tell when it was backed up.' }] : [],
  );
  if (unknown.length > 0) return unknown;
  const problem = newestMs
    ? `The newest backup is from ${new Date(newestMs).toISOString()}.`
    : 'No backup is known.';
  const remedy =
    'Start the members with --backup-dir, or read their logs if they have it. To take one now: musterd ctl snapshot save FILE';
  return [{ problem, remedy }];
};

export const checkDisks: DoctorCheck = (survey) =>
  checkMetrics(survey, (member) => {
    // The histogram's bounds are the powers of two in milliseconds.
    const boundMs =
      2 ** Math.min(13, Math.ceil(Math.log2(Math.max(1, survey.call.flags['max-sync-duration'].ms))));
    const count = readMetric(member, `${SYNCS}_count`) ?? 0;
    const slow = count - (readMetric(member, `${SYNCS}_bucket{le="${boundMs / 1000}"}`) ?? 0);
    if (slow >= SLOW_SYNCS_MIN && slow > SLOW_SHARE_MAX * count) {
      const problem = `${slow} of ${count} syncs of the log of ${member.name} took over ${boundMs} ms, and writes wait for them.`;
      return [
        {
          problem,
          remedy: 'Put its --data-dir or --wal-dir on an SSD, on a machine that nothing else keeps busy.',
        },
      ];
    }
    return 2 * slow < count ? [] : [{ reason: `${member.name} has written too little since its start.` }];
  });
