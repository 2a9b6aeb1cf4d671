/** What the benchmark and its callers agree on. */

export const TTL_SECONDS = 15;
/** The interval of reports that a member asks for when it has more than 250 callers. */
export const REPORT_MS = 10_000;
const IN_FLIGHT = 50;

export type CallerSettings = {
  readonly sdk: string;
  readonly endpoints: readonly string[];
  readonly callers: number;
  /** The called services are `s0` and so on. */
  readonly services: number;
  /** Whether each caller also registers an instance of its own. */
  readonly registers: boolean;
};

/** Returns how many requests a second are completed. */
export async function measureRate(send: () => Promise<void>, seconds: number): Promise<number> {
  const startMs = performance.now();
  let done = 0;
  const work = async () => {
    for (; performance.now() - startMs < seconds * 1000; done++) await send();
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  return (1000 * done) / (performance.now() - startMs);
}
