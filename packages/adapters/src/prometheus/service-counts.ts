/** Gathers the instance counts of `/metrics`, which differ from the other metrics in that not everybody may read them. */
import { waitAtMost } from '@muster/base';
import { DEFAULT_NAMESPACE, isRefusal } from '@muster/contract';
import type { Registry, ServiceQuery } from '@muster/registry';
import { formatCounts, type NamespaceState } from './counts.ts';
import { formatFamilies } from './families.ts';
import { collectOrigins } from './origins.ts';
import { collectTraffic } from './traffic.ts';

const NAMESPACES_MAX = 64;
/** The longest time that a scrape waits for the store. It does not wait at all while the store is known to be away. */
const PATIENCE_MS = 200;
/** The namespaces, and a state that is not current, are asked for at most this often. */
const PAUSE_MS = 1000;
const TIMEOUT_MS = 2000;

type Scrape = Pick<ServiceQuery, 'credentials' | 'source'> & {
  /** Valid names, which restrict the counts. */
  readonly namespaces: readonly string[] | undefined;
};

export class ServiceCounts {
  readonly #registry: Registry;
  /** The names are read with the server's own permissions. A client sees only those whose services it may read. */
  readonly #call = { internal: true, timeoutMs: TIMEOUT_MS, caller: { connection: {}, aborted: false } };
  /** One that has become empty stays while there is room, so that its services are known to be gone. */
  #names: readonly string[] = [];
  /** Whether `#names` lacks none, unless the store is away. */
  #isAll = false;
  #isAway = false;
  #listing: Promise<void> | undefined;
  #listedAtMs = Number.NEGATIVE_INFINITY;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  /** Returns what these credentials may read, as parts of Prometheus text. It never rejects. */
  async text({ namespaces, ...reader }: Scrape): Promise<Uint8Array[]> {
    if (namespaces?.length === 0) return formatCounts([], false);
    const toQuery = (ns: string) => ({ ...reader, ns, service: '*' });
    const wanted = () =>
      namespaces?.filter((ns) => !this.#isAll || this.#names.includes(ns)).slice(0, NAMESPACES_MAX) ??
      this.#names;
    let isConfirmed = false;
    const ask = (names: readonly string[]) =>
      Promise.allSettled(names.map((ns) => this.#registry.cache.readConsistent(toQuery(ns))));
    const confirm = async () => {
      const listed = wanted();
      const asked = ask(listed);
      await this.#list();
      await Promise.all([asked, ask(wanted().filter((ns) => !listed.includes(ns)))]);
      isConfirmed = !this.#isAway;
    };
    if (this.#isAway) void this.#list();
    else await waitAtMost(this.#registry.context.clock, PATIENCE_MS, confirm());
    const shown: NamespaceState[] = [];
    for (const ns of wanted()) {
      const read = this.#registry.cache.read(toQuery(ns), PAUSE_MS);
      const isLate = read instanceof Promise;
      if (isLate) read.catch(() => {});
      const known = isLate ? this.#registry.cache.peek(toQuery(ns), Number.POSITIVE_INFINITY) : read;
      if (known) shown.push({ ns, known: this.#isAway || isLate ? { ...known, isCurrent: false } : known });
    }
    // For named namespaces, this would tell any client whether they exist.
    const isAll = isConfirmed && this.#isAll && !namespaces && shown.length === this.#names.length;
    const origins = shown.flatMap(({ ns }) =>
      this.#registry.routing.origins.list(ns).map((origin) => ({ ns, ...origin })),
    );
    const families = [collectOrigins(origins), ...collectTraffic(this.#registry.traffic, shown)];
    return [...formatCounts(shown, isAll), await formatFamilies(families)];
  }

  #list(): Promise<void> | undefined {
    const isRecent = this.#registry.context.clock.nowMs() - this.#listedAtMs < PAUSE_MS;
    if (isRecent && this.#names.length > 0) return undefined;
    return (this.#listing ??= this.#find().finally(() => {
      this.#listing = undefined;
      this.#listedAtMs = this.#registry.context.clock.nowMs();
    }));
  }

  async #find(): Promise<void> {
    const find = (serializable: boolean) =>
      this.#registry.listNamespaces({ limit: NAMESPACES_MAX, serializable }, this.#call);
    let found: Awaited<ReturnType<typeof find>> | undefined;
    try {
      found = await find(false);
      this.#isAway = false;
    } catch (error) {
      // A stand-alone gateway may have no user of its own.
      this.#isAway = !isRefusal(error);
      if (!this.#isAway) found = { names: [DEFAULT_NAMESPACE], more: true };
      else found = await find(true).catch(() => undefined);
    }
    if (found === undefined) return;
    this.#names = [
      ...new Set([...found.names, ...this.#registry.routing.origins.namespaces, ...this.#names]),
    ].slice(0, NAMESPACES_MAX);
    this.#isAll = !found.more;
  }
}
