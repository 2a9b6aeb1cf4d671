/** Decides whether the calls of a row are failing now, and whether callers avoid its instance. */
import type { TrafficProblem } from '@muster/contract';
import { TOLERATED_ERROR_SHARE } from '@muster/services';
import { TrafficCounters } from './counters.ts';

/** Calls fail once their errors exceed `share` by `excess`. Fewer than `errors` may be chance. `slots` without an error end an incident. */
export const FAILING = { share: TOLERATED_ERROR_SHARE, excess: 2, errors: 5, slots: 7 };
/** Among many callers some always avoid an instance by chance, so this share of the reports must say so. */
const AVOIDED_SHARE = 0.25;
/** An instance counts as called without being listed for so many slots, unless a later report says otherwise. */
const UNLISTED_SLOTS = 3;
const PROBLEMS_MAX = 3;

export type Symptoms = Omit<TrafficProblem, 'by' | 'label'>;

type CallCounts = { calls: number; errors: number };

/** Counts the calls of one row from its first error on, over any number of slots. */
export class Incident {
  readonly since: string;
  /** Each caller's first report also has calls from before the first error. Those reports have all come by this time. */
  readonly #settledAtMs: number;
  readonly #first: CallCounts = { calls: 0, errors: 0 };
  readonly #later: CallCounts = { calls: 0, errors: 0 };

  constructor(nowMs: number, reportIntervalMs: number) {
    this.since = new Date(nowMs).toISOString();
    this.#settledAtMs = nowMs + reportIntervalMs;
  }

  add({ calls, errors }: Readonly<CallCounts>, nowMs: number): void {
    const counts = nowMs < this.#settledAtMs ? this.#first : this.#later;
    counts.calls += calls;
    counts.errors += errors;
  }

  /** Returns the share of the calls that have failed. `goodCalls` are those of newer slots, which had no error. */
  measureShare(goodCalls: number): number {
    const { calls, errors } = this.#later;
    if (errors > 0) return Math.min(1, errors / (calls + goodCalls));
    return Math.min(1, this.#first.errors / (this.#first.calls + calls + goodCalls));
  }
}

/** The counters of one label in one slot. The first error or ejection sets `incident`. */
export class Cell extends TrafficCounters {
  incident: Incident | undefined;
  /** The number of callers' reports. */
  reports = 0;
  /** How many of the reports avoid the instance, and the latest reason. */
  avoidances = 0;
  avoided = '';
  /** The URL at which the instance has answered although it had expired. */
  unlistedUrl: string | undefined;
}

/** `cells` has a place for each slot, newest first. */
export function findSymptoms(cells: readonly (Cell | undefined)[]): Symptoms {
  const sum = (field: 'calls' | 'errors' | 'reports' | 'avoidances', slots?: number) =>
    cells.slice(0, slots).reduce((total, cell) => total + (cell?.[field] ?? 0), 0);
  const isAvoided = sum('avoidances', 2) >= AVOIDED_SHARE * sum('reports', 2);
  const avoided = isAvoided && (cells[0]?.avoided || cells[1]?.avoided);
  const incidentAge = cells.slice(0, FAILING.slots).findIndex((cell) => cell?.incident);
  const incident = cells[incidentAge]?.incident;
  const isFailing = incident && sum('errors') >= FAILING.errors && hasExcessErrors(cells);
  const failingShare = isFailing && incident.measureShare(sum('calls', incidentAge));
  const unlistedUrl = cells.slice(0, UNLISTED_SLOTS).find((cell) => cell?.calls && cell.reports)?.unlistedUrl;
  return {
    ...(unlistedUrl && { unlistedUrl }),
    ...(failingShare && { failingShare, failingSince: incident.since }),
    ...(avoided && { avoided }),
  };
}

/**
 * Whether some stretch up to now has clearly more errors than are tolerated, as a CUSUM test asks. Callers soon avoid a version that
 * fails, so in a fixed window its earlier calls would hide the errors.
 */
function hasExcessErrors(cells: readonly (Cell | undefined)[]): boolean {
  let excess = 0;
  for (const [age, cell] of cells.entries()) {
    excess += (cell?.errors ?? 0) - FAILING.share * (cell?.calls ?? 0);
    if (excess > FAILING.excess) return true;
    // Older slots are left out once the later ones show a recovery.
    if (age > 0 && excess < -FAILING.excess) return false;
  }
  return false;
}

/** Keeps what explains most: versions and operations, or else the whole service and its instances. The worst comes first. */
export function selectProblems(all: readonly TrafficProblem[]): TrafficProblem[] {
  const parts = all.filter(({ by }) => by === 'version' || by === 'operation');
  const worst = Math.max(...parts.map(({ failingShare = 0 }) => failingShare));
  // A failing version raises the errors of every operation a little, and the other way round.
  const causes = parts.filter(({ failingShare = 0 }) => failingShare >= worst / 2);
  const rank = ({ by, failingShare = 0 }: TrafficProblem) => (by === 'service' ? 2 : failingShare);
  const rising = (parts.length > 0 ? causes : all).toSorted((a, b) => rank(a) - rank(b));
  const distinct = new Map(rising.map((problem) => [`${problem.by} ${problem.label}`, problem]));
  return [...distinct.values()].sort((a, b) => rank(b) - rank(a)).slice(0, PROBLEMS_MAX);
}
