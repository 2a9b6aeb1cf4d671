/** A writer that remembers what was acknowledged, over etcd's JSON. */
import { putKey } from '../../../support/etcd-json.ts';

type Ack = { readonly key: string; readonly value: string; readonly revision: number };

/** Keeps `width` writes under way against endpoints in turn until `stop`; unique keys, so each is written once. */
export class Load {
  readonly acks: Ack[] = [];
  failures = 0;
  readonly #endpoints: () => readonly string[];
  readonly #prefix: string;
  #next = 0;
  #running = true;
  #goals: { readonly goal: number; readonly reached: () => void }[] = [];
  readonly #workers: Promise<void>[];

  constructor(options: { endpoints: () => readonly string[]; prefix: string; width: number }) {
    this.#endpoints = options.endpoints;
    this.#prefix = options.prefix;
    this.#workers = Array.from({ length: options.width }, () => this.#work());
  }

  /** Resolves once `count` more writes are acknowledged. */
  async progress(count: number, timeoutMs = 30_000): Promise<void> {
    const goal = this.acks.length + count;
    const reached = Promise.withResolvers<void>();
    const timer = setTimeout(
      () => reached.reject(new Error(`only ${this.acks.length} of ${goal} writes were acknowledged in time`)),
      timeoutMs,
    );
    this.#goals.push({ goal, reached: () => reached.resolve() });
    await reached.promise.finally(() => clearTimeout(timer));
  }

  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#workers);
  }

  #reach(): void {
    for (const { goal, reached } of this.#goals) if (this.acks.length >= goal) reached();
    this.#goals = this.#goals.filter(({ goal }) => this.acks.length < goal);
  }

  async #work(): Promise<void> {
    while (this.#running) {
      const endpoints = this.#endpoints();
      if (endpoints.length === 0) {
        await new Promise((resolve) => setTimeout(resolve, 20));
        continue;
      }
      const n = this.#next++;
      const key = `${this.#prefix}${n}`;
      try {
        const revision = await putKey(endpoints[n % endpoints.length] as string, key, `value-${n}`);
        this.acks.push({ key, value: `value-${n}`, revision });
        this.#reach();
      } catch {
        this.failures++;
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }
}
