/** A long test prints what happens at once, so that a run can be judged before its end. A diagnostic would appear only then. */
const PRINTED_MAX = 200;

export const note = (text: string): void => console.log(`${new Date().toISOString()} ${text}`);

/** Counts what has gone wrong, by its source. The run goes on, so that one fault does not hide the others. */
export class Faults {
  readonly #bySource = new Map<string, { count: number; first: string }>();

  add(source: string, text: string): void {
    const entry = this.#bySource.get(source) ?? { count: 0, first: text };
    this.#bySource.set(source, entry);
    if (++entry.count <= PRINTED_MAX) note(`FAULT ${source}: ${text}`);
  }

  /** Runs a step, and counts its error as a fault. */
  async attempt(source: string, step: () => unknown): Promise<void> {
    try {
      await step();
    } catch (error) {
      this.add(source, `${error} ${(error as Error).cause ?? ''}`);
    }
  }

  list(): string[] {
    return [...this.#bySource].map(([source, { count, first }]) => `${source}: ${count}, first ${first}`);
  }
}
