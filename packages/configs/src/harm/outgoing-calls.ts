/** Evaluates the calls that a trial's instances make. A wrong address or password may show nowhere else, as in a worker that nobody calls. */
import { groupBy, setRecent } from '@muster/base';
import type { ReportRow } from '@muster/contract';
import { computeRate, sum, type Table, weighEvidence } from '@muster/registry/verdicts';

/** An instance is followed in its calls to at most this many services. */
const CALLED_MAX = 64;
/** In an instance's recent calls, each report weighs this much less than the next. */
const DECAY = 0.5;
/**
 * Each instance picks and avoids its own targets, so small differences mean nothing. The trial's instances must fail `excess` more of their
 * calls, and in two `reports`, because the others may not have reported a common outage yet.
 */
const PROOF = { excess: 0.5, evidence: 1e4, reports: 2 };
/** These client errors are the caller's fault if its settings hold its credentials. */
const DENIALS = ['401', '403', 'UNAUTHENTICATED', 'PERMISSION_DENIED'];

type Count = Table['canary'];
/** The calls of one instance, by the service that it has called. */
export type CallsByService = Map<string, Count>;

/** The calls that a service's instances have made to the service `to`. */
export type OutgoingCalls = {
  readonly to: string;
  /** The calls of the trial's instances. */
  trial: Count;
  /** The calls of the same instances before the change. */
  before: Count;
  /** The calls of the other instances. */
  peers: Count;
  /** The most reports of one instance on trial in which many of these calls have failed. */
  badReports: number;
};

const NONE: Count = { bad: 0, all: 0 };

const add = (a: Count = NONE, b: Count = NONE): Count => ({ bad: a.bad + b.bad, all: a.all + b.all });

export function countCalls(rows: readonly ReportRow[]): CallsByService {
  const counts: CallsByService = new Map();
  for (const { service, operation, calls, errors, statuses = {} } of rows) {
    if (operation !== undefined || calls === 0) continue;

    const bad = Math.min(calls, errors + sum(DENIALS, (status) => statuses[status] ?? 0));
    setRecent(counts, service, add(counts.get(service), { bad, all: calls }), CALLED_MAX);
  }
  return counts;
}

/** Adds the calls of a report to an instance's recent calls. */
export function addRecentCalls(recent: CallsByService, reported: CallsByService): void {
  for (const [service, count] of reported) {
    const { bad, all } = recent.get(service) ?? NONE;
    setRecent(recent, service, add(count, { bad: bad * DECAY, all: all * DECAY }), CALLED_MAX);
  }
}

/** Collects the calls that the instances of one service report to this server during a step. */
export class OutgoingLog {
  readonly #calls = new Map<string, OutgoingCalls>();
  /** For each instance on trial that has reported, the number of its bad reports on each service. */
  readonly #badReports = new Map<string, Map<string, number>>();

  addPeer(reported: CallsByService): void {
    for (const [to, count] of reported) {
      const calls = this.#find(to);
      if (calls) calls.peers = add(calls.peers, count);
    }
  }

  /** `recent` has the instance's calls before this report. */
  addTrial(id: string, reported: CallsByService, recent: CallsByService): void {
    for (const [to, count] of this.#badReports.has(id) ? [] : recent) {
      const calls = this.#find(to);
      if (calls) calls.before = add(calls.before, count);
    }

    const badReports = this.#badReports.get(id) ?? new Map<string, number>();
    this.#badReports.set(id, badReports);
    for (const [to, count] of reported) {
      const calls = this.#find(to);
      if (!calls) continue;

      if (computeRate(count) >= PROOF.excess) badReports.set(to, (badReports.get(to) ?? 0) + 1);
      calls.trial = add(calls.trial, count);
      calls.badReports = Math.max(calls.badReports, badReports.get(to) ?? 0);
    }
  }

  list(): OutgoingCalls[] {
    return [...this.#calls.values()];
  }

  #find(to: string): OutgoingCalls | undefined {
    if (!this.#calls.has(to) && this.#calls.size < CALLED_MAX)
      this.#calls.set(to, { to, trial: NONE, before: NONE, peers: NONE, badReports: 0 });
    return this.#calls.get(to);
  }
}

/** Describes calls that fail far more often from the trial's instances than before and elsewhere. `all` has the findings of all servers. */
export function findFailingCalls(all: readonly OutgoingCalls[]) {
  const total = merge(all);
  const faults = [...groupBy(all, ({ to }) => to)].flatMap(([to, parts]) => {
    const calls = merge(parts);
    // A setting may name a service that nobody has called so far.
    const { before, peers } = calls.before.all + calls.peers.all > 0 ? calls : total;
    const standards = [before, peers].filter((standard) => standard.all > 0);
    const isFarWorse = (standard: Count) => computeRate(calls.trial) >= computeRate(standard) + PROOF.excess;
    if (standards.length === 0 || !standards.every(isFarWorse)) return [];

    const { bad, all } = add(before, peers);
    const baseline = { bad: Math.round(bad), all: Math.round(all) };
    const evidence = Math.exp(weighEvidence({ canary: calls.trial, baseline }));
    return {
      isProven: evidence >= PROOF.evidence && calls.badReports >= PROOF.reports,
      text: `${calls.trial.bad} of ${calls.trial.all} calls to ${to} failed, against ${baseline.bad} of ${baseline.all}`,
    };
  });
  return faults.find(({ isProven }) => isProven) ?? faults[0];
}

function merge(parts: readonly OutgoingCalls[]): Omit<OutgoingCalls, 'to'> {
  const addUp = (side: 'trial' | 'before' | 'peers') =>
    parts.reduce((total, part) => add(total, part[side]), NONE);
  const badReports = Math.max(0, ...parts.map((part) => part.badReports));
  return { trial: addUp('trial'), before: addUp('before'), peers: addUp('peers'), badReports };
}
