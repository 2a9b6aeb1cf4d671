/** Collects what the checks need from all members at once. Each step takes at most --command-timeout. */
import { setTimeout } from 'node:timers/promises';
import { idText, trustListed, withDefaultHost } from '@muster/base';
import { isLocal, KvError } from '@muster/contract';
import type { ClientTls } from '@muster/etcd-client';
import { fetchMetrics } from '@muster/etcd-client/metrics-page';
import type { EtcdApi, EtcdCallOptions, MemberInfo } from '@muster/kv';
import { type EtcdClient, loadTls, parseAddress } from '../../client/connect.ts';
import { callTimeoutMs } from '../../flags/globals.ts';
import type { VerbCall } from '../../parser/command.ts';
import { errorText } from '../../process/failure.ts';
import type { DOCTOR_FLAGS } from './flags.ts';
import { type ConnectionProbe, probePort } from './probe.ts';

type DoctorCall = VerbCall<typeof DOCTOR_FLAGS>;

/** A finding, the reason why something was not checked, or a note on what may be intended. A check that has only notes has passed. */
export type Remark =
  | { readonly problem: string; readonly remedy: string }
  | { readonly reason: string }
  | { readonly note: string };
export type DoctorCheck = (survey: Survey) => readonly Remark[] | Promise<readonly Remark[]>;

/** What a client URL has answered. A call that has failed leaves its error. */
export type SurveyedEndpoint = {
  readonly url: string;
  readonly probe: ConnectionProbe;
  readonly client: EtcdClient;
  readonly metrics?: ReadonlyMap<string, number> | undefined;
  readonly status?: Awaited<ReturnType<EtcdApi['status']>> | undefined;
  readonly members?: readonly MemberInfo[] | undefined;
  readonly error?: KvError | undefined;
};

/** A peer URL's answers to a caller without a certificate, and to one with this program's. */
type PeerPort = {
  readonly url: string;
  readonly anonymous: ConnectionProbe;
  readonly asClient: ConnectionProbe | undefined;
};

export type SurveyedMember = {
  readonly name: string;
  /** This is missing if the members could not be listed, so that a given endpoint stands for a member. */
  readonly info?: MemberInfo;
  /** The client URLs that were tried. */
  readonly advertised: readonly SurveyedEndpoint[];
  /** Where it has answered, which may be a given endpoint instead. */
  readonly endpoint: SurveyedEndpoint | undefined;
  readonly peerPorts: readonly PeerPort[];
};

export type Survey = {
  readonly call: DoctorCall;
  readonly tls: ClientTls | undefined;
  /** The given endpoints, and those that members advertise. */
  readonly endpoints: readonly SurveyedEndpoint[];
  readonly members: readonly SurveyedMember[];
  /** Why the members could not be listed. */
  readonly failure: string | undefined;
};

export const isGateway = ({ metrics }: SurveyedEndpoint) =>
  metrics?.has('muster_gateway_connections') === true;
export const isOutage = ({ code }: KvError) => code === 'UNAVAILABLE' || code === 'DEADLINE';

/** Makes one call. Unlike the call's own deadline, the limit also covers the login before it. */
export async function ask<T>(
  { signal, globals }: DoctorCall,
  { api, options }: EtcdClient,
  send: (api: EtcdApi, options: EtcdCallOptions) => Promise<T>,
): Promise<T | KvError> {
  const late = setTimeout(callTimeoutMs(globals['command-timeout']), new KvError('DEADLINE'), { ref: false });
  return Promise.race([send(api, options(signal)).catch((error) => KvError.from(error)), late]);
}

export async function surveyCluster(call: DoctorCall): Promise<Survey> {
  const spec = await call.spec();
  const tls = loadTls(spec);
  const timeoutMs = callTimeoutMs(call.globals['command-timeout']);
  const visits = new Map<string, Promise<SurveyedEndpoint>>();
  const visit = (url: string) => {
    if (!visits.has(url)) visits.set(url, visitEndpoint(call, tls, url));
    return visits.get(url) as Promise<SurveyedEndpoint>;
  };
  const urls = spec.endpoints.map((endpoint) => parseAddress(endpoint, spec).replace(/\/$/, ''));
  // The first list is used, so that a member that hangs does not hold up the visits to the others.
  const first = Promise.any(
    urls.map(visit).map(async (visited) => ((await visited).members ? visited : Promise.reject())),
  );
  const { members: listed = [], client } = await first.catch(() => ({}) as Partial<SurveyedEndpoint>);
  // From another machine, a loopback address does not lead to the member that has it.
  const selectUrls = (own: readonly string[]) =>
    own.every(isLocal) && urls.some(isLocal) ? own : own.filter((url) => !isLocal(url));
  const probePeer = async (url: string): Promise<PeerPort> => {
    const [anonymous, asClient] = await Promise.all([
      probePort(url, undefined, timeoutMs),
      tls?.cert && url.startsWith('https:') ? probePort(url, tls, timeoutMs) : undefined,
    ]);
    return { url, anonymous, asClient };
  };
  const found = await Promise.all(
    listed.map(async (info) => {
      const [advertised, peerPorts] = await Promise.all([
        Promise.all(selectUrls(info.clientUrls.filter((url) => client?.mayUse(url))).map(visit)),
        Promise.all(selectUrls(info.peerUrls).map(probePeer)),
      ]);
      return { name: info.name || idText(info.id), info, advertised, peerPorts };
    }),
  );
  const endpoints = await Promise.all(visits.values());
  const members: SurveyedMember[] = found.map((member) => ({
    ...member,
    endpoint: [...member.advertised, ...endpoints].find(
      (candidate) => candidate.status?.header.memberId === member.info.id,
    ),
  }));
  if (client) return { call, tls, endpoints, members, failure: undefined };
  for (const endpoint of endpoints.filter((candidate) => candidate.metrics && !isGateway(candidate)))
    members.push({ name: endpoint.url, advertised: [], endpoint, peerPorts: [] });
  return { call, tls, endpoints, members, failure: explainFailure(endpoints) };
}

async function visitEndpoint(call: DoctorCall, tls: ClientTls | undefined, url: string) {
  const timeoutMs = callTimeoutMs(call.globals['command-timeout']);
  const client = await call.connect([url]);
  const probe = await probePort(url, tls, timeoutMs);
  if (probe.outcome === 'unreachable' || (probe.verifyError && !tls?.insecureSkipVerify))
    return { url, probe, client };
  const login = url.startsWith('https:') && (await call.spec()).credentials;
  const scrape = {
    ...trustListed({ ...tls }),
    ...(login && 'token' in login && { headers: { authorization: `Bearer ${login.token}` } }),
    ...(login && 'name' in login && { auth: `${login.name}:${login.password}` }),
    // A scrape of no namespace lacks the clients' certificates. One that does not exist costs no counting either.
    path: '/metrics?ns=none',
    rejectUnauthorized: !tls?.insecureSkipVerify,
    signal: AbortSignal.timeout(timeoutMs),
  };
  const [metrics, status, list] = await Promise.all([
    fetchMetrics(withDefaultHost(url), scrape).catch(() => undefined),
    ask(call, client, (api, options) => api.status(options)),
    ask(call, client, (api, options) => api.memberList({ linearizable: false }, options)),
  ]);
  const listing = list instanceof KvError ? { error: list } : { members: list.members };
  return {
    url,
    probe,
    client,
    metrics,
    ...listing,
    ...(status instanceof KvError ? { error: status } : { status }),
  };
}

function explainFailure(endpoints: readonly SurveyedEndpoint[]): string {
  const gateway = endpoints.find(isGateway);
  if (gateway) return `${gateway.url} is a gateway: name the members behind it in --endpoints`;
  const error = endpoints.find(({ error, metrics }) => error && (metrics || !isOutage(error)))?.error;
  if (!error) return 'no endpoint can be used';
  const advice = isOutage(error) ? '' : ': log in as an administrator, with --user or --cert';
  return `the members cannot be listed (${errorText(error)})${advice}`;
}

/** Returns the client of a member that answers, and if possible of one that can serve all calls. */
export function findClient({ endpoints }: Survey): EtcdClient | undefined {
  const answering = endpoints.filter(
    (candidate) =>
      candidate.status || (candidate.error && !isOutage(candidate.error) && !isGateway(candidate)),
  );
  return (answering.find(({ status }) => status?.leader && !status.isLearner) ?? answering[0])?.client;
}

export const isLeaderless = ({ endpoint }: SurveyedMember): boolean =>
  Number(endpoint?.status?.leader ?? endpoint?.metrics?.get('etcd_server_has_leader')) === 0;

/** Whether no voter that answers has a leader. Then nothing can be written, and no member can be added or removed. */
export function lacksMajority({ members }: Survey): boolean {
  const voters = members.filter(({ endpoint, info }) => endpoint && !info?.isLearner);
  return voters.length > 0 && voters.every(isLeaderless);
}
