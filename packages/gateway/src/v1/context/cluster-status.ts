/** Collects the status of all members, so that a client needs to reach only one server. */
import { utf8, utf8Text } from '@muster/base';
import {
  type ClusterStatus,
  formatEpoch,
  idToHex,
  type MemberMetrics,
  type StatusResource,
} from '@muster/contract';
import type { EtcdCallOptions, MemberInfo, StatusResult, WithHeader } from '@muster/kv';
import { linearizableRead } from '../../ops/health.ts';
import { getRevision, type V1Context, type V1Deps } from './context.ts';

type Report = { readonly status: StatusResource; readonly metrics?: MemberMetrics | undefined };
type Sample = { readonly atMs: number; readonly reports: readonly Report[]; readonly readMs: number | null };
type Sources = Pick<V1Deps, 'queryPeers' | 'ownMetrics' | 'inspect'>;

/** The time for the members to answer, and again for the timed read. */
const TIMEOUT_MS = 1000;
const QUESTION = utf8(JSON.stringify({ status: true }));
/** etcd lists its alarms among the errors of a status, in protobuf's text format, whose spacing varies. */
const ALARM = /^memberID:\s*(\d+)\s+alarm:\s*(\w+)/;

export function statusResource(status: WithHeader<StatusResult>, epoch: string): StatusResource {
  const { header } = status;
  return {
    clusterId: idToHex(header.clusterId),
    memberId: idToHex(header.memberId),
    epoch,
    version: status.version,
    revision: getRevision(header),
    leader: status.leader === 0n ? null : idToHex(status.leader),
    term: status.raftTerm,
    raftIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    dbSize: status.dbSize,
    dbSizeInUse: status.dbSizeInUse,
    dbSizeQuota: status.dbSizeQuota,
    learner: status.isLearner,
    errors: [...status.errors],
  };
}

/** All clients share one sample, which is taken on demand and at most once in `clusterPollMs`. */
export class StatusSampler {
  readonly #context: V1Context;
  readonly #sources: Sources;
  #sample: Promise<Sample> | undefined;
  #freshUntilMs = Number.NEGATIVE_INFINITY;

  constructor(context: V1Context, sources: Sources) {
    this.#context = context;
    this.#sources = sources;
  }

  /** The caller must already be authorized. A gateway asks the members with its token, since it may have no login. */
  async read(members: readonly MemberInfo[], { token }: EtcdCallOptions): Promise<ClusterStatus> {
    const { clock, limits } = this.#context;
    if (this.#sample === undefined || clock.nowMs() >= this.#freshUntilMs) {
      const untilMs = clock.nowMs() + limits.clusterPollMs;
      this.#freshUntilMs = Number.POSITIVE_INFINITY;
      this.#sample = this.#take(members, token).finally(() => {
        this.#freshUntilMs = untilMs;
      });
    }
    const { atMs, reports, readMs } = await this.#sample;
    const leader = findLeader(reports);
    return {
      ageMs: Math.round(clock.nowMs() - atMs),
      readLatencyMs: readMs,
      alarms: collectAlarms(reports),
      members: members.map(({ id, name }) => {
        const report = reports.find(({ status }) => status.memberId === idToHex(id));
        const lag = leader && report && Math.max(0, leader.raftIndex - report.status.appliedIndex);
        return {
          id: idToHex(id),
          name,
          ...(report && { status: report.status }),
          ...(lag !== undefined && { lag }),
          ...(report?.metrics && { metrics: report.metrics }),
        };
      }),
    };
  }

  /** Answers another member. Returns `undefined` at once if the question is of another kind. */
  answer(question: Uint8Array): Promise<Uint8Array> | undefined {
    if (Buffer.compare(question, QUESTION) !== 0) return undefined;
    return this.#own(this.#call()).then((report) => utf8(JSON.stringify(report)));
  }

  async #take(members: readonly MemberInfo[], token: string | undefined): Promise<Sample> {
    const { inspect } = this.#sources;
    const atMs = this.#context.clock.nowMs();
    const call = { ...this.#call(), ...(inspect && token !== undefined && { token }) };
    const others = inspect
      ? members.map(async ({ clientUrls }) => {
          const { status, metrics } = await inspect(clientUrls, call);
          return [{ status: statusResource(status, formatEpoch(status.header)), metrics }];
        })
      : [this.#others()];
    // A gateway asks its own endpoint too, because it may be unable to reach the URLs that the members advertise.
    const asked = [...others, this.#own(call).then((report) => [report])];
    const reports = (await Promise.all(asked.map((answer) => answer.catch(() => [])))).flat();
    // The read comes last, so that it is not timed while this process is busy with the answers.
    return { atMs, reports, readMs: await this.#timeRead(call) };
  }

  async #own(call: EtcdCallOptions): Promise<Report> {
    const [status, metrics] = await Promise.all([
      this.#context.api.status(call),
      this.#sources.ownMetrics?.(),
    ]);
    return { status: statusResource(status, formatEpoch(status.header)), metrics };
  }

  async #others(): Promise<Report[]> {
    const answers = (await this.#sources.queryPeers?.(QUESTION)) ?? [];
    return answers.flatMap(({ answer }) => (answer ? [JSON.parse(utf8Text(answer)) as Report] : []));
  }

  async #timeRead(call: EtcdCallOptions): Promise<number | null> {
    const { api, clock } = this.#context;
    const fromMs = clock.nowMs();
    return linearizableRead(api, call).then(
      () => Math.round((clock.nowMs() - fromMs) * 100) / 100,
      () => null,
    );
  }

  #call(): EtcdCallOptions {
    return { ...this.#context.internalCall(), timeoutMs: TIMEOUT_MS };
  }
}

/** A leader that is cut off believes for a moment that it still leads, so only the newest term counts. */
function findLeader(reports: readonly Report[]): StatusResource | undefined {
  const term = Math.max(...reports.map(({ status }) => status.term));
  return reports.find(({ status }) => status.term === term && status.leader === status.memberId)?.status;
}

/** Every member lists the cluster's alarms, but only its own full disk. */
function collectAlarms(reports: readonly Report[]): ClusterStatus['alarms'] {
  const alarms = new Map<string, ClusterStatus['alarms'][number]>();
  for (const error of reports.flatMap(({ status }) => status.errors)) {
    const [, id = '0', alarm] = ALARM.exec(error) ?? [];
    if (alarm !== undefined) alarms.set(`${id} ${alarm}`, { memberId: idToHex(BigInt(id)), alarm });
  }
  return [...alarms.values()];
}
