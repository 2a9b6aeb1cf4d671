/** Keeps the addresses of the host names that instances have. */
import { Limiter } from '@muster/admission';
import { type Clock, setRecent } from '@muster/base';

/** Resolves with the addresses that may be used, sorted, or with `undefined` if it cannot tell. It must not reject. */
export type Resolve = (host: string) => Promise<readonly string[] | undefined>;

type Name = { addresses: readonly string[]; dueAtMs: number; lookup: Promise<void> | undefined };

/** The system's resolver tells no TTL. A name that is in use is looked up again after this time. */
export const RESOLVE_MS = 5000;
/** With many names the pause grows by this for each, which bounds the queries per second. */
const MS_PER_NAME = 10;
/** A name that is slow to resolve rests for this many times as long, so that it does not hold up the others. */
const SLOW_FACTOR = 20;
const NAMES_MAX = 100_000;

export class HostNames {
  readonly #resolve: Resolve;
  readonly #clock: Clock;
  readonly #names = new Map<string, Name>();
  /** Node runs two lookups at a time. One stays free for the server's peers and health checks. */
  readonly #limiter = new Limiter({ concurrency: 1, capacity: NAMES_MAX });

  constructor(resolve: Resolve, clock: Clock) {
    this.#resolve = resolve;
    this.#clock = clock;
  }

  /** Returns the last known addresses. The array stays the same object while they do. */
  get(host: string): readonly string[] | undefined {
    return this.#names.get(host)?.addresses;
  }

  /** Looks a name up if that is due, and returns the lookup that is under way, if any. Services are served round-robin. */
  refresh(host: string, service: string): Promise<void> | undefined {
    const name = this.#names.get(host) ?? { addresses: [], dueAtMs: 0, lookup: undefined };
    if (name.lookup || this.#clock.nowMs() < name.dueAtMs) return name.lookup;
    setRecent(this.#names, host, name, NAMES_MAX);
    const end = () => (name.lookup = undefined);
    const client = { address: service, connection: this };
    name.lookup = this.#limiter.run(client, () => this.#lookUp(host, name)).then(end, end);
    return name.lookup;
  }

  async #lookUp(host: string, name: Name): Promise<void> {
    const startMs = this.#clock.nowMs();
    const found = await this.#resolve(host);
    if (found && found.join() !== name.addresses.join()) name.addresses = found;
    const pauseMs = Math.max(RESOLVE_MS, MS_PER_NAME * this.#names.size);
    name.dueAtMs = startMs + Math.max(pauseMs, SLOW_FACTOR * (this.#clock.nowMs() - startMs));
  }
}
