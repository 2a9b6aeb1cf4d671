/** Decides whether the calls of a row are failing now, and whether callers avoid its instance. */
import type { TrafficProblem } from '@muster/contract';
import { Counters } from './counters.ts';

/** Calls fail once their errors exceed `share` by `excess`. Fewer than `errors` may be chance. `slots` without an error end an incident. */
export const FAILING = { share: 0.05, excess: 2, errors: 5, slots: 7 };
/** Among many callers some always avoid an instance by chance, so this share of the reports must say so. */
const AVOIDED_SHARE = 0.25;
/** An instance counts as called without being listed for so many slots, unless a later report says otherwise. */
const UNLISTED_SLOTS = 3;
const PROBLEMS_MAX = 3;

export type Symptoms = Omit<TrafficProblem, 'by' | 'label'>;

/** The counters of one label in one slot. The first error or ejection sets `failingSince`. */
export class Cell extends Counters {
  failingSince: string | undefined;
  reports = 0;
  /** How many of the reports avoid the instance, and the latest reason. */
  avoidances = 0;
  avoided = '';
  /** The URL at which the instance has answered although it had expired. */
  unlistedUrl: string | undefined;
}

/** `cells` has a place for each slot, newest first. */
export function findSymptoms(cells: readonly (Cell | undefined)[]): Symptoms {
  const sum = (field: 'errors' | 'reports' | 'avoidances', slots?: number) =>
    cells.slice(0, slots).reduce((total, cell) => total + (cell?.[field] ?? 0), 0);
  const isAvoided = sum('avoidances', 2) >= AVOIDED_SHARE * sum('reports', 2);
  const avoided = isAvoided && (cells[0]?.avoided || cells[1]?.avoided);
  const failingSince = cells.slice(0, FAILING.slots).find((cell) => cell?.failingSince)?.failingSince;
  const failingShare = failingSince && sum('errors') >= FAILING.errors && findErrorShare(cells);
  const unlistedUrl = cells.slice(0, UNLISTED_SLOTS).find((cell) => cell?.calls)?.unlistedUrl;
  return {
    ...(unlistedUrl && { unlistedUrl }),
    ...(failingShare && { failingShare, failingSince }),
    ...(avoided && { avoided }),
  };
}

/**
 * Returns the share of errors since calls began to fail, or 0. Callers soon avoid a version that fails, so its earlier calls would
 * hide the errors. This takes the stretch up to now with the most errors beyond those that are tolerated, as a CUSUM test does.
 */
function findErrorShare(cells: readonly (Cell | undefined)[]): number {
  let calls = 0;
  let errors = 0;
  let share = 0;
  let most = FAILING.excess;
  for (const [age, cell] of cells.entries()) {
    calls += cell?.calls ?? 0;
    errors += cell?.errors ?? 0;
    const excess = errors - FAILING.share * calls;
    if (excess > most) {
      share = Math.min(1, errors / calls);
      most = excess;
    }
    // Older slots are left out once the later ones show either a failure or a recovery.
    if ((share > 0 && errors >= 2 * FAILING.errors) || (age > 0 && excess < -FAILING.excess)) break;
  }
  return share;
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
