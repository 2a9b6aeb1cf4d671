/** Connects to the cluster behind the gateway, and tracks its version and reachability. */

import { isDeepStrictEqual } from 'node:util';
import { type Clock, type Timer, trustListed } from '@muster/base';
import { isAuthError, KvError } from '@muster/contract';
import { misused } from '@muster/daemon/command-line';
import { failStart } from '@muster/daemon/lifecycle';
import type { Logger } from '@muster/daemon/logger';
import { CLIENT_LIMITS, type ClientTls, connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import { fetchPage } from '@muster/etcd-client/metrics-page';
import type { VersionInfo } from '@muster/gateway';
import { readPem, tlsReason } from '@muster/http-server';
import type { EtcdCallOptions } from '@muster/kv';
import { expectServerName, fitHeap, fitHeapSteeply, heapMib, StartRefused } from '@muster/process';
import type { GatewayFlagValues } from './flags.ts';
import { createLentLoginCheck } from './lent-login.ts';
import { scrapeMember } from './member-metrics.ts';
import { memberLimits } from './upstream-limits.ts';

/** The interval between status requests to the cluster. */
const LOOK_MS = 5_000;
const LOOK_TIMEOUT_MS = 3_000;
const PROBE_TIMEOUT_MS = 1_000;
/** The version that is reported until the cluster has responded. */
const UNKNOWN = '0.0.0';
/**
 * etcd before 3.4.34 and 3.5.16 forgets a deletion at exactly the compacted revision
 * (docs/internals/etcd-behaviour.md#compaction).
 */
const LOSES_DELETIONS = /^3\.(?:[0-3]\.|4\.(?:[12]?\d|3[0-3])\b|5\.(?:\d|1[0-5])\b)/;
const CHECKS_FEWER_PERMISSIONS = /^3\.[0-5]\./;
const TELLS_LEASES = /^3\.[0-6]\./;

/** How many watches, and how many tokens with streams, fit a heap of `mib`. These limits have no flags. */
export const countsFor = (mib: number) => ({
  watches: fitHeapSteeply(CLIENT_LIMITS.watches, mib),
  tokensWithStreams: fitHeap(CLIENT_LIMITS.streamGroups, mib),
});

const COUNTS = countsFor(heapMib());

export class UpstreamEtcd {
  readonly remote: RemoteEtcd;
  /** Calls as `--token-user` or with `--token-cert`. Without those flags it is `remote`. */
  readonly tokenRemote: RemoteEtcd;
  /** The name in `--user`. */
  readonly user: string | undefined;
  /** Whether the cluster has shown to consist of Muster's members, which alone send an epoch. */
  isMuster = false;
  /** Whether the cluster has refused the latest status request, which is made like a call of a client without a token, for want of a login. */
  requiresLogin = false;
  /** Called whenever a connection to a member has opened. */
  onConnection = (): void => {};
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #values: GatewayFlagValues;
  #pems: Pems;
  /** What `tokenRemote` uses in place of `#pems`. */
  #tokenPems: Pems;
  #brokenPems = '';
  #version: VersionInfo = { server: UNKNOWN, cluster: 'not_decided', storage: UNKNOWN };
  #reachable: boolean | undefined;
  #wasReached = false;
  #timer: Timer | undefined;
  #closed = false;

  /** Throws `StartRefused` for invalid or contradictory flags. */
  constructor(values: GatewayFlagValues, clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
    this.#values = values;
    this.#pems = readPems(values);
    if ((values.cert === '') !== (values.key === ''))
      throw misused('--cert and --key must be given together');
    if ((values['token-cert'] === '') !== (values['token-key'] === ''))
      throw misused('--token-cert and --token-key must be given together');
    this.#tokenPems = readTokenPems(values);
    const credentials = readCredentials(values);
    const tokenCredentials = readTokenCredentials(values);
    this.user = credentials?.name;
    const needsCheck = (values.user !== '' || values.cert !== '') && !values['allow-anonymous-admin'];
    const getLentLogin = () => ({ api: this.remote.api, user: this.user, cert: this.#pems.cert });
    const lentLoginCheck = needsCheck ? createLentLoginCheck(getLentLogin, clock) : undefined;
    const connect = (credentials: Login | undefined, pems: Pems, checkOwnLogin?: typeof lentLoginCheck) =>
      connectEtcd({
        endpoints: values.endpoints,
        balance: values.balance,
        dialTimeoutMs: values['dial-timeout'],
        keepaliveTimeMs: values['keepalive-time'],
        keepaliveTimeoutMs: values['keepalive-timeout'],
        autoSyncMs: values['auto-sync-interval'],
        tls: { ...this.#tls, ...pems },
        credentials,
        checkOwnLogin,
        allowCleartextPassword: values['allow-cleartext-password'],
        clock,
        log,
        createLimiter: () => memberLimits(clock),
        // Waiting bridges a member's restart. If none has ever been reached, a client had better try another gateway.
        waitForReady: () => this.#wasReached,
        onConnection: () => this.onConnection(),
        counts: { watches: COUNTS.watches, streamGroups: COUNTS.tokensWithStreams },
        coalesceWatches: true,
        watchesOverlap: () => LOSES_DELETIONS.test(this.#version.server),
      });
    try {
      this.remote = connect(credentials, {}, lentLoginCheck);
      this.tokenRemote =
        tokenCredentials || this.#tokenPems.cert ? connect(tokenCredentials, this.#tokenPems) : this.remote;
    } catch (error) {
      throw new StartRefused((error as Error).message, { exitCode: error instanceof TypeError ? 2 : 1 });
    }
  }

  /** The version in the cluster's latest response. */
  get version(): VersionInfo {
    return this.#version;
  }

  /** Whether a range with `keysOnly` may lack the leases, as it does since etcd 3.7. */
  get omitsLeases(): boolean {
    return !this.isMuster && !TELLS_LEASES.test(this.#version.server);
  }

  /** The endpoints in use, each with a scheme. */
  get memberUrls(): string[] {
    return this.remote.endpoints.map((url) => (/^(https?|unixs?):/i.test(url) ? url : `http://${url}`));
  }

  /** Whether the latest status request reached the cluster. */
  get reachable(): boolean {
    return this.#reachable === true;
  }

  /**
   * Reports whether one member responds. A demand for credentials counts as a response. The result is `undefined` for a
   * URL that must not get the gateway's login.
   */
  async probe(clientUrl: string): Promise<boolean | undefined> {
    if (!this.remote.mayUse(clientUrl)) return undefined;
    try {
      await this.remote.direct(clientUrl).status({ timeoutMs: PROBE_TIMEOUT_MS });
      return true;
    } catch (error) {
      return isAuthError(error);
    }
  }

  /** Reads the status and the metrics of one member, at the first of its URLs that may get a login. */
  async inspect(clientUrls: readonly string[], call: EtcdCallOptions) {
    const url = clientUrls.find((candidate) => this.remote.mayUse(candidate));
    if (url === undefined) throw new Error('the member has no client URL that may be used');
    const [status, metrics] = await Promise.all([
      (call.impersonate ? this.tokenRemote : this.remote).direct(url).status(call),
      scrapeMember(url, this.#createRequestOptions(PROBE_TIMEOUT_MS)).catch(() => undefined),
    ]);
    return { status, metrics };
  }

  close(): void {
    this.#closed = true;
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.remote.close();
    this.tokenRemote.close();
  }

  get #tls(): ClientTls {
    const { 'server-name': name, 'insecure-skip-tls-verify': insecureSkipVerify } = this.#values;
    return { ...this.#pems, serverName: name || undefined, insecureSkipVerify };
  }

  #createRequestOptions(timeoutMs: number) {
    const { serverName, insecureSkipVerify, ...pems } = this.#tls;
    const signal = AbortSignal.timeout(timeoutMs);
    return {
      ...trustListed(pems),
      ...expectServerName(serverName),
      rejectUnauthorized: !insecureSkipVerify,
      signal,
    };
  }

  /** Reads the cluster's status, now and from then on. Resolves after the first attempt, even if that failed. */
  async poll(): Promise<void> {
    this.#renewTls();
    const call = { timeoutMs: LOOK_TIMEOUT_MS, waitForReady: true };
    try {
      const { version, storageVersion, header } = await this.remote.api.status(call);
      this.isMuster = header.epoch !== undefined;
      this.requiresLogin = false;
      this.#setVersion(version, storageVersion);
      this.#reached({ version });
    } catch (error) {
      if (this.#closed) return;
      if (isAuthError(error)) {
        this.requiresLogin = KvError.from(error).code === 'USER_EMPTY';
        // A member answers this without a login.
        const status = await this.remote.api.authStatus(call).catch(() => undefined);
        this.isMuster = status?.header.epoch !== undefined;
        await this.#fetchVersion().catch(() => {});
        this.#reached({});
      } else if (this.#reachable !== false) {
        const cause = this.remote.describeOutage() ?? (error as Error).message;
        this.#log.warn({ error: cause }, 'the cluster is unreachable');
      }
      this.#reachable = isAuthError(error);
    }
    await this.#refuseGrpcProxy();
    if (this.#closed) return;
    if (this.#reachable && this.#tokenPems.cert) void this.#checkTokenCertificate(call);
    this.#timer = this.#clock.schedule(LOOK_MS, () => void this.poll());
  }

  /**
   * `etcd grpc-proxy` answers serializable reads from a cache that checks no login and misses the end of leases, confirms watches
   * without their position, and drops requests for progress. A gateway behind it would answer wrongly, so this ends that gateway.
   */
  async #refuseGrpcProxy(): Promise<void> {
    const url = await this.remote.findGrpcProxy();
    if (url === undefined) return;
    failStart(
      misused(
        `--endpoints: ${url} is etcd's grpc-proxy, which answers from a cache and does not report the progress of watches: ` +
          'name the members behind it, since the gateway shares connections and watches itself',
      ),
    );
  }

  /** Unlike the status, `/version` needs no login. Rejects if no member tells its version. */
  async #fetchVersion(): Promise<void> {
    const ask = async (url: string) => {
      const page = await fetchPage(new URL('/version', url), this.#createRequestOptions(LOOK_TIMEOUT_MS));
      return JSON.parse(page) as { readonly etcdserver: string; readonly storage?: string };
    };
    const { etcdserver, storage } = await Promise.any(this.memberUrls.map(ask));
    this.#setVersion(etcdserver, storage);
  }

  #setVersion(version: string, storageVersion: string | undefined): void {
    if (CHECKS_FEWER_PERMISSIONS.test(version) && !CHECKS_FEWER_PERMISSIONS.test(this.#version.server)) {
      this.#log.warn(
        { version },
        'this etcd does not protect everything with its users and roles, and the gateway adds no checks: ' +
          'upgrade etcd, or let only trusted clients reach the gateway',
      );
    }
    const cluster = version.replace(/^(\d+\.\d+)\..*$/, '$1.0');
    this.#version = { server: version, cluster, storage: storageVersion ?? cluster };
  }

  /** A member closes the connections of a certificate that it refuses, so nothing else would name the cause. */
  async #checkTokenCertificate(call: EtcdCallOptions): Promise<void> {
    const isAdmitted = await this.tokenRemote.api.status(call).then(() => true, isAuthError);
    if (!isAdmitted && !this.#closed)
      this.#log.warn(
        {},
        'the cluster does not answer to --token-cert: renew it if it has expired or is revoked',
      );
  }

  /** The version is absent if the cluster requires a login for it. */
  #reached(about: { readonly version?: string }): void {
    if (!this.#reachable) this.#log.info(about, 'the cluster is reachable');
    this.#reachable = this.#wasReached = true;
  }

  /** Uses renewed certificates for new connections. Unusable files are logged once, and hold back no others. */
  #renewTls(): void {
    const former = this.#pems;
    let broken = '';
    const { cacert, cert, key } = this.#values;
    for (const files of [{ cacert }, { cert, key }, 'token'] as const) {
      try {
        const pems = { ...this.#pems, ...(files !== 'token' && readPems(files)) };
        const tokenPems = files === 'token' ? readTokenPems(this.#values) : this.#tokenPems;
        if (isDeepStrictEqual([pems, tokenPems], [this.#pems, this.#tokenPems])) continue;
        this.remote.renewTls(pems);
        if (this.tokenRemote !== this.remote) this.tokenRemote.renewTls({ ...pems, ...tokenPems });
        this.#pems = pems;
        this.#tokenPems = tokenPems;
      } catch (error) {
        broken = tlsReason(error as Error);
      }
    }
    if (this.#pems !== former) this.#log.info({}, 'renewed certificates are in use');
    if (broken !== '' && broken !== this.#brokenPems)
      this.#log.warn({ error: broken }, 'renewed certificates cannot be used');
    this.#brokenPems = broken;
  }
}

type Pems = Pick<ClientTls, 'ca' | 'cert' | 'key'>;

const readTokenPems = (values: GatewayFlagValues): Pems =>
  readPems({ cert: values['token-cert'], key: values['token-key'] });

function readPems({ cacert = '', cert = '', key = '' }): Pems {
  return {
    ...(cacert === '' ? {} : { ca: readPem(cacert) }),
    ...(cert === '' ? {} : { cert: readPem(cert) }),
    ...(key === '' ? {} : { key: readPem(key) }),
  };
}

type Login = { readonly name: string; readonly password: string };

function readTokenCredentials({ 'token-user': user }: GatewayFlagValues): Login | undefined {
  if (user !== '' && !user.includes(':')) throw misused('--token-user: expected name:password');
  return readCredentials({ user, password: '' });
}

function readCredentials({
  user,
  password,
}: Pick<GatewayFlagValues, 'user' | 'password'>): Login | undefined {
  if (user === '') {
    if (password !== '') throw misused('--password requires --user');
    return undefined;
  }
  const colon = user.indexOf(':');
  if (password === '' && colon >= 0) return { name: user.slice(0, colon), password: user.slice(colon + 1) };
  return { name: user, password };
}
