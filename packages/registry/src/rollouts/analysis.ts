/** Collects the callers' reports during one step of a rollout, and decides what follows from those of all servers. */
import type { ReportRow, Rollout, TrafficCounts } from '@muster/contract';
import { Counters, type Counts } from '../traffic/counters.ts';
import { addEvidence, type Evidence, NO_EVIDENCE, testStratum, weighEvidence } from './sequential-test.ts';

/** A server tells this many callers apart. Further ones share their places. */
const WITNESSES_MAX = 32;
/** The chance that a version which is no worse is rolled back, at most. */
const ALPHA = 0.01;
/** Without the caller who accuses most, the evidence must still reach `corroborated`. A step lasts up to twice as long from `suspicious` on. */
const EVIDENCE = { corroborated: 20, suspicious: 3 };
/** A step needs this many calls to each side. */
const CALLS_MIN = 30;
/** A sole accuser counts once the others have had this long to report, if none of them calls the new version. */
const HEARING_MS = 2500;

/** One caller's part. `calls` went to the new version. */
type Witness = { readonly calls: number; readonly evidence: Evidence };

/** One server's part. `intervalMs` is how often its callers report. */
export type Findings = {
  readonly canary: Counts;
  readonly baseline: Counts;
  readonly witnesses: readonly Witness[];
  readonly intervalMs: number;
};

const createSides = () => ({ canary: new Counters(), baseline: new Counters() });

export class Analysis {
  readonly #version: string;
  readonly #totals = createSides();
  /** `open` is the stratum, which ends when it has calls on both sides. */
  readonly #witnesses: { calls: number; evidence: Evidence; open: ReturnType<typeof createSides> }[] = [];
  readonly #places = new WeakMap<object, number>();
  #callers = 0;

  constructor(version: string) {
    this.#version = version;
  }

  /** Adds the rows of one service from one report. */
  add(caller: object, rows: readonly ReportRow[]): void {
    const place = this.#places.get(caller) ?? this.#callers++ % WITNESSES_MAX;
    this.#places.set(caller, place);
    const witness = (this.#witnesses[place] ??= { calls: 0, evidence: NO_EVIDENCE, open: createSides() });
    const { open } = witness;
    for (const { instance, version, calls, errors, latency = [] } of rows) {
      if (instance === undefined) continue;
      const side = version === this.#version ? 'canary' : 'baseline';
      for (const sides of [open, this.#totals]) sides[side].add({ calls, errors, noInstance: 0, latency });
      if (side === 'canary') witness.calls += calls;
    }
    if (open.canary.calls === 0 || open.baseline.calls === 0) return;
    witness.evidence = addEvidence(witness.evidence, testStratum(open.canary, open.baseline));
    witness.open = createSides();
  }

  report(intervalMs: number): Findings {
    const { canary, baseline } = this.#totals;
    const witnesses = this.#witnesses.map(({ calls, evidence }) => ({ calls, evidence }));
    return { canary: canary.toCounts(), baseline: baseline.toCounts(), witnesses, intervalMs };
  }
}

export type Verdict = Required<Pick<Rollout, 'reason' | 'canary' | 'baseline'>> & {
  readonly action: 'wait' | 'advance' | 'roll back';
};

/** Decides on a running rollout whose step began `elapsedMs` ago. */
export function decide(rollout: Rollout, findings: readonly Findings[], elapsedMs: number): Verdict {
  const { version, share, every, steps } = rollout;
  const [canary, baseline] = (['canary', 'baseline'] as const).map((side) =>
    findings.reduce((sum, one) => sum.add(one[side]), new Counters()).summarize(),
  ) as [TrafficCounts, TrafficCounts];
  const conclude = (action: Verdict['action'], finding: string): Verdict => {
    const figures = `${version} had ${describeCounts(canary)}, and the others ${describeCounts(baseline)}`;
    return { action, reason: `${finding}: at ${share} %, ${figures}`, canary, baseline };
  };
  const hearingMs = HEARING_MS + Math.max(0, ...findings.map(({ intervalMs }) => intervalMs - 1000));
  const witnesses = findings.flatMap((one) => one.witnesses).filter(({ calls }) => calls > 0);
  const { verdict, of, ratio } = hear(witnesses, steps.length / ALPHA, elapsedMs >= hearingMs);
  if (verdict === 'worse')
    return conclude('roll back', `${version} ${of === 'errors' ? 'fails more often' : 'is slower'}`);
  if (verdict === 'disputed')
    return conclude('wait', `one caller finds ${version} worse, and the others have not confirmed that`);
  if (Math.min(canary.calls, baseline.calls) < CALLS_MIN)
    return conclude(
      'wait',
      `waiting, because there are too few calls to compare (${CALLS_MIN} on each side are needed)`,
    );
  if (elapsedMs < every * 1000)
    return conclude('wait', `comparing for ${Math.ceil(every - elapsedMs / 1000)} s more`);
  if (ratio >= EVIDENCE.suspicious && elapsedMs < 2 * every * 1000)
    return conclude('wait', `comparing for longer, because ${version} may be worse`);
  return conclude('advance', `${version} is no worse`);
}

/** No single caller decides while others are heard: neither by accusing, nor by drowning their accusations. */
function hear(witnesses: readonly Witness[], threshold: number, mayBeAlone: boolean) {
  const weigh = (all: readonly Witness[]) => {
    const sum = all.reduce((total, { evidence }) => addEvidence(total, evidence), NO_EVIDENCE);
    const without = all.map(({ evidence }) => weighEvidence(addEvidence(sum, evidence, -1)).ratio);
    const weighed = weighEvidence(sum);
    const isCorroborated = all.length > 1 && Math.min(...without) >= EVIDENCE.corroborated;
    return { ...weighed, without, isAccused: weighed.ratio >= threshold, isCorroborated };
  };
  const all = weigh(witnesses);
  const kindest = all.without.indexOf(Math.max(...all.without));
  const rest = weigh(witnesses.filter((_, at) => at !== kindest));
  const isAlone = witnesses.length === 1 && mayBeAlone;
  if (all.isAccused && (all.isCorroborated || isAlone)) return { ...all, verdict: 'worse' };
  // Choosing whom to leave out is a further look at the same calls.
  const isDrowned = rest.ratio >= threshold * witnesses.length;
  if (isDrowned && rest.isCorroborated) return { ...rest, verdict: 'worse' };
  if (!all.isAccused && !isDrowned) return { ...all, verdict: 'fine' };
  // An accuser is outvoted by at least two others that have made enough calls and found nothing.
  const accuser = all.without.indexOf(Math.min(...all.without));
  const others = witnesses.filter((_, at) => at !== accuser);
  const { ratio } = weigh(others);
  const isOutvoted =
    others.length > 1 && others.reduce((sum, { calls }) => sum + calls, 0) >= CALLS_MIN && ratio < 1;
  return { ...all, ratio, verdict: isOutvoted ? 'fine' : 'disputed' };
}

function describeCounts({ calls, errors, p50Ms, p99Ms }: TrafficCounts): string {
  if (calls === 0) return 'no calls';
  const latency = p50Ms === null ? '' : `, p50 ${p50Ms} ms, p99 ${p99Ms} ms`;
  return `${errors} errors in ${calls} calls (${Number(((100 * errors) / calls).toFixed(1))} %${latency})`;
}
