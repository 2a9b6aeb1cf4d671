/**
 * A task that can be paused between steps and returns its result at the end. A step takes well under a millisecond, and
 * may yield the number of bytes that it added to the task's memory, which is negative if it released some.
 */
export type Steps<T> = Generator<number | undefined, T>;

/** Runs all steps without pausing. */
export function runSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
