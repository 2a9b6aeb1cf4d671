import { LIMITS } from '@muster/admission';
import type { TrialFrame } from '@muster/contract';
import {
  type Heartbeat,
  type InstanceFilter,
  type InstancePatch,
  type InstancePut,
  KvError,
  type ServiceSelection,
} from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, WatchHandle, WatchSink } from '@muster/kv';
import {
  decodeInstance,
  findCatchAll,
  type InstanceId,
  instanceKey,
  servicesPrefix,
  shownInstance,
} from '@muster/services';
import { StoreContext, type StoreOptions } from '@muster/store-access';
import { ServiceCache } from './cache/service-cache.ts';
import { Callers, type ObserversQuery, type ServerOnlyOptions } from './callers/callers.ts';
import type { CallsQuestion } from './callers/calls.ts';
import type { Users } from './callers/logins.ts';
import { Observers } from './callers/observers.ts';
import { SocketClient } from './callers/socket-client.ts';
import { CATALOG_LIMITS, Catalog, type CatalogLimits } from './catalog/catalog.ts';
import { findNamespaces } from './catalog/namespaces.ts';
import { selectInstances } from './catalog/selection.ts';
import { ServerSession } from './election/session.ts';
import { Audit, type AuditOptions } from './events/audit.ts';
import { EVENT_LIMITS, type EventQuery, Events } from './events/events.ts';
import type { EventLimits } from './events/recorder.ts';
import { Inquiry } from './evidence/inquiry.ts';
import { Observations } from './evidence/observations.ts';
import { FEED_LIMITS, type FeedLimits, ServiceFeeds } from './feeds/service-feeds.ts';
import { type Registrants, Revocations } from './revocation/revocations.ts';
import { CanaryRollouts } from './rollouts/rollouts.ts';
import { RoutingTable } from './routing/routing-table.ts';
import { RulesStore } from './routing/rules.ts';
import { type KeyFile, SecretKeys } from './secrets/secret-keys.ts';
import type { Precondition } from './store/conditions.ts';
import { type CatalogQuery, checkAccess } from './store/instances.ts';
import { PeerQueries } from './store/peer-queries.ts';
import { type TrafficQuery, TrafficReader } from './traffic/traffic.ts';
import { TrafficTable } from './traffic/traffic-table.ts';
import { noProberWarning } from './writer/checks.ts';
import type { InstanceWrite, Writer } from './writer/compare-and-set.ts';
import { deregister, deregisterIfListed } from './writer/deregister.ts';
import { noSuchInstance } from './writer/errors.ts';
import { Gatherer } from './writer/gatherer.ts';
import { heartbeat } from './writer/heartbeat.ts';
import { loopbackWarning } from './writer/loopback-warning.ts';
import { OverridePruner } from './writer/override-pruner.ts';
import { clearOverride, patchOverride, undrain } from './writer/overrides.ts';
import { register } from './writer/register.ts';

export type RegistryLimits = CatalogLimits &
  FeedLimits & {
    /** The limit on one service's subscriptions that a report looks at, and on the disconnected callers that are remembered. */
    readonly observers: number;
  };

export const REGISTRY_LIMITS: RegistryLimits = {
  ...CATALOG_LIMITS,
  ...FEED_LIMITS,
  observers: LIMITS.lostObservers.capacity,
};

export type RegistryOptions = StoreOptions &
  ServerOnlyOptions &
  Partial<EventLimits> & {
    readonly limits?: RegistryLimits;
    readonly users?: Users | undefined;
    readonly registrants?: Registrants | undefined;
    /** Names the user who makes a call, for the `changedBy` of an instance. */
    readonly identifyAuthor?: AuditOptions['identify'];
    /** Writes instances, if `api` has the interceptors that inspect direct writes. It enters below them. */
    readonly writeApi?: EtcdApi;
    /** Calls with the server's own permissions, if `api` cannot do that with `internal`. */
    readonly ownApi?: EtcdApi;
    /** Whether the store is in this process, so that a serializable read costs no round trip. */
    readonly isMember?: boolean;
    /** Gateways ask a member for this key, by which they recognise it at their peer ports. */
    readonly publicKey?: string;
    /** The keys of the secrets. Every real server has one. */
    readonly keyFile?: KeyFile;
    /** The most rows of traffic for each ten seconds. With 0, callers send no reports. */
    readonly trafficRows?: number;
    /** Whether lanes are allowed in the namespaces that have no setting of their own. */
    readonly allowsLanes?: boolean;
  };

const ROUTING_REMEDY =
  'start this gateway with --token-user NAME:PASSWORD, for a user who may read and write /muster/~';

export const HISTORY_LIMITS = { ...EVENT_LIMITS, trafficRows: 10_000 };

/** Asks for the instances that pass a filter, or for the first `limit` of them. */
export type InstanceQuery = CatalogQuery & {
  readonly filter?: InstanceFilter;
  readonly limit?: number | undefined;
};

/**
 * The service registry on any `EtcdApi`. A server builds a single `Registry`, which all its protocols share.
 *
 * Each method acts with the credentials, the timeout and the client in `call`, and rejects with a `KvError`. The `header` of a
 * result names the store's revision. Reads include every acknowledged write, unless they are `serializable`. The names of
 * namespaces, services and instances must be valid already, as `NAME_FIELDS` defines it.
 */
export class Registry {
  /** The store, the clock and the log, for work that runs beside the registry, such as health checks. */
  readonly context: StoreContext;
  /** Keeps all instances in memory. The methods that list and pick answer from its snapshots. */
  readonly catalog: Catalog;
  /** Follows services for consumers that need an answer in an outage too, such as resolvers and proxies. */
  readonly cache: ServiceCache;
  /** The callers that this server serves. Each protocol adds its clients, so that drains wait for them. */
  readonly observers: Observers;
  /** The traffic that this server's callers have reported. */
  readonly traffic: TrafficTable;
  /** The recorder of events. A server starts it, and runs compactions through it. */
  readonly events: Omit<Events, 'list'>;
  /** The rules and lanes of all services, as callers get them. It is empty until a server has it `follow` the store. */
  readonly routing: RoutingTable;
  /** Reads and changes rules, and which namespaces allow lanes. */
  readonly rules: RulesStore;
  /** Gathers the calls by which canaries and trials are evaluated. */
  readonly inquiry: Inquiry;
  readonly rollouts: CanaryRollouts;
  /** Ends the calls to what a revoked login has registered, once a server has it `run`. */
  readonly revocations: Revocations;
  /** The questions that servers ask each other. */
  readonly peerQueries: PeerQueries;
  /** Encrypts the secrets of configurations and checks. */
  readonly secretKeys: SecretKeys;
  /** Calls the store with the server's own permissions. */
  readonly session: ServerSession;
  /** Lets a call of `session` read the catalog, the events and the traffic. Through `context`, a gateway's call would lack its own login. */
  readonly ownContext: StoreContext;
  readonly #writer: Writer;
  readonly #events: Events;
  readonly #trafficReader: TrafficReader;
  readonly #callers: Callers;
  readonly #feeds: ServiceFeeds;

  constructor(options: RegistryOptions) {
    const { limits = REGISTRY_LIMITS } = options;
    const context = new StoreContext(options);
    this.context = context;
    this.catalog = new Catalog(context, limits);
    this.ownContext = new StoreContext({ ...context, api: options.ownApi ?? options.api });
    const session = new ServerSession(this.ownContext, undefined, ROUTING_REMEDY);
    this.session = session;
    const table = new RoutingTable(session, options.allowsLanes ?? false);
    this.routing = table;
    this.rules = new RulesStore(context, session, table);
    this.revocations = new Revocations(context, session, table);
    this.cache = new ServiceCache(context, this, options);
    this.observers = new Observers(context.clock, limits.observers, options.users);
    const { trafficRows, ...eventLimits } = { ...HISTORY_LIMITS, ...options };
    this.traffic = new TrafficTable(context.clock, trafficRows);
    this.events = this.#events = new Events(context, options.ownApi ?? options.api, eventLimits);
    this.peerQueries = new PeerQueries(context.scheduler, options.queryPeers);
    const publicKeys = this.peerQueries.addSingle('publicKey', function* () {
      yield;
      return options.publicKey;
    });
    this.secretKeys = new SecretKeys(session, this.peerQueries, publicKeys, options.keyFile);
    this.#writer = buildWriter(context, options, this);
    const announce = (frame: TrialFrame) => this.observers.announceTrial(frame);
    const observations = new Observations(context.clock, this.traffic, announce);
    this.inquiry = new Inquiry(context.clock, observations, this.peerQueries);
    const { catalog, rules, inquiry } = this;
    this.rollouts = new CanaryRollouts({ context, session, catalog, table, rules, inquiry });
    this.#trafficReader = new TrafficReader(context, this.traffic, this.peerQueries);
    this.#callers = new Callers(context, this.observers, this.peerQueries, options);
    this.#feeds = new ServiceFeeds(context, limits);
  }

  /**
   * Creates, renews or takes over a registration. It is idempotent. Rejects with a `FieldError` if `parseRegistration` refuses
   * the fields, and with CONFLICT if a leased instance would replace a permanent instance. For an instance in a lane, `name` has
   * the namespace of `toLaneNamespace`, here and in the other methods.
   *
   * @example
   * const name = { ns: 'default', service: 'orders', id: 'a' };
   * const { lease, ttlSeconds } = await registry.register(name, { url: 'http://10.0.0.7:8080' }, { token });
   */
  async register(name: InstanceId, fields: InstancePut, call: EtcdCallOptions, precondition?: Precondition) {
    const registered = await register(this.#begin(name, call, precondition), fields);
    await this.revocations.restoreInstance(name);
    return registered;
  }

  /** Says why a registration may get no calls: nobody runs its check, or its address is local. It never rejects. */
  async findWarning(put: InstancePut, call: EtcdCallOptions): Promise<string | undefined> {
    const { api } = this.context;
    return (put.check && (await noProberWarning(api, call))) ?? (await loopbackWarning(api, put, call));
  }

  /**
   * Renews the lease and stores a new `health`. A new `load` alone is stored at most once a minute, and only if it differs by
   * more than a tenth. Rejects with INSTANCE_EXPIRED if the instance has to register again, and with CONFLICT if `leaseId`
   * does not match.
   */
  heartbeat(name: InstanceId, beat: Heartbeat, call: EtcdCallOptions) {
    return heartbeat(this.#begin(name, call), beat);
  }

  /**
   * Deletes the registration, and revokes its lease unless other keys are attached. Rejects with NOT_FOUND, or with CONFLICT
   * if `lease` is given and the instance has another lease.
   */
  deregister(
    name: InstanceId,
    lease: bigint | undefined,
    call: EtcdCallOptions,
    precondition?: Precondition,
  ) {
    return deregister(this.#begin(name, call, precondition), lease);
  }

  /** Works like `deregister`, but also for an instance that is not listed. Callers that have kept it since it expired drop it. */
  async forceDeregister(
    name: InstanceId,
    lease: bigint | undefined,
    call: EtcdCallOptions,
    precondition?: Precondition,
  ) {
    await deregisterIfListed(this.#begin(name, call, precondition), lease);
    return this.revocations.revokeInstance(name);
  }

  /**
   * Sets fields of an operator's override, which outlives the registration, or clears the fields that are `null`. Resolves with the
   * changed instance, or rejects with NOT_FOUND.
   *
   * @example
   * const { header } = await registry.patchOverride(name, { status: 'draining' }, call);
   */
  async patchOverride(
    name: InstanceId,
    patch: InstancePatch,
    call: EtcdCallOptions,
    precondition?: Precondition,
  ) {
    const { header, kv } = await patchOverride(this.#begin(name, call, precondition), patch);
    await this.context.yieldToParse(kv, call);
    return { header, instance: shownInstance(name, kv) };
  }

  /** Clears the status of the override, whether or not the instance is registered. */
  undrain(name: InstanceId, call: EtcdCallOptions) {
    return undrain(this.#begin(name, call));
  }

  /** Clears the whole override, whether or not the instance is registered. Rejects with NOT_FOUND if there is none. */
  clearOverride(name: InstanceId, call: EtcdCallOptions) {
    return clearOverride(this.#begin(name, call));
  }

  /** Reads one instance, for which the permission for its own key suffices. Rejects with NOT_FOUND. */
  async getInstance(name: InstanceId, call: EtcdCallOptions, serializable = false) {
    const { context } = this;
    const { header, kvs } = await context.api.range({ key: instanceKey(name), serializable }, call);
    await (context.yieldToDecode(kvs[0], call) ?? context.yieldToParse(kvs[0], call));
    const instance = kvs[0] && decodeInstance(kvs[0], name.ns);
    if (!instance) throw noSuchInstance(name);
    return { header, instance };
  }

  /**
   * Lists instances, ordered by service and id. Equal queries share one listing until the service changes.
   *
   * @example
   * const { listing } = await registry.listInstances({ ns, service: 'orders', filter: { zone: 'eu' } }, call);
   * const urls = listing.entries.map(({ value }) => value.url);
   */
  async listInstances(query: InstanceQuery, call: EtcdCallOptions) {
    const { header, snapshot } = await this.catalog.read(query, call);
    const list = (limit?: number) =>
      this.context.inSlices(call, snapshot.instances(query.filter ?? {}, limit));
    const listing = await list(query.limit);
    // The digest also covers the instances that the limit leaves out.
    const { digest } = listing.more ? await list() : listing;
    return { header, listing, digest };
  }

  /** Counts the instances of each service that has any, in the order of the names. */
  async listServices(query: CatalogQuery, call: EtcdCallOptions) {
    const { header, snapshot } = await this.catalog.read(query, call);
    return { header, listing: snapshot.services, digest: snapshot.services.digest };
  }

  /** Lists the operators' overrides, including the overrides of instances that are not registered. */
  async listOverrides(query: CatalogQuery, call: EtcdCallOptions) {
    const { header, snapshot } = await this.catalog.read(query, call);
    return { header, listing: await this.context.inSlices(call, snapshot.overrides()) };
  }

  /** Finds up to `limit` namespaces that have keys of services. `more` is true if there may be further namespaces. */
  listNamespaces(query: { readonly limit: number; readonly serializable: boolean }, call: EtcdCallOptions) {
    return findNamespaces(this.context.api, query, call);
  }

  /** Lists some of a namespace's instances at each of the addresses, which `socketAddress` must have returned. */
  async findInstances(
    query: Omit<CatalogQuery, 'service'>,
    addresses: readonly string[],
    call: EtcdCallOptions,
  ) {
    const { header, snapshot } = await this.catalog.read({ ...query, service: '*' }, call);
    return { header, listing: snapshot.at(new Set(addresses)) };
  }

  /** Lists the first of a namespace's instances that have all words of the search. Those in lanes come last. */
  async searchInstances(query: Omit<CatalogQuery, 'service'>, search: string, call: EtcdCallOptions) {
    const { header, snapshot } = await this.catalog.read({ ...query, service: '*' }, call);
    await this.routing.loading;
    const steps = snapshot.search(search, this.routing.listLaneInstances(query.ns));
    return { header, listing: await this.context.inSlices(call, steps) };
  }

  /**
   * Picks a serving instance at random by weight and by the catch-all route, for clients such as shell scripts that keep no
   * state to balance with. `picked.value` is the instance. Rejects with NO_INSTANCE.
   */
  async pick(query: InstanceQuery, call: EtcdCallOptions) {
    const { context } = this;
    const { header, snapshot } = await this.catalog.read(query, call);
    await this.routing.loading;
    const route = findCatchAll(this.routing.getRoutes(query));
    const steps = snapshot.pick(query.filter ?? {}, context.prng.float(), context.clock.wallMs(), route);
    const picked = await context.inSlices(call, steps);
    if (picked) return { header, picked };
    const detail = `no instance of ${query.service} is up, not critical, has a URL or an address with a port, and passes the filters`;
    throw new KvError('NO_INSTANCE', { detail });
  }

  /**
   * Tells how to follow instances without missing a change: list `query`, `watch` it from the next revision, and pass each
   * event to `toEvent`. `toEvent` reports an instance that leaves the filter as a delete with `filtered`, and returns `undefined`
   * for an irrelevant event. Selections with the same `shape` report the same for an event.
   *
   * @example
   * const { query, toEvent } = registry.select({ name: 'orders', zone: 'eu' });
   * const { header, listing } = await registry.listInstances(query, call);
   * registry.watch(query, header.revision + 1, sink, call);
   */
  select(selection: ServiceSelection) {
    return selectInstances(selection);
  }

  /**
   * Works like `EtcdApi.watch` on the keys of a service or a prefix, with previous values. `startRevision` 0 means from now on. The
   * subscribers of a service that are the same user share one watch of the store, and subscribers that are behind catch up from memory.
   */
  watch(query: CatalogQuery, startRevision: number, sink: WatchSink, call: EtcdCallOptions): WatchHandle {
    return this.#feeds.watch(query, startRevision, sink, call);
  }

  /** Returns the key prefix that a role or a token must cover to read the services of a pattern. */
  getPrefix(ns: string, pattern: string): string {
    return servicesPrefix(ns, pattern);
  }

  /** Returns an object that enters the subscriptions of one socket among the `observers`. `address` is the client's address. */
  trackSocket(address: string): SocketClient {
    return new SocketClient(this.observers, this.traffic, address);
  }

  /**
   * Tells whether the callers of a service, on all servers, have seen a revision. `result` is an `ObserverList`. Rejects
   * with FUTURE_REVISION, or with RATE_LIMITED if too many wait.
   *
   * @example
   * const { result } = await registry.listObservers({ ns, service: 'orders', wait: { ms: 10_000 } }, call);
   * if (result.allSeen) await stopInstance();
   */
  listObservers(query: ObserversQuery, call: EtcdCallOptions) {
    return this.#callers.listObservers(query, call);
  }

  /** Tells who calls whom, on all servers. `result` is a `CallList`, which names only the services that the client may read. */
  listCalls(query: CallsQuestion, call: EtcdCallOptions) {
    return this.#callers.listCalls(query, call);
  }

  /**
   * Adds up the traffic that the callers of a service have reported to all servers. `result` is a `Traffic`.
   *
   * @example
   * const { result } = await registry.readTraffic({ ns, service: 'orders', by: 'version' }, call);
   * const failing = result.rows.filter(({ failingSince }) => failingSince);
   */
  readTraffic(query: TrafficQuery, call: EtcdCallOptions, context = this.context) {
    return this.#trafficReader.read(query, call, context);
  }

  /** Lists the instances in lanes that the client may read, with their traffic if that is asked for. `result` is a `Lanes`. */
  async listLanes(ns: string, withTraffic: boolean, call: EtcdCallOptions) {
    const { header, result } = await this.rules.listLanes(ns, call);
    if (!withTraffic || result.instances.length === 0) return { header, result };
    const instances = await this.#trafficReader.describeLanes(ns, result.instances, call);
    return { header, result: { ...result, instances } };
  }

  /**
   * Lists the events that the client may read, newest first. `result` is an `EventList`. Rejects with FOREIGN_EPOCH for a
   * cursor of another store, and with NOT_CAPABLE if the server itself may not read the events.
   */
  listEvents(query: EventQuery, call: EtcdCallOptions, context = this.context) {
    return this.#events.list(query, call, context);
  }

  /** Lists the origins of imported instances, for a client that may read all services. `result` is a `SyncStatus`. */
  async getSyncStatus(ns: string, call: EtcdCallOptions) {
    await this.context.refuseScopedToken(call);
    const { header } = await checkAccess(this.context.api, { ns, service: '*' }, call);
    await this.routing.loading;
    if (this.routing.isLoaded) return { header, result: { origins: this.routing.origins.list(ns) } };
    throw new KvError('NOT_CAPABLE', { detail: `the origins cannot be read: ${ROUTING_REMEDY}` });
  }

  /** Answers a question that another server has sent with `queryPeers`, or resolves with `undefined` if it cannot. */
  answerMember(question: Uint8Array): Promise<Uint8Array | undefined> {
    return this.peerQueries.answer(question);
  }

  /** Call this for each new connection to a remote cluster. Nothing else shows that etcd has been replaced meanwhile. */
  reconnected(): void {
    this.catalog.reconnected();
    this.cache.reconnected();
    this.#feeds.reconnected();
    this.events.reconnected();
    this.routing.reload();
  }

  /** Drops the state in memory, and ends all watches and timers. A later read loads the state again. */
  close(): void {
    this.cache.close();
    this.catalog.clear();
    void this.events.close();
  }

  #begin(name: InstanceId, call: EtcdCallOptions, precondition?: Precondition): InstanceWrite {
    return {
      context: this.context,
      writer: this.#writer,
      name,
      key: instanceKey(name),
      call,
      precondition,
      beganAtMs: this.context.clock.nowMs(),
    };
  }
}

function buildWriter(
  context: StoreContext,
  options: RegistryOptions,
  { revocations, secretKeys }: Pick<Registry, 'revocations' | 'secretKeys'>,
): Writer {
  const { log } = context;
  const { registrants, identifyAuthor: identify = async () => undefined } = options;
  return {
    store: { api: options.writeApi ?? options.api, log },
    isMember: options.isMember ?? false,
    audit: new Audit({ log, identify }),
    logins: registrants && { registrants, noteLogin: (...args) => revocations.noteLogin(...args) },
    pruner: new OverridePruner(context),
    heartbeats: new Gatherer(context.clock),
    secretKeys,
  };
}
