const NOBODY_TO_ASK = 'the clients of other gateways, and of the cluster itself';

/** Describes the callers that the reports do not cover. A stand-alone gateway has no `others`. */
export function unknownCallers(
  reports: readonly { readonly unknown: readonly string[] }[],
  others: readonly { readonly member: string; readonly report: unknown }[] | undefined,
): string[] {
  const silent = others
    ?.filter(({ report }) => report === undefined)
    .map(({ member }) => `the clients of member ${member}, which did not report`);
  return [...(silent ?? [NOBODY_TO_ASK]), ...merged(reports.flatMap((report) => report.unknown))];
}

/** Says each sentence once. If it begins with a count, the counts are added up. */
function merged(sentences: readonly string[]): string[] {
  const sums = new Map<string, number>();
  for (const sentence of sentences) {
    const count = /^\d*/.exec(sentence)?.[0] ?? '';
    const rest = sentence.slice(count.length);
    sums.set(rest, (sums.get(rest) ?? 0) + Number(count));
  }
  return [...sums].map(([rest, sum]) => `${sum || ''}${rest}`);
}
