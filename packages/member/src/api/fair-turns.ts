/**
 * Limits how many jobs run concurrently. Sources are served round-robin, and so are the names within a source, so a
 * client with many jobs delays only itself.
 */
export class FairTurns {
  readonly #atOnce: number;
  /** The waiting jobs by source and then by name. The first entry of each map is served next. */
  readonly #waiting = new Map<string, Map<string, (() => void)[]>>();
  #running = 0;

  constructor(atOnce: number) {
    this.#atOnce = atOnce;
  }

  async run<T>(source: string, name: string, work: () => Promise<T>): Promise<T> {
    if (this.#running < this.#atOnce) this.#running++;
    else await new Promise<void>((begin) => this.#line(source, name).push(begin));
    try {
      return await work();
    } finally {
      const next = this.#next();
      if (next) next();
      else this.#running--;
    }
  }

  #line(source: string, name: string): (() => void)[] {
    let names = this.#waiting.get(source);
    if (names === undefined) this.#waiting.set(source, (names = new Map()));
    let line = names.get(name);
    if (line === undefined) names.set(name, (line = []));
    return line;
  }

  #next(): (() => void) | undefined {
    for (const [source, names] of this.#waiting) {
      for (const [name, line] of names) {
        const next = line.shift();
        names.delete(name);
        if (line.length > 0) names.set(name, line);
        this.#waiting.delete(source);
        if (names.size > 0) this.#waiting.set(source, names);
        return next;
      }
    }
    return undefined;
  }
}
