/** A trial has tried a value only if its instances got calls while the service did. */
import { classifyStatus } from '@muster/contract';
import type { SourceFindings } from '@muster/registry/evidence';
import { addSides, MOST, MUCH, type Sides, sum } from '@muster/verdicts';

/** The instances have tried a value once they have had one in `part` of the calls that were due to them, or else `enough` calls. */
const TRIED = { part: 5, enough: 30 };
/** A short outage is waited out, on another instance if need be. In one that lasts this long, successes come and go by chance, and are not asked for. */
const OUTAGE_SECONDS = 30;

/** Chance explains `none yet`, and does not explain `kept away`. */
type Reach = 'tried' | 'none yet' | 'kept away';

/** `odds` is the number of the trial's instances, divided by that of the others. */
export function measureReach(source: SourceFindings, odds: number): Reach {
  const shares = [countCalls(source), countSuccesses(source), countMissedBusiness(source)].flatMap(
    (counts) => (counts ? { own: counts.candidate, due: odds * counts.control } : []),
  );
  if (shares.some(({ own, due }) => own < Math.min(TRIED.enough, Math.floor(due / TRIED.part))))
    return 'kept away';
  return shares.some(({ own, due }) => own === 0 && due > 0) ? 'none yet' : 'tried';
}

function countCalls({ totals }: SourceFindings): Sides<number> {
  return { candidate: totals.candidate.calls, control: totals.control.calls };
}

/** The instances must also get some calls right, while the others do. */
function countSuccesses({ totals, evidence: { intervals } }: SourceFindings): Sides<number> | undefined {
  const count = ({ statuses = {} }: SourceFindings['totals']['control']): number =>
    sum(Object.entries(statuses), ([status, calls]) => (classifyStatus(status) === 'success' ? calls : 0));
  const successes = { candidate: count(totals.candidate), control: count(totals.control) };

  const lastedSeconds = (intervals.at(-1)?.second ?? 0) - (intervals[0]?.second ?? 0);
  const hasOutage = lastedSeconds >= OUTAGE_SECONDS && successes.control <= (1 - MUCH) * totals.control.calls;
  return hasOutage ? undefined : successes;
}

/** Counts the operations of which the instances have had no call, if those are most of the others' calls. A standby gets only its load balancer's checks. */
function countMissedBusiness({ evidence: { samples } }: SourceFindings): Sides<number> | undefined {
  const operations = [...Map.groupBy(samples, ({ operation }) => operation).values()].map(addSides);
  const missed = sum(operations, ({ candidate, control }) => (candidate.calls === 0 ? control.calls : 0));
  const all = sum(operations, ({ control }) => control.calls);
  return missed > MOST * all ? { candidate: 0, control: missed } : undefined;
}
