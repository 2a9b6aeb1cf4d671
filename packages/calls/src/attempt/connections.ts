import { trustListed } from '@muster/base';
import { DEFAULT_NAMESPACE, type Instance, toServerName } from '@muster/contract';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import { qualifyName } from '../transport/headers.ts';
import { NO_HTTP2, REFUSED_STREAM } from '../transport/http2-errors.ts';
import { Http2Pool } from '../transport/http2-pool.ts';
import { INSTANCE_IDLE_MS, RESPONSE_HEAD_BYTES_MAX } from '../transport/node-request.ts';
import { buildConnector, type Dispatcher, Pool } from '../undici/dispatchers.ts';
import { chooseTrust, guessTrust, type Trust } from './trust.ts';

export type InstanceConnectionOptions = {
  /** The namespace that requests name, so that a server of another service can refuse them. Default: `default`. */
  readonly namespace?: string | undefined;
  /** Returns options of `tls.connect` for an instance with an `https` URL, before the first connection to it. */
  readonly getTls?: (instance: Instance) => object | undefined;
  /**
   * Returns the registry's authority and the caller's certificate as options of `tls.connect`, for instances without a result of `getTls`.
   * It is called for each request, and must return the same object until the files are renewed.
   */
  readonly getOwnTls?: (() => object) | undefined;
  /** Replaces undici's `Pool`. */
  readonly openPool?: (origin: string) => HttpPool;
};

/** The instances of a service are usually alike, so a new instance is assumed to speak the protocol that was last detected at any instance. */
type ProtocolGuess = { isHttp2: boolean };

type HttpPool = Pick<Dispatcher, 'dispatch'> & { close(): unknown };

type SharedPool = { pool?: HttpPool | undefined; users: number };
/** As under `fetch`, the calls of one process share their connections to an origin, unless those have settings of their own. */
const SHARED_POOLS = new Map<string, SharedPool>();

/** These schemes promise HTTP/2, without TLS unless they end in `s`. */
const HTTP2_URL = /^(?:grpc(s?)|h2c):/i;

/** Whether a server has begun with a SETTINGS frame, as an HTTP/2 server does. `bytes` has a character for each byte. */
const startsWithSettings = (bytes: string): boolean =>
  bytes.startsWith('\x04\0\0\0\0\0', 3) && bytes[0] === '\0';

/** The connections to one instance at one URL. */
export class Connections {
  readonly url: string;
  /** The origin of the instance's URL. It is empty unless the URL's scheme stands for HTTP. */
  readonly origin: string;
  /** The path of the instance's URL, without a trailing slash. */
  readonly prefix: string;
  readonly serviceHeader: string;
  /** The options of `tls.connect` for new connections. */
  tls: object | undefined;
  /** How the instance's certificate is checked. It is absent if there is no choice, such as without TLS. */
  trust: Trust | undefined;
  isClosed = false;
  /** The connections of `node:http`. The first request that needs them creates the agent. */
  agent: { close(): void } | undefined;
  readonly #openPool: InstanceConnectionOptions['openPool'];
  readonly #getOwnTls: InstanceConnectionOptions['getOwnTls'];
  readonly #serverName: string;
  /** The result of `#getOwnTls` from which `tls` was made. */
  #ownTls: object | undefined;
  readonly #guess: ProtocolGuess;
  /** Whether the instance speaks only HTTP/2, if its URL says so or a request has shown it. */
  #isHttp2: boolean | undefined;
  readonly #http1: SharedPool = { users: 0 };
  #http2: HttpPool | undefined;

  constructor(
    instance: Instance,
    { namespace, getTls, getOwnTls, openPool }: InstanceConnectionOptions,
    guess = { isHttp2: false },
  ) {
    this.url = instance.url as string;
    this.#isHttp2 = HTTP2_URL.test(this.url) || undefined;
    this.#guess = guess;

    const { protocol, origin, host, pathname } = new URL(this.url.replace(HTTP2_URL, 'http$1:'));
    this.origin = /^https?:/.test(protocol) ? origin : '';
    this.prefix = this.origin && pathname.replace(/\/+$/, '');
    this.serviceHeader = `${qualifyName(namespace, instance.service)}@${host}`;

    const givenTls = protocol === 'https:' ? getTls?.(instance) : undefined;
    this.tls = givenTls && trustListed(givenTls);
    this.trust = protocol === 'https:' && !this.tls && getOwnTls ? guessTrust(origin) : undefined;
    this.#getOwnTls = getOwnTls;
    this.#serverName = toServerName(namespace ?? DEFAULT_NAMESPACE, instance.service);
    this.refreshTls();

    this.#openPool = openPool;
    if (!this.tls && !this.trust && !openPool) {
      this.#http1 = SHARED_POOLS.get(this.origin) ?? this.#http1;
      SHARED_POOLS.set(this.origin, this.#http1);
    }
    this.#http1.users++;
  }

  get isHttp2(): boolean {
    return this.#isHttp2 ?? this.#guess.isHttp2;
  }

  getPool(isHttp2: boolean): HttpPool {
    if (isHttp2) {
      this.#http2 ??= new Http2Pool(this.origin, this.tls);
      return this.#http2;
    }

    this.#http1.pool ??= this.#openHttp1Pool();
    return this.#http1.pool;
  }

  #openHttp1Pool(): HttpPool {
    const dial = buildConnector({ ...this.tls, allowH2: false, timeout: INSTANCE_CONNECT_TIMEOUT_MS });
    // The certificate must have the name in `tls` or in the instance's URL, whereas undici would expect the request's.
    const connect: typeof dial = (to, done) => dial({ ...to, servername: '' }, done);
    const options = {
      keepAliveTimeout: INSTANCE_IDLE_MS,
      maxHeaderSize: RESPONSE_HEAD_BYTES_MAX,
      allowH2: false,
      connect,
    };
    return this.#openPool?.(this.origin) ?? new Pool(this.origin, options);
  }

  /**
   * Returns whether the server has not processed the request that failed with `error`, and may process it if it is sent again. If the
   * error shows that the server speaks the other version of HTTP, later requests use that version.
   */
  learnFrom(error: unknown, wasHttp2: boolean, needsHttp2: boolean): boolean {
    const { code, name, data } = (error ?? {}) as { code?: unknown; name?: unknown; data?: unknown };
    if (code === REFUSED_STREAM) return true;
    const isWrongProtocol =
      code === 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL' ||
      (wasHttp2 ? code === NO_HTTP2 : name === 'HTTPParserError' && startsWithSettings(String(data)));
    if (!isWrongProtocol || (wasHttp2 && (needsHttp2 || this.#isHttp2))) return false;

    this.#isHttp2 = !wasHttp2;
    this.#guess.isHttp2 = !wasHttp2;
    return true;
  }

  /** Returns whether a connection that could not be made under `tried` may be made under the other check, which later requests then use. */
  learnTrust(tried: Trust, error: unknown): boolean {
    const chosen = chooseTrust(tried, error);
    if (chosen === tried) return false;

    this.trust = chosen;
    this.refreshTls();
    return true;
  }

  /** Gives later requests new connections if `trust` or the caller's files have changed. Requests in flight still complete. */
  refreshTls(): void {
    const ownTls = this.trust === 'service' ? this.#getOwnTls?.() : undefined;
    if (ownTls === this.#ownTls || this.isClosed) return;

    this.#ownTls = ownTls;
    this.tls = ownTls && { ...trustListed(ownTls), servername: this.#serverName };

    this.renewPool();
    void this.#http2?.close();
    this.#http2 = undefined;
    this.agent?.close();
    this.agent = undefined;
  }

  /** Gives the next request a new connection. The whole pool is replaced, because undici cannot close only a pool's idle connections. */
  renewPool(): void {
    void this.#http1.pool?.close();
    this.#http1.pool = undefined;
  }

  /** Closes the connections once they are idle, and no other instance or client shares them. Call it once. */
  close(): void {
    this.isClosed = true;
    void this.#http2?.close();
    this.agent?.close();

    this.#http1.users--;
    if (this.#http1.users > 0) return;
    void this.#http1.pool?.close();
    if (SHARED_POOLS.get(this.origin) === this.#http1) SHARED_POOLS.delete(this.origin);
  }
}
