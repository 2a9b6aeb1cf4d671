/** Keeps all rules and lanes in memory. Callers may read only their services, so the server reads these for them. */
import { deferred, onAbort, utf8Text, waitAtMost } from '@muster/base';
import { type CompiledRoute, compileRoutes } from '@muster/calls/rules';
import {
  formatEpoch,
  type Instance,
  isRefusal,
  type Rollout,
  type Routing,
  shownInstance,
} from '@muster/contract';
import { SCAN_LIMITS, scan, startingOver, toCancelError } from '@muster/etcd';
import type { KeyValue, WatchHandle, WatchResponse } from '@muster/kv';
import type { Session } from '../election/session.ts';
import { toSpan } from '../store/check-keys.ts';
import { decodeRules, parseRoutingKey, ROUTING_PREFIX, type RulesDocument, type ServiceId } from './keys.ts';
import { Origins } from './origins.ts';

/** Every caller of a service gets all its instances in lanes at each change of one. The oldest count. */
const LANES_MAX = { instances: 200, chars: 256 * 1024 };
/** A server that has just started waits this long for its rules, and then serves without them. */
const LOAD_MS = 2000;

type Entry = ServiceId & {
  rules: RulesDocument | undefined;
  /** By their keys. */
  readonly lanes: Map<string, Instance>;
  /** What callers get. It stays the same object while its content does. */
  routing: Routing | undefined;
};

const compiled = new WeakMap<Routing['routes'], readonly CompiledRoute[]>();

/** Gets the service whose routing has changed. */
type Listener = (service: string) => void;

export class RoutingTable {
  /** Called after each change. */
  onChange = (): void => {};
  /** The changes that listeners are being told lie at or after this revision. */
  changedFrom = 0;
  /** Their keys lie beside those of rules, so the same watch follows them. */
  readonly origins: Origins;
  readonly #session: Session;
  readonly #allowsLanes: boolean;
  /** By `<ns>/<service>`. */
  readonly #entries = new Map<string, Entry>();
  readonly #allowed = new Map<string, boolean>();
  readonly #listeners = new Map<string, Set<Listener>>();
  #revision = Number.POSITIVE_INFINITY;
  #watch: WatchHandle | undefined;
  #loading: Promise<unknown> | undefined;
  #isLoaded = false;
  #reload = (): void => {};

  /** `allowsLanes` holds for the namespaces that have no setting of their own. */
  constructor(session: Session, allowsLanes: boolean) {
    this.#session = session;
    this.origins = new Origins(session.context.clock);
    this.#allowsLanes = allowsLanes;
  }

  /** Follows the store until the signal fires. In an outage the table keeps what it has. */
  follow(signal: AbortSignal): void {
    const loaded = deferred<void>();
    this.#revision = 0;
    const done = () => (this.#loading = undefined);
    this.#loading = waitAtMost(this.#session.context.clock, LOAD_MS, loaded.promise).then(done);
    onAbort(signal, () => loaded.resolve());
    void this.#session.repeat(
      'cannot read traffic rules and lanes, so callers here get no changes of them',
      signal,
      () =>
        this.#run(signal, loaded.resolve).catch((error) => {
          // Drains must not wait for a table that will never advance.
          if (isRefusal(error)) {
            this.#revision = Number.POSITIVE_INFINITY;
            loaded.resolve();
          }
          throw error;
        }),
    );
  }

  /** Await this before the first use. It is `undefined` afterwards. */
  get loading(): Promise<unknown> | undefined {
    return this.#loading;
  }

  /** If not, the absence of rules says nothing. */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** The listeners have been told of all changes up to this revision. It is infinite if the table does not follow the store. */
  get revision(): number {
    return Math.max(this.#revision, (this.#watch?.nextRevision ?? 0) - 1);
  }

  get watch(): WatchHandle | undefined {
    return this.#watch;
  }

  /** Call this when the store may have been replaced. */
  reload(): void {
    this.#reload();
  }

  /** Returns `undefined` for a service that has neither rules nor lanes. */
  get({ ns, service }: ServiceId): Routing | undefined {
    return this.#entries.get(`${ns}/${service}`)?.routing;
  }

  /** `service` may be `*`. */
  list({ ns, service }: ServiceId): Routing[] {
    const entries = service === '*' ? [...this.#entries.values()] : [this.#entries.get(`${ns}/${service}`)];
    return entries.flatMap((entry) => (entry?.ns === ns && entry.routing) || []);
  }

  /** Returns the same array until the rules are written again, or `undefined` if there are none. */
  getRoutes(name: ServiceId): readonly CompiledRoute[] | undefined {
    const routes = this.get(name)?.routes;
    if (!routes?.length) return undefined;
    if (!compiled.has(routes)) compiled.set(routes, compileRoutes(routes));
    return compiled.get(routes);
  }

  /** Unlike `list`, this includes those that get no calls. */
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

  /** Interprets the value of a namespace's setting, if it has one. */
  allowsLanes(value: Uint8Array | undefined): boolean {
    return value === undefined ? this.#allowsLanes : utf8Text(value) === 'true';
  }

  /** `service` may be `*`. Returns what ends the subscription. */
  subscribe({ ns, service }: ServiceId, listener: Listener): () => void {
    const name = `${ns}/${service}`;
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    return () => void (listeners.delete(listener) && listeners.size === 0 && this.#listeners.delete(name));
  }

  async #run(signal: AbortSignal, onLoaded: () => void): Promise<void> {
    const { api } = this.#session.context;
    const span = toSpan(ROUTING_PREFIX);
    // Without a quorum, a member's own state is better than none. But it must not replace a newer one.
    const { kvs, revision, epoch } = await this.#list(false).catch((error) =>
      this.#isLoaded || isRefusal(error) ? Promise.reject(error) : this.#list(true),
    );
    for (const entry of this.#entries.values()) {
      entry.rules = undefined;
      entry.lanes.clear();
    }
    this.#allowed.clear();
    this.#isLoaded = true;
    this.#apply(
      kvs.map((kv) => ({ type: 'put', kv })),
      revision,
      true,
    );
    onLoaded();
    const ended = deferred<void>();
    const take = (response: WatchResponse): boolean => {
      if (response.type === 'canceled') ended.reject(toCancelError(response, epoch));
      else if (formatEpoch(response.header) !== epoch) ended.resolve();
      else if (response.type === 'events') this.#apply(response.batch.events, response.batch.lastRevision);
      return true;
    };
    const options = { ...(await this.#session.watchOptions()), calls: false } as const;
    const watch = (this.#watch = api.watch({ ...span, startRevision: revision + 1 }, take, options));
    const off = onAbort(signal, (this.#reload = () => ended.resolve()));
    try {
      await ended.promise;
    } finally {
      off();
      this.#watch = void watch.cancel();
    }
  }

  #list(serializable: boolean) {
    const { api } = this.#session.context;
    // Only the first attempt has a second one to leave time for.
    const timeoutMs = this.#isLoaded || serializable ? undefined : LOAD_MS / 2;
    return startingOver(SCAN_LIMITS, (sample) =>
      this.#session.call(async (call) => {
        const found = { kvs: [] as KeyValue[], revision: 0, epoch: '' };
        for await (const slice of scan(
          api,
          { span: toSpan(ROUTING_PREFIX), sample, serializable },
          SCAN_LIMITS,
          call,
        )) {
          found.kvs.push(...slice.kvs);
          [found.revision, found.epoch] = [slice.revision, formatEpoch(slice.header)];
        }
        return found;
      }, timeoutMs),
    );
  }

  #apply(changes: readonly { type: string; kv: KeyValue }[], revision: number, isLoad = false): void {
    this.origins.apply(changes, isLoad);
    const touched = new Set(isLoad ? this.#entries.values() : []);
    for (const { type, kv } of changes) {
      const key = utf8Text(kv.key);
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

  #decode(key: string, kv: KeyValue, { rules }: Entry): RulesDocument | undefined {
    const decoded = decodeRules(kv.value);
    if (!decoded)
      this.#session.warn({ key }, 'a key does not hold valid rules and is ignored: replace them with PUT');
    return decoded ?? rules;
  }

  #ensure({ ns, service }: ServiceId): Entry {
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

  #publish(entry: Entry): void {
    const { ns, service, rules } = entry;
    const all = (this.#allowed.get(ns) ?? this.#allowsLanes) ? [...entry.lanes.values()] : [];
    let roomChars = LANES_MAX.chars;
    const lanes = all
      .sort((a, b) => a.createRevision - b.createRevision)
      .slice(0, LANES_MAX.instances)
      .filter((instance) => {
        const { length } = JSON.stringify(instance);
        return length <= roomChars && (roomChars -= length) >= 0;
      });
    if (lanes.length < all.length)
      this.#session.warn(
        { ns, service, ...LANES_MAX },
        'the lanes of a service exceed their limits, so some get no calls',
      );
    const routes = rules?.routes ?? [];
    const routing = routes.length + lanes.length > 0 ? { service, routes, lanes } : undefined;
    if (!rules && entry.lanes.size === 0) this.#entries.delete(`${ns}/${service}`);
    if (JSON.stringify(routing) === JSON.stringify(entry.routing)) return;
    entry.routing = routing;
    for (const name of [service, '*'])
      for (const listener of this.#listeners.get(`${ns}/${name}`) ?? []) listener(service);
  }
}
