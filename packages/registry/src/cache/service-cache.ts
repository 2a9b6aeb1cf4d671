import { setRecent } from '@muster/base';
import { KvError } from '@muster/contract';
import type { RegistryContext } from '../store/context.ts';
import { checkAccess } from '../store/instances.ts';
import { type Credentials, identifyLogin, StoreLogin } from '../store/login.ts';
import {
  CachedService,
  type CacheReader,
  type KnownService,
  type ServiceListener,
} from './cached-service.ts';
import type { OverlayProvider, Sources } from './overlay.ts';
import { type Readable, ReadableServices, WHOLE_NAMESPACE } from './readable-services.ts';

export type ServiceQuery = CacheReader & {
  /** Neither the namespace nor `service` may contain a slash. */
  readonly ns: string;
  /** `*` stands for all services. */
  readonly service: string;
  /** Without credentials, a member reads anonymously, and a stand-alone gateway as its own user. */
  readonly credentials?: Credentials | undefined;
  /** `false` says that the reader calls no instance, so that a gateway's watch for it does not delay drains. */
  readonly calls?: false | undefined;
};

export type CacheSubscription = {
  /** The state that the listener was last given, or that was known at the start. It is `undefined` until a state is known. */
  readonly state: KnownService | KvError | undefined;
  /** The listener has been told of every change up to this revision. The revision also rises while the service is unchanged. */
  readonly revision: number;
  /** The listener has been told of every change of the rules up to this revision. A separate watch reports the rules. */
  readonly rulesRevision: number;
  close(): void;
};

type CacheOptions = {
  readonly servicesMax?: number | undefined;
  /** Returns the user of a token. Only a member can know that. */
  readonly findUser?: (token: string) => string | undefined;
};

/** The limit on cached services. A service counts once for each set of credentials with which it is read, and has a watch for each. */
const SERVICES_MAX = 20_000;
const LOGINS_MAX = 1024;
/** A service that nobody has read for this long is dropped when another service is added. */
const IDLE_MS = 600_000;

/**
 * Serves consumers that must get an answer in an outage too, such as resolvers and proxies. The cache builds on the catalog. Unlike
 * the catalog, the cache asks the store only after a change, and falls back on the last known state.
 */
export class ServiceCache {
  readonly #context: RegistryContext;
  readonly #sources: Sources;
  readonly #servicesMax: number;
  readonly #findUser: CacheOptions['findUser'];
  readonly #services = new Map<string, CachedService>();
  readonly #logins = new Map<string, StoreLogin>();
  /** The services that a user may read, by namespace and login. Only users who have been refused the whole namespace have an entry. */
  readonly #readable = new Map<string, ReadableServices>();
  #sweptAtMs = 0;
  #overlays: OverlayProvider | undefined;

  constructor(context: RegistryContext, sources: Sources, options: CacheOptions = {}) {
    this.#context = context;
    this.#sources = sources;
    this.#servicesMax = options.servicesMax ?? SERVICES_MAX;
    this.#findUser = options.findUser;
  }

  /**
   * Returns the service at once if it was read lately, and either has not changed or the store cannot be asked. Otherwise it waits for
   * the new state, for less than a second if an older state is known. A state that is younger than `maxAgeMs` is returned in spite of
   * a change, so that the store is asked at most that often.
   *
   * It rejects with a `KvError` if the credentials are refused (see `isRefusal`), or if it cannot tell whether the service has
   * instances. It never throws.
   */
  read(query: ServiceQuery, maxAgeMs?: number): KnownService | Promise<KnownService> {
    return this.#findService(query)?.read(maxAgeMs, query) ?? Promise.reject(full());
  }

  /** Returns the state if `read` would return it at once, and otherwise `undefined`. It never begins to follow a service. */
  peek(query: ServiceQuery, maxAgeMs?: number): KnownService | undefined {
    const service = this.#services.get(toKey(query, identifyLogin(query.credentials)));
    if (service !== undefined) service.usedAtMs = this.#context.clock.nowMs();
    return service?.peek(maxAgeMs, query);
  }

  /**
   * Like `read`, but also includes the writes of which this server has not heard yet, so that the result is not older than what another
   * server has answered. It waits less than a second for the store, and not at all once an outage is known. The result is
   * then the last known state. It rejects as `read` does.
   */
  readLatest(query: ServiceQuery): KnownService | Promise<KnownService> {
    return this.#findService(query)?.readLatest(query) ?? Promise.reject(full());
  }

  /** Like `read`, but asks the store first. The result includes all acknowledged writes if it `isCurrent`. */
  readConsistent(query: ServiceQuery): Promise<KnownService> {
    return this.#findService(query)?.readConsistent(query.source) ?? Promise.reject(full());
  }

  /** Rejects unless the credentials may read the service. It follows nothing, and needs no quorum but to check a password. */
  async checkAccess({ ns, service, credentials, source }: ServiceQuery): Promise<void> {
    const query = { ns, service, serializable: true };
    await this.#findLogin(credentials).call((call) => checkAccess(this.#context.api, query, call), source);
  }

  /**
   * Says which services to read for a list of the namespace: `*`, or else the services that the user's roles cover, as of about a
   * second ago unless `isConsistent`. In an outage it gives the last known names. It rejects as `read` does, and with
   * PERMISSION_DENIED if the roles cover nothing in the namespace, or a token's user is not known.
   */
  listReadable(query: ServiceQuery, isConsistent = false): Readable | Promise<Readable> {
    const { ns, credentials, source } = query;
    if (credentials === undefined) return WHOLE_NAMESPACE;
    const key = `${ns}/${identifyLogin(credentials)}`;
    const all = { ...query, service: '*' };
    const known = this.#readable.get(key);
    if (known && !known.isWhole) return known.read(source, isConsistent);
    this.#readable.delete(key);
    const whole = isConsistent ? this.readConsistent(all) : this.read(all);
    if (!(whole instanceof Promise)) return WHOLE_NAMESPACE;
    const listPart = (error: KvError) => {
      const user = 'user' in credentials ? credentials.user : this.#findUser?.(credentials.token);
      if (error.code !== 'PERMISSION_DENIED' || user === undefined) throw error;
      const options = {
        ns,
        user,
        login: this.#findLogin(credentials),
        readAll: () => this.readConsistent(all),
      };
      const part = this.#readable.get(key) ?? new ReadableServices(this.#context, options);
      setRecent(this.#readable, key, part, LOGINS_MAX);
      return part.read(source, isConsistent);
    };
    return whole.then(() => WHOLE_NAMESPACE, listPart);
  }

  /**
   * Calls `listener` whenever the query has another snapshot or another error, but never from inside this call.
   * Throws TOO_MANY_REQUESTS if too many different services have subscribers.
   */
  subscribe(query: ServiceQuery, listener: ServiceListener): CacheSubscription {
    const service = this.#findService(query);
    if (service === undefined) throw full();
    const own: ServiceListener = (state) => listener(state);
    service.listeners.add(own);
    service.follow();
    return {
      get state() {
        return service.state;
      },
      get revision() {
        return service.revision;
      },
      get rulesRevision() {
        return service.rulesRevision;
      },
      close: () => {
        service.listeners.delete(own);
        service.usedAtMs = this.#context.clock.nowMs();
      },
    };
  }

  /** From now on, snapshots also have the expired instances that still run, and the addresses of host names. */
  useOverlays(overlays: OverlayProvider): void {
    this.#overlays = overlays;
    for (const service of this.#services.values()) service.useOverlays(overlays);
  }

  /** Call this for each new connection to a remote cluster, after `Catalog.reconnected`. */
  reconnected(): void {
    for (const service of this.#services.values()) service.unwatch();
    this.#overlays?.reconnected();
  }

  /** Forgets everything, and ends all watches and timers. */
  close(): void {
    for (const service of this.#services.values()) service.close();
    this.#services.clear();
    this.#readable.clear();
  }

  #findService(query: ServiceQuery): CachedService | undefined {
    const { ns, service: name, credentials } = query;
    const key = toKey(query, identifyLogin(credentials));
    const nowMs = this.#context.clock.nowMs();
    let service = this.#services.get(key);
    if (service === undefined) {
      if (!this.#makeRoom(nowMs)) return undefined;
      const login = this.#findLogin(credentials);
      service = new CachedService(this.#context, this.#sources, login, ns, name, isCalled(query));
      this.#services.set(key, service);
      if (this.#overlays) service.useOverlays(this.#overlays);
    }
    service.usedAtMs = nowMs;
    return service;
  }

  #findLogin(credentials: Credentials | undefined): StoreLogin {
    const id = identifyLogin(credentials);
    const login = this.#logins.get(id) ?? new StoreLogin(this.#context, credentials);
    setRecent(this.#logins, id, login, LOGINS_MAX);
    return login;
  }

  /** Drops unused services. Empty services go first, so that queries for made-up names do not displace services that an outage will need. */
  #makeRoom(nowMs: number): boolean {
    const isFull = this.#services.size >= this.#servicesMax;
    if (!isFull && nowMs - this.#sweptAtMs < IDLE_MS) return true;
    this.#sweptAtMs = nowMs;
    const unused = [...this.#services]
      .filter(([, service]) => service.listeners.size === 0)
      .sort(([, a], [, b]) => Number(b.isEmpty) - Number(a.isEmpty) || a.usedAtMs - b.usedAtMs);
    const least = isFull ? this.#servicesMax / 10 : 0;
    for (const [i, [key, service]] of unused.entries()) {
      if (i >= least && nowMs - service.usedAtMs < IDLE_MS) continue;
      service.close();
      this.#services.delete(key);
    }
    return this.#services.size < this.#servicesMax;
  }
}

/** A caller asks for a service by its name. A whole namespace is read for counts and for lists of names. */
const isCalled = ({ service, calls }: ServiceQuery): boolean => service !== '*' && calls !== false;

const toKey = (query: ServiceQuery, login: string): string =>
  `${query.ns}/${query.service}/${isCalled(query)}/${login}`;

const full = (): KvError =>
  new KvError('TOO_MANY_REQUESTS', { detail: 'this server follows too many services: use another server' });
