import { type Clock, Prng, type Timer } from '@muster/base';
import { METHODS, type RangePart } from '@muster/etcd';
import type { ConcurrencyApi, EtcdApi, EtcdCallOptions, RangeRequest } from '@muster/kv';
import { nodeClock } from '@muster/process';
import { EndpointBalancer } from './balancer.ts';
import { CallSender } from './call-sender.ts';
import { CertificateProvider } from './certificate-provider.ts';
import { EndpointChannel } from './channel.ts';
import { EndpointHealthChecker, refusedConnections } from './endpoint-health.ts';
import { isSecure, parseEndpoint } from './grpc/endpoint.ts';
import { isGrpcProxy } from './grpc-proxy.ts';
import { KeepAlives } from './lease-keep-alives.ts';
import type { ClientTls, EtcdConnectOptions } from './options.ts';
import { remoteApi, remoteConcurrency } from './remote-api.ts';
import { streamed } from './server-stream.ts';
import { TokenProvider } from './token-provider.ts';
import { RemoteWatches } from './watch-client.ts';

type Access = {
  readonly balancer: EndpointBalancer;
  readonly sender: CallSender;
  readonly api: EtcdApi;
  close(): void;
};

/**
 * Creates a gRPC client of any etcd v3 cluster. It connects in the background, and the first calls wait for that.
 * Throws a `TypeError` for a malformed endpoint, and OpenSSL's error for invalid certificates.
 */
export function connectEtcd(options: EtcdConnectOptions): RemoteEtcd {
  return new RemoteEtcd(options);
}

/** A client of a remote cluster. */
export class RemoteEtcd {
  readonly api: EtcdApi;
  readonly concurrency: ConcurrencyApi;
  readonly #options: EtcdConnectOptions;
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #certificates: CertificateProvider;
  readonly #channels = new Map<string, EndpointChannel>();
  readonly #checks: EndpointHealthChecker;
  readonly #isRefused: (channel: EndpointChannel) => boolean;
  readonly #main: Access;
  readonly #direct = new Map<string, Access>();
  #syncTimer: Timer | undefined;
  #closed = false;

  constructor(options: EtcdConnectOptions) {
    this.#options = options;
    this.#clock = options.clock ?? nodeClock;
    // Delays and picks need no cryptography, which a command would have to load.
    this.#prng = options.prng ?? new Prng(`${Math.random()} ${process.pid}`);
    this.#certificates = new CertificateProvider(options.tls);
    if (options.endpoints.length === 0) throw new TypeError('endpoints: expected at least one');
    const { log, onForeignEndpoint = (text: string) => log?.warn({}, text) } = options;
    this.#isRefused = refusedConnections(options.refusal, onForeignEndpoint);
    this.#checks = new EndpointHealthChecker(
      this.#clock,
      () => this.#wake(),
      onForeignEndpoint,
      (from, to) => this.#main.balancer.pass(from, to),
    );
    this.#main = this.#createAccess((channel) => this.#checks.allows(channel));
    this.api = this.#main.api;
    this.concurrency = remoteConcurrency(this.#main.sender);
    this.#use(options.endpoints);
    this.#syncLater();
  }

  /** The endpoints in use, as given or as `sync` found them. */
  get endpoints(): readonly string[] {
    return this.#main.balancer.channels.map(({ endpoint }) => endpoint.url);
  }

  /** Whether a connection to any of them is open. */
  get connected(): boolean {
    return this.#main.balancer.channels.some(({ ready }) => ready);
  }

  /** Says why each endpoint cannot be reached, unless one is connected. */
  describeOutage(): string | undefined {
    return this.connected ? undefined : this.#main.balancer.describeEndpoints();
  }

  /** Resolves with a connected endpoint that is `etcd grpc-proxy`, if there is one. */
  async findGrpcProxy(): Promise<string | undefined> {
    const { channels } = this.#main.balancer;
    const verdicts = await Promise.all(channels.map(isGrpcProxy));
    return channels[verdicts.indexOf(true)]?.endpoint.url;
  }

  /** Streams a range's result in parts; only the last has a header. etcd has this call since 3.7. */
  rangeStream(request: RangeRequest, options?: EtcdCallOptions): AsyncIterable<RangePart> {
    return streamed(this.#main.sender, METHODS.rangeStream, request, options);
  }

  /**
   * Returns an API that calls only this member, for status, hashKv, defragment, snapshot and alarms. It lives until
   * `close`.
   */
  direct(endpoint: string): EtcdApi {
    let access = this.#direct.get(endpoint);
    if (!access) {
      access = this.#createAccess(() => true);
      access.balancer.use([this.#getChannel(endpoint)]);
      this.#direct.set(endpoint, access);
    }
    return access.api;
  }

  /**
   * Takes the endpoints from the cluster's member list: the client URLs of started voters that `mayUse` accepts. If no
   * endpoint is connected, it rejects and adds the given ones again, because the members may have moved.
   */
  async sync(): Promise<readonly string[]> {
    const { members } = await this.api
      .memberList({ linearizable: true }, { internal: true })
      .catch((error) => {
        const all = new Set([...this.endpoints, ...this.#options.endpoints]);
        if (all.size > this.endpoints.length && !this.connected && !this.#closed) this.#use([...all]);
        throw error;
      });
    const voters = members.filter((m) => m.name !== '' && !m.isLearner);
    const urls = voters.flatMap(({ name, clientUrls }) => {
      const usable = clientUrls.filter((url) => this.mayUse(url));
      if (usable.length === 0 && clientUrls.length > 0)
        this.#options.log?.warn(
          { member: name },
          'a member is not used: add an https URL to its --advertise-client-urls',
        );
      return usable;
    });
    if (urls.length > 0 && !this.#closed) this.#use([...new Set(urls)]);
    return this.endpoints;
  }

  /**
   * Returns whether a URL that the cluster has named may be used. If all the given endpoints have TLS, it must have it
   * too, or logins and values would travel in clear text.
   */
  mayUse(url: string): boolean {
    return isSecure(url) || !this.#options.endpoints.every(isSecure);
  }

  /**
   * Sets the certificates for new connections; open ones are unaffected. Throws and keeps the old ones if these are
   * invalid.
   */
  renewTls(tls: Pick<ClientTls, 'ca' | 'cert' | 'key'>): void {
    this.#certificates.renew({ ...this.#options.tls, ...tls });
  }

  /** Ends calls and watches with `context canceled`. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#syncTimer) this.#clock.cancel(this.#syncTimer);
    this.#checks.close();
    for (const access of [this.#main, ...this.#direct.values()]) access.close();
    for (const channel of this.#channels.values()) channel.close();
  }

  #createAccess(allows: (channel: EndpointChannel) => boolean): Access {
    const isUsable = (channel: EndpointChannel) => allows(channel) && !this.#isRefused(channel);
    const balancer = new EndpointBalancer(this.#clock, this.#options, isUsable);
    const tokens = new TokenProvider(balancer, this.#options, this.#clock);
    const sender = new CallSender(balancer, tokens, this.#clock, this.#prng);
    const watches = new RemoteWatches(sender, this.#options);
    const keepAlives = new KeepAlives(sender, this.#options.counts);
    return {
      balancer,
      sender,
      api: remoteApi(sender, watches, keepAlives),
      close() {
        watches.close();
        keepAlives.close();
        balancer.close();
      },
    };
  }

  /** Replaces the endpoints; connections to those that stay are kept. */
  #use(urls: readonly string[]): void {
    const channels = urls.map((url) => this.#getChannel(url));
    this.#checks.use(channels);
    this.#main.balancer.use(channels, this.#prng.int(0, channels.length - 1));
    for (const [url, channel] of this.#channels) {
      if (urls.includes(url) || this.#direct.has(url)) continue;
      this.#channels.delete(url);
      channel.close();
    }
  }

  #getChannel(url: string): EndpointChannel {
    const known = this.#channels.get(url);
    if (known) return known;
    const settings = { ...this.#options, clock: this.#clock, certificates: this.#certificates };
    const channel = new EndpointChannel(parseEndpoint(url), settings, this.#checks.notice);
    this.#channels.set(url, channel);
    return channel;
  }

  #wake(): void {
    this.#main.balancer.wake();
    for (const { balancer } of this.#direct.values()) balancer.wake();
  }

  #syncLater(): void {
    const { autoSyncMs = 0, log } = this.#options;
    if (autoSyncMs <= 0 || this.#closed) return;
    this.#syncTimer = this.#clock.schedule(autoSyncMs, () => {
      this.sync()
        .catch((error: Error) => log?.warn({ error: error.message }, 'the member list could not be read'))
        .finally(() => this.#syncLater());
    });
  }
}
