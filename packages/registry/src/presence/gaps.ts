/** The clients that the servers' reports do not cover, and the words for them. */
import type { MemberReports } from '../store/peer-queries.ts';

/** Clients of one server that its report cannot account for. */
export type ReportGap =
  /** Subscriptions that acknowledge nothing. */
  | { readonly kind: 'silent'; readonly count: number }
  /** Subscriptions that were not looked at, because their service has more than `limit`. */
  | { readonly kind: 'unchecked'; readonly count: number; readonly limit: number }
  /** Clients that have lost their connection before they have seen the change. */
  | { readonly kind: 'lost'; readonly count: number }
  /** Watches over gRPC, which name no caller. */
  | { readonly kind: 'undeclared'; readonly count: number }
  /** Clients that look the service up, and keep no subscription. */
  | { readonly kind: 'polling' }
  /** Clients that the server does not know, and that may be about to connect. */
  | { readonly kind: 'reconnecting' }
  /** Callers behind an importer, which cannot account for them. */
  | { readonly kind: 'imported'; readonly cluster: string };

/** The part of a server's report that has its gaps. */
export type ReportedGaps = {
  /** It is absent if there are none, and in the reports of the previous release. */
  readonly gaps?: readonly ReportGap[];
  /** The same in words, which is all that the previous release sends and reads. */
  readonly unknown: readonly string[];
};

const NOBODY_TO_ASK = 'the clients of other gateways, and of the cluster itself';

/** Leaves out the gaps that count nobody. */
export function reportGaps(candidates: readonly ReportGap[]): ReportedGaps {
  const gaps = candidates.filter((gap) => !('count' in gap) || gap.count > 0);
  return { ...(gaps.length > 0 && { gaps }), unknown: gaps.map(describeGap) };
}

/** Describes the clients that the reports do not cover. `others` has the answers of the other servers, if those could be listed. */
export function describeUnknown(reports: readonly ReportedGaps[], others: MemberReports<unknown>): string[] {
  const silent = others
    ?.filter(({ report }) => report === undefined)
    .map(({ server }) => `the clients of ${server}, which did not report`);
  const summed = sumGaps(reports.flatMap(({ gaps = [] }) => gaps)).map(describeGap);
  const worded = reports.flatMap(({ gaps, unknown }) => (gaps ? [] : unknown));
  return [...(silent ?? [NOBODY_TO_ASK]), ...new Set([...summed, ...worded])];
}

/** Joins the gaps that differ at most in their counts. */
function sumGaps(gaps: readonly ReportGap[]): ReportGap[] {
  const alike = Map.groupBy(gaps, (gap) => JSON.stringify({ ...gap, count: undefined }));
  const add = (sum: ReportGap, gap: ReportGap): ReportGap =>
    'count' in sum && 'count' in gap ? { ...sum, count: sum.count + gap.count } : sum;
  return [...alike.values()].map((group) => group.reduce(add));
}

function describeGap(gap: ReportGap): string {
  switch (gap.kind) {
    case 'silent':
      return `${gap.count} over event streams or gRPC, which acknowledge nothing`;
    case 'unchecked':
      return `${gap.count} beyond the ${gap.limit} subscriptions that are checked`;
    case 'lost':
      return `${gap.count} that lost the connection before seeing the change`;
    case 'undeclared':
      return `${gap.count} over gRPC, which do not say who calls`;
    case 'polling':
      return "callers that use DNS, Consul's API or long polls, which acknowledge nothing";
    case 'reconnecting':
      return 'callers that may still be reconnecting';
    case 'imported':
      return `callers in the importing cluster ${gap.cluster} that have acknowledged nothing`;
  }
}
