/**
 * Compares two ways to make a request on a machine whose speed varies. The two alternate in short rounds, and each round is compared
 * only with its neighbour, which ran under nearly the same conditions.
 */
export type Send = () => Promise<void>;

type Round = { readonly perSecond: number; readonly medianUs: number };
type Load = { readonly inFlight: number; readonly requests: number; readonly pairs: number };

const ascending = (values: readonly number[]) => [...values].sort((a, b) => a - b);
const median = (values: readonly number[]) => ascending(values)[values.length >> 1] as number;

/** Formats the median with its 95 % confidence interval. The interval comes from ranks, so it assumes no distribution. */
export function estimate(values: readonly number[], digits: number): string {
  const sorted = ascending(values);
  const reach = Math.ceil(0.98 * Math.sqrt(sorted.length));
  const at = (offset: number) => sorted[(sorted.length >> 1) + offset]?.toFixed(digits);
  return `${at(0)} (${at(-reach)} to ${at(reach)})`;
}

async function round(send: Send, { inFlight, requests }: Load): Promise<Round> {
  const tookMs: number[] = [];
  const startMs = performance.now();
  let left = requests;
  const work = async () => {
    while (left-- > 0) {
      const sentMs = performance.now();
      await send();
      tookMs.push(performance.now() - sentMs);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, work));
  return { perSecond: (requests / (performance.now() - startMs)) * 1000, medianUs: median(tookMs) * 1000 };
}

/** Returns table cells: the requests per second of each way, their ratio, and the microseconds that `candidate` adds. */
export async function compare(baseline: Send, candidate: Send, load: Load): Promise<string[]> {
  const pairs: (readonly [Round, Round])[] = [];
  // The rounds with a negative index warm up the compiler and the connections.
  for (let i = -Math.ceil(load.pairs / 5); i < load.pairs; i++) {
    const isSwapped = i % 2 !== 0;
    const first = await round(isSwapped ? candidate : baseline, load);
    const second = await round(isSwapped ? baseline : candidate, load);
    if (i >= 0) pairs.push(isSwapped ? [second, first] : [first, second]);
  }
  const rate = (side: 0 | 1) => median(pairs.map((pair) => pair[side].perSecond)).toFixed(0);
  const ratios = pairs.map(([base, other]) => other.perSecond / base.perSecond);
  const added = pairs.map(([base, other]) => other.medianUs - base.medianUs);
  return [rate(0), rate(1), estimate(ratios, 3), estimate(added, 0)];
}
