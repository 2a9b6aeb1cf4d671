/** Tells apart the ways in which a version can answer an operation without an error. */
import { classifyStatus, isError, type ReportRow } from '@muster/contract';
import type { Results } from './analysis.ts';

/** The request's conditions and ranges choose among these statuses, and a new build changes every `ETag`. */
const LIKE_200 = ['200', '206', '304', 'OK'];
/** A catch-all route or a login page sends such bodies in place of data. */
const BODIES = { html: 'HTML', empty: 'an empty body' };

type Answer = {
  /** Completes the sentence "The call got …". */
  readonly name: string;
  /** Counts the calls that got this answer. */
  count(results: Results): number;
  /** Counts the calls that got this answer or another in its place. A call that has failed is not among them. */
  countComparable(results: Results): number;
};

/** Counts a row's successes by status, and by the kind of their body. */
export function addAnswers(results: Results, { statuses = {}, bodies = {} }: ReportRow): void {
  const successes = Object.entries(statuses).filter(([status]) => classifyStatus(status) === 'success');
  const kinds = Object.entries(bodies).filter(([kind]) => Object.hasOwn(BODIES, kind));
  for (const [key, count] of [...successes, ...kinds])
    results.answers[key] = (results.answers[key] ?? 0) + count;
}

/** Lists the answers that occur in some results. */
export function listAnswers(all: readonly Results[]): Answer[] {
  const keys = all.flatMap(({ answers }) => Object.keys(answers));
  const distinct = new Set(keys.map((key) => (LIKE_200.includes(key) ? '200' : key)));
  return [...distinct].map((key) => (isBody(key) ? createBodyAnswer(key) : createStatusAnswer(key)));
}

const isBody = (key: string): key is keyof typeof BODIES => Object.hasOwn(BODIES, key);

const countAnswers = ({ answers }: Results, matches: (key: string) => boolean) =>
  Object.entries(answers).reduce((total, [key, count]) => (matches(key) ? total + count : total), 0);

function createStatusAnswer(status: string): Answer {
  const alike = status === '200' ? LIKE_200 : [status];
  return {
    name: status,
    count: (results) => countAnswers(results, (key) => alike.includes(key)),
    countComparable: (results) => countAnswers(results, (key) => !isBody(key)),
  };
}

function createBodyAnswer(kind: keyof typeof BODIES): Answer {
  return {
    name: BODIES[kind],
    count: ({ answers }) => Math.min(answers[kind] ?? 0, answers[200] ?? 0),
    countComparable: ({ answers }) => answers[200] ?? 0,
  };
}

/** Returns the row of an operation whose change the operator has accepted. Only its errors are left to compare. */
export function acceptChanges(row: ReportRow): ReportRow {
  const statuses: Record<string, number> = {};
  for (const [status, count] of Object.entries(row.statuses ?? {})) {
    const key = isError(classifyStatus(status)) ? status : 'OK';
    statuses[key] = (statuses[key] ?? 0) + count;
  }
  return { ...row, statuses, bodies: {}, latency: [] };
}
