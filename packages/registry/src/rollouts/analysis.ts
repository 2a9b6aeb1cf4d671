/** Collects the callers' reports during one step of a rollout, and decides the next step from the findings of all servers. */
import { groupBy } from '@muster/base';
import type { ReportRow, Rollout, TrafficCounts } from '@muster/contract';
import { Counters, type Counts } from '../traffic/counters.ts';
import { CallerSample, type Evidence } from './caller-sample.ts';
import { addLogRatios, mixLogRatios, NO_LOG_RATIOS } from './sequential-test.ts';

/** A server keeps separate samples for this many callers. Further callers share a sample with callers of the same user. */
const SAMPLES_MAX = 32;
/** The upper bound for the chance that a version is rolled back although it is no worse. */
const ALPHA = 0.01;
/**
 * Thresholds for the likelihood ratio. Without the caller that has the strongest evidence against the new version, the ratio must
 * still reach `corroborated`. A step lasts up to twice as long if the ratio reaches `suspicious`.
 */
const EVIDENCE = { corroborated: 100, suspicious: 3 };
/** A step needs this many calls to the new version, and as many to the other versions. */
const CALLS_MIN = 30;
/**
 * The evidence of a single caller decides if the other callers have compared fewer `calls` than this. The other callers get `ms` to
 * report, and the whole step if they make enough `callsPerSecond` to be expected to reach the new version.
 */
const SINGLE_CALLER = { calls: 5, ms: 2500, callsPerSecond: 2 };
const NO_REPORTS =
  'no caller has reported any (with users on, only a service that lists this one under calls in the access file counts)';

/** The findings of one server. `intervalMs` is how often the server's callers report. */
export type Findings = {
  readonly canary: Counts;
  readonly baseline: Counts;
  readonly callers: readonly Evidence[];
  readonly intervalMs: number;
};

export class Analysis {
  readonly #step: Pick<Rollout, 'version' | 'share'>;
  readonly #totals = { canary: new Counters(), baseline: new Counters() };
  readonly #samples = new Map<string, CallerSample>();
  readonly #places = new WeakMap<object, number>();
  #callersSeen = 0;

  constructor(step: Pick<Rollout, 'version' | 'share'>) {
    this.#step = step;
  }

  /** Adds the rows of one service from one report. */
  add(caller: object, rows: readonly ReportRow[], user = ''): void {
    const place = this.#places.get(caller) ?? this.#callersSeen++ % SAMPLES_MAX;
    this.#places.set(caller, place);
    const own = `${place} ${user}`;
    const key = this.#samples.has(own) || this.#samples.size < SAMPLES_MAX ? own : `0 ${user}`;
    const sample = this.#samples.get(key) ?? new CallerSample(this.#step.share / 100);
    this.#samples.set(key, sample);
    sample.evidence.user = user;
    for (const { instance, version, remote, calls, errors, latency = [] } of rows) {
      if (instance === undefined || remote) continue;
      const side = version === this.#step.version ? 'canary' : 'baseline';
      const counts = { calls, errors, noInstance: 0, latency };
      sample.add(side, counts);
      this.#totals[side].add(counts);
    }
    sample.endReport();
  }

  report(intervalMs: number): Findings {
    const { canary, baseline } = this.#totals;
    const callers = [...this.#samples.values()].map(({ evidence }) => ({ ...evidence }));
    return { canary: canary.toCounts(), baseline: baseline.toCounts(), callers, intervalMs };
  }
}

export type Verdict = Required<Pick<Rollout, 'reason' | 'canary' | 'baseline'>> & {
  readonly action: 'wait' | 'advance' | 'roll back';
};

/** Decides on a running rollout whose step began `elapsedMs` ago. */
export function decide(rollout: Rollout, findings: readonly Findings[], elapsedMs: number): Verdict {
  const { version, share, every, steps } = rollout;
  const [canary, baseline] = (['canary', 'baseline'] as const).map((side) =>
    findings.reduce((sum, finding) => sum.add(finding[side]), new Counters()).summarize(),
  ) as [TrafficCounts, TrafficCounts];
  const conclude = (action: Verdict['action'], finding: string): Verdict => {
    const figures = `${version} had ${describeCounts(canary)}, and the others ${describeCounts(baseline)}`;
    return { action, reason: `${finding}: at ${share} %, ${figures}`, canary, baseline };
  };
  const reportsDueMs = SINGLE_CALLER.ms + Math.max(0, ...findings.map(({ intervalMs }) => intervalMs - 1000));
  const callers = mergeByUser(findings.flatMap((finding) => finding.callers));
  const areSilent = (others: readonly Evidence[]) => {
    const areBusy = count(others, 'reported') >= (SINGLE_CALLER.callsPerSecond * elapsedMs) / 1000;
    return (
      count(others, 'compared') < SINGLE_CALLER.calls &&
      elapsedMs >= reportsDueMs + (areBusy ? every * 1000 : 0)
    );
  };
  const { verdict, of, ratio } = testCallers(callers, steps.length / ALPHA, areSilent);
  if (verdict === 'worse')
    return conclude('roll back', `${version} ${of === 'errors' ? 'fails more often' : 'is slower'}`);
  if (verdict === 'disputed')
    return conclude('wait', `one caller finds ${version} worse, and the others have not confirmed that`);
  if (Math.min(canary.calls, baseline.calls) < CALLS_MIN)
    return conclude(
      'wait',
      `waiting, because there are too few calls to compare (${CALLS_MIN} on each side are needed)${callers.length > 0 ? '' : `, and ${NO_REPORTS}`}`,
    );
  if (count(callers, 'compared') < CALLS_MIN)
    return conclude(
      'wait',
      'waiting, because too few calls come from callers that steadily reach both sides',
    );
  if (elapsedMs < every * 1000)
    return conclude('wait', `comparing for ${Math.ceil(every - elapsedMs / 1000)} s more`);
  if (ratio >= EVIDENCE.suspicious && elapsedMs < 2 * every * 1000)
    return conclude('wait', `comparing for longer, because ${version} may be worse`);
  return conclude(
    'advance',
    `${version} is no worse${verdict === 'outvoted' ? ' for all callers but one' : ''}`,
  );
}

const count = (callers: readonly Evidence[], calls: 'reported' | 'compared') =>
  callers.reduce((sum, caller) => sum + caller[calls], 0);

/** Makes one caller of all sockets of a user, so that they cannot outvote other users. The sockets of an only user check each other. */
function mergeByUser(sockets: readonly Evidence[]): readonly Evidence[] {
  const users = [...groupBy(sockets, ({ user }) => user).values()].map((own) => ({
    reported: count(own, 'reported'),
    compared: count(own, 'compared'),
    logRatios: own.reduce((sum, { logRatios }) => addLogRatios(sum, logRatios), NO_LOG_RATIOS),
  }));
  return users.length > 1 ? users : sockets;
}

/** Combines the callers' evidence. For each caller, `without` has the likelihood ratio that remains if that caller is left out. */
function weigh(callers: readonly Evidence[]) {
  const sum = callers.reduce((total, { logRatios }) => addLogRatios(total, logRatios), NO_LOG_RATIOS);
  const without = callers.map(({ logRatios }) => mixLogRatios(addLogRatios(sum, logRatios, -1)).ratio);
  return { ...mixLogRatios(sum), without, isCorroborated: Math.min(...without) >= EVIDENCE.corroborated };
}

/** No single caller decides while other callers report: it can neither cause a rollback, nor mask the evidence of the other callers. */
function testCallers(
  callers: readonly Evidence[],
  threshold: number,
  areSilent: (others: readonly Evidence[]) => boolean,
) {
  const all = weigh(callers);
  const leaveOut = (ratio: number) => callers.toSpliced(all.without.indexOf(ratio), 1);
  const [least, most] = [Math.min(...all.without), Math.max(...all.without)];
  const isSignificant = all.ratio >= threshold;
  // Each choice of a caller to leave out is a further test of the same calls, so the threshold grows with the number of callers.
  const isMasked = most >= threshold * callers.length;
  if (!isSignificant && !isMasked) return { ...all, verdict: 'fine' };
  const others = leaveOut(least);
  if (isSignificant && (all.isCorroborated || areSilent(others))) return { ...all, verdict: 'worse' };
  const rest = weigh(leaveOut(most));
  if (isMasked && rest.isCorroborated) return { ...rest, verdict: 'worse' };
  // A single caller is outvoted if the other callers have made enough calls and found nothing, whichever of them is left out.
  const { ratio, without } = weigh(others);
  const calls = count(others, 'compared') - Math.max(0, ...others.map(({ compared }) => compared));
  const isOutvoted = calls >= CALLS_MIN && Math.max(ratio, ...without) < 1;
  return { ...all, ratio, verdict: isOutvoted ? 'outvoted' : 'disputed' };
}

function describeCounts({ calls, errors, p50Ms, p99Ms }: TrafficCounts): string {
  if (calls === 0) return 'no calls';
  const latency = p50Ms === null ? '' : `, p50 ${p50Ms} ms, p99 ${p99Ms} ms`;
  return `${errors} errors in ${calls} calls (${Number(((100 * errors) / calls).toFixed(1))} %${latency})`;
}
