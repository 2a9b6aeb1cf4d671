/** Keeps all rules and lanes in memory. Callers may read only their services, so the server reads the rules for the callers. */
import { onAbort, toSpan, utf8Text, waitAtMost } from '@muster/base';
import {
  type Instance,
  isPrefixPattern,
  isRefusal,
  listPatterns,
  matchesPattern,
  type Rollout,
  type Routing,
} from '@muster/contract';
import type { KeyValue, WatchHandle } from '@muster/kv';
import {
  type CompiledRoute,
  compileRoutes,
  Origins,
  parseRoutingKey,
  ROUTING_PREFIX,
  type ServiceId,
  shownInstance,
} from '@muster/services';
import type { ServerSession } from '../election/session.ts';
import { listKeys, Reflector, type StorePosition } from '../reflector/reflector.ts';
import { RevocationTable } from './revocation-table.ts';
import { decodeRules, type RulesDocument } from './rules-document.ts';

/** Limits a service's instances in lanes, because every caller gets them all at each change. The oldest instances are kept. */
const LANES_MAX = { instances: 200, chars: 256 * 1024 };
/** A server that has just started waits this long for its rules, and then serves without them. */
const LOAD_MS = 2000;
const ROUTING_SPAN = toSpan(ROUTING_PREFIX);

type RoutedService = ServiceId & {
  rules: RulesDocument | undefined;
  /** The service's instances in lanes, by their keys. */
  readonly lanes: Map<string, Instance>;
  /** The routes and lanes that callers get. The object is replaced only when its content changes. */
  routing: Routing | undefined;
};

const compiled = new WeakMap<Routing['routes'], readonly CompiledRoute[]>();

/** A listener gets the name of the service whose routing has changed. */
type Listener = (service: string) => void;

export class RoutingTable {
  /** The table calls this after each change. */
  onChange = (): void => {};
  /** The changes that are being reported to the listeners lie at or after this revision. */
  changedFrom = 0;
  /** The keys of imports' origins lie beside the keys of rules, so the same watch follows both. */
  readonly origins: Origins;
  readonly revocations = new RevocationTable();
  readonly #session: ServerSession;
  readonly #reflector: Reflector;
  readonly #allowsLanes: boolean;
  readonly #loaded = Promise.withResolvers<void>();
  /** The services that have rules or lanes, by `<ns>/<service>`. */
  readonly #entries = new Map<string, RoutedService>();
  readonly #allowed = new Map<string, boolean>();
  readonly #listeners = new Map<string, Set<Listener>>();
  #revision = Number.POSITIVE_INFINITY;
  #loading: Promise<unknown> | undefined;
  #isLoaded = false;

  /** `allowsLanes` holds for the namespaces that have no setting of their own. */
  constructor(session: ServerSession, allowsLanes: boolean) {
    this.#session = session;
    this.origins = new Origins(session.context.clock);
    this.#allowsLanes = allowsLanes;
    this.#reflector = new Reflector(session, {
      request: ROUTING_SPAN,
      getCallOptions: () => ({ calls: false }),
      list: () => this.#load(),
      apply: ({ events, lastRevision }) => void this.#apply(events, lastRevision),
      onEnd: (error) => {
        if (!error || !isRefusal(error)) return;
        // Drains must not wait for a table that will never advance.
        this.#revision = Number.POSITIVE_INFINITY;
        this.#loaded.resolve();
      },
    });
  }

  /** Follows the store until the signal fires. In an outage the table keeps its last state. */
  follow(signal: AbortSignal): void {
    this.#revision = 0;
    const done = () => (this.#loading = undefined);
    this.#loading = waitAtMost(this.#session.context.clock, LOAD_MS, this.#loaded.promise).then(done);
    onAbort(signal, () => this.#loaded.resolve());
    void this.#reflector.run(
      'cannot read traffic rules and lanes, so callers here get no changes of them',
      signal,
    );
  }

  /** Await this promise before the table's first use. It is `undefined` once the table is loaded, or the wait is over. */
  get loading(): Promise<unknown> | undefined {
    return this.#loading;
  }

  /** Whether the store has been read. Until then, a service may have rules that the table lacks. */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** The listeners have been told of all changes up to this revision. It is infinite if the table does not follow the store. */
  get revision(): number {
    return Math.max(this.#revision, (this.watch?.nextRevision ?? 0) - 1);
  }

  get watch(): WatchHandle | undefined {
    return this.#reflector.watch;
  }

  /** Call this when the store may have been replaced. */
  reload(): void {
    this.#reflector.restart();
  }

  /** Returns `undefined` for a service that has no rules, lanes or revocations. */
  get({ ns, service }: ServiceId): Routing | undefined {
    return this.#entries.get(`${ns}/${service}`)?.routing;
  }

  /** Lists the routing of the services that the pattern `service` matches. */
  list({ ns, service }: ServiceId): Routing[] {
    const entries = isPrefixPattern(service)
      ? [...this.#entries.values()]
      : [this.#entries.get(`${ns}/${service}`)];
    return entries.flatMap(
      (entry) => (entry?.ns === ns && matchesPattern(service, entry.service) && entry.routing) || [],
    );
  }

  /** Returns the same array until the rules are written again, or `undefined` if there are none. */
  getRoutes(name: ServiceId): readonly CompiledRoute[] | undefined {
    const { routes = [], affinity, canary } = this.get(name) ?? {};
    if (routes.length === 0 && !affinity) return undefined;
    if (!compiled.has(routes)) compiled.set(routes, compileRoutes({ routes, canary }));
    return compiled.get(routes);
  }

  /** Unlike `list`, this method includes the instances that get no calls. */
  listLaneInstances(ns: string): Instance[] {
    return [...this.#entries.values()].flatMap((entry) => (entry.ns === ns ? [...entry.lanes.values()] : []));
  }

  getRules({ ns, service }: ServiceId): RulesDocument | undefined {
    return this.#entries.get(`${ns}/${service}`)?.rules;
  }

  listRunningRollouts(): (ServiceId & { readonly rollout: Rollout })[] {
    return [...this.#entries.values()].flatMap(({ ns, service, rules: { rollout } = {} }) =>
      rollout?.state === 'running' ? { ns, service, rollout } : [],
    );
  }

  listPinned(): (ServiceId & { readonly rollout: Rollout })[] {
    return [...this.#entries.values()].flatMap(({ ns, service, rules: { rollout, isPinned } = {} }) =>
      rollout && isPinned ? { ns, service, rollout } : [],
    );
  }

  /** Interprets the value of a namespace's setting for lanes. Without a value, the server's default holds. */
  allowsLanes(value: Uint8Array | undefined): boolean {
    return value === undefined ? this.#allowsLanes : utf8Text(value) === 'true';
  }

  /** Subscribes to the services that the pattern `service` matches. Returns a function that ends the subscription. */
  subscribe({ ns, service }: ServiceId, listener: Listener): () => void {
    const name = `${ns}/${service}`;
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    return () => void (listeners.delete(listener) && listeners.size === 0 && this.#listeners.delete(name));
  }

  async #load(): Promise<StorePosition> {
    // A server that has no rules yet leaves time for a second attempt, which reads its member's own state. Without a quorum
    // that state is better than no rules, but it must not replace rules that may be newer.
    const timeoutMs = this.#isLoaded ? undefined : LOAD_MS / 2;
    const listed = await listKeys(this.#session, { span: ROUTING_SPAN }, timeoutMs).catch((error) => {
      if (this.#isLoaded || isRefusal(error)) throw error;
      return listKeys(this.#session, { span: ROUTING_SPAN, serializable: true });
    });
    for (const entry of this.#entries.values()) {
      entry.rules = undefined;
      entry.lanes.clear();
    }
    this.#allowed.clear();
    this.revocations.clear();
    this.#isLoaded = true;
    const puts = listed.kvs.map((kv) => ({ type: 'put', kv }));
    this.#apply(puts, listed.revision, true);
    this.#loaded.resolve();
    return listed;
  }

  #apply(changes: readonly { type: string; kv: KeyValue }[], revision: number, isLoad = false): void {
    this.origins.apply(changes, isLoad);
    const touched = new Set(isLoad ? this.#entries.values() : []);
    for (const { type, kv } of changes) {
      const key = utf8Text(kv.key);
      const recorded = this.revocations.apply(key, type === 'put', kv);
      if (recorded) touched.add(this.#ensure(recorded));

      const parsed = parseRoutingKey(key);
      if (parsed?.kind === 'lanes') {
        if (type === 'put') this.#allowed.set(parsed.ns, this.allowsLanes(kv.value));
        else this.#allowed.delete(parsed.ns);
        for (const entry of this.#entries.values()) if (entry.ns === parsed.ns) touched.add(entry);
      } else if (parsed) {
        const entry = this.#ensure(parsed);
        touched.add(entry);
        if (parsed.kind === 'rules') entry.rules = type === 'put' ? this.#decode(key, kv, entry) : undefined;
        else if (type === 'put') entry.lanes.set(key, { ...shownInstance(parsed, kv), lane: parsed.lane });
        else entry.lanes.delete(key);
      }
    }
    this.changedFrom = isLoad ? 0 : (changes[0]?.kv.modRevision ?? revision);
    this.#revision = revision;
    for (const entry of touched) this.#publish(entry);
    this.onChange();
  }

  #decode(key: string, kv: KeyValue, { rules }: RoutedService): RulesDocument | undefined {
    const decoded = decodeRules(kv.value);
    if (!decoded)
      this.#session.warn({ key }, 'a key does not hold valid rules and is ignored: replace them with PUT');
    return decoded ?? rules;
  }

  #ensure({ ns, service }: ServiceId): RoutedService {
    const entry = this.#entries.get(`${ns}/${service}`) ?? {
      ns,
      service,
      rules: undefined,
      lanes: new Map(),
      routing: undefined,
    };
    this.#entries.set(`${ns}/${service}`, entry);
    return entry;
  }

  #publish(entry: RoutedService): void {
    const { ns, service, rules } = entry;
    const all = (this.#allowed.get(ns) ?? this.#allowsLanes) ? [...entry.lanes.values()] : [];
    let roomChars = LANES_MAX.chars;
    const lanes = all
      .sort((a, b) => a.createRevision - b.createRevision)
      .slice(0, LANES_MAX.instances)
      .filter((instance) => {
        const { length } = JSON.stringify(instance);
        if (length > roomChars) return false;
        roomChars -= length;
        return true;
      });
    if (lanes.length < all.length)
      this.#session.warn(
        { ns, service, ...LANES_MAX },
        'the lanes of a service exceed their limits, so some get no calls',
      );
    const { routes = [], affinity, canary } = rules ?? {};
    const revoked = this.revocations.findRevoked({ ns, service });
    const isNeeded = affinity || revoked || routes.length + lanes.length > 0;
    const routing = isNeeded
      ? { service, routes, affinity, canary, lanes, ...(revoked && { revoked }) }
      : undefined;
    if (!rules && !revoked && entry.lanes.size === 0) this.#entries.delete(`${ns}/${service}`);
    if (JSON.stringify(routing) === JSON.stringify(entry.routing)) return;
    entry.routing = routing;
    for (const name of listPatterns(service))
      for (const listener of this.#listeners.get(`${ns}/${name}`) ?? []) listener(service);
  }
}
