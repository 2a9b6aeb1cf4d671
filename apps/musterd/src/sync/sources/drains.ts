/** Lets the drains in another cluster wait for the callers in this one. */
import { sleep } from '@muster/base';
import { type ObserverList, SYNC_SERVICES_MAX, type SyncFrame } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { send } from '@muster/sdk/admin';
import { nodeClock } from '@muster/sdk/subscription';

/** Most callers acknowledge within milliseconds, so the pause between two questions grows with the age of the change. */
const PAUSE_MS = { least: 20, most: 1000 };
/** Callers that acknowledge nothing count as unknown for this long after a change. */
const UNKNOWN_MS = 60_000;

/** `seen`, `latest` and `upTo` are revisions of the origin. */
type Pending = {
  seen: number;
  latest: number;
  /** Callers that have seen the local `revision` have seen the changes `upTo` this one. */
  question?:
    | { readonly upTo: number; readonly sinceMs: number; askAtMs: number; revision?: number }
    | undefined;
};

type DrainsOptions = {
  readonly muster: Client;
  readonly signal: AbortSignal;
  readonly flush: () => Promise<void>;
  /** Called when `services` has changed. */
  readonly onChange: () => void;
};

export class ImportedDrains {
  readonly #options: DrainsOptions;
  readonly #pending = new Map<string, Pending>();
  /** The services that have unknown callers, each with the timer that ends that. */
  readonly #unknown = new Map<string, NodeJS.Timeout>();
  #isAsking = false;

  constructor(options: DrainsOptions) {
    this.#options = options;
  }

  /** The services whose callers may not have seen all that the importer has received. */
  get services(): SyncFrame['services'] {
    const all = [
      ...Array.from(this.#pending, ([name, { seen }]) => ({ name, seen })),
      ...Array.from(this.#unknown.keys(), (name) => ({ name, unknown: true })),
    ];
    return all.length > SYNC_SERVICES_MAX
      ? [{ name: '*', unknown: true }, ...all.slice(0, SYNC_SERVICES_MAX - 1)]
      : all;
  }

  /** Notes that these services have changed after the origin's revision `seen`, up to `latest`. */
  add(services: ReadonlySet<string>, seen: number, latest: number): void {
    if (services.size === 0) return;
    for (const name of services)
      this.#pending.set(name, Object.assign(this.#pending.get(name) ?? { seen }, { latest }));
    this.#options.onChange();
    if (!this.#isAsking) void this.#askAll();
  }

  /** One question at a time leaves the client's connections to the writes. */
  async #askAll(): Promise<void> {
    const { signal, flush } = this.#options;
    this.#isAsking = true;
    while (this.#pending.size > 0 && !signal.aborted) {
      for (const drain of this.#pending.values())
        drain.question ??= { upTo: drain.latest, sinceMs: performance.now(), askAtMs: 0 };
      await flush();
      await sleep(nodeClock, PAUSE_MS.least, signal);
      for (const [name, drain] of [...this.#pending]) await this.#ask(name, drain);
    }
    this.#isAsking = false;
  }

  async #ask(name: string, pending: Pending): Promise<void> {
    const { muster, signal, onChange } = this.#options;
    const { question } = pending;
    const nowMs = performance.now();
    if (!question || nowMs < question.askAtMs) return;
    question.askAtMs = nowMs + Math.min((nowMs - question.sinceMs) / 2, PAUSE_MS.most);
    const request = {
      path: `/v1/services/${name}/observers`,
      query: { local: true, revision: question.revision },
    };
    const report = await send<ObserverList>(muster, request, { signal }).then(
      ({ body }) => body,
      () => undefined,
    );
    if (report) question.revision = report.revision;
    if (report?.waiting || report?.reconnecting) return;
    clearTimeout(this.#unknown.get(name));
    if (report?.allSeen) this.#unknown.delete(name);
    else
      this.#unknown.set(name, setTimeout(() => this.#unknown.delete(name) && onChange(), UNKNOWN_MS).unref());
    pending.seen = question.upTo;
    pending.question = undefined;
    if (pending.seen === pending.latest) this.#pending.delete(name);
    onChange();
  }
}
