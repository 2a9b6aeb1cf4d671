/** Loads a certificate, its key and the trusted authorities, and reloads them when the files change. */

import { constants, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import {
  type ConnectionOptions,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
  type SecureVersion,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { type Log, LogThrottle, orElse } from '@muster/base';
import { StartRefused } from '@muster/process';
import { AddressCheck } from './address-check.ts';
import { tlsReason } from './alerts.ts';
import { type CertificateFile, ExpiryMonitor } from './certificate-expiry.ts';
import { chainRefusal, isSelfIssued, VERIFY_REASONS } from './chain.ts';
import { cipherList, opensslCipher } from './cipher-suites.ts';
import { ClientCertificates } from './client-certificates.ts';
import { type ChainCheck, HandshakeRefused } from './handshake-screen.ts';
import { checkHost } from './host-check.ts';
import {
  buildChain,
  fingerprintKey,
  type Issued,
  RevocationLists,
  revocationLists,
  shownBy,
} from './revocations.ts';

type TlsFiles = {
  /** PEM, the leaf first. */
  readonly cert?: string;
  readonly key?: string;
  /** The certificate for outgoing connections, if it differs from `cert`. */
  readonly clientCert?: string;
  readonly clientKey?: string;
  /** A PEM bundle. Without it, servers are verified by Node's authorities, and no client's certificate is accepted. */
  readonly ca?: string;
  /** PEM or DER. */
  readonly crl?: string;
};

type TlsPolicy = {
  /** Refuses clients without a certificate signed by `ca`. If false, no certificate is requested. */
  readonly requireCertificate: boolean;
  /** Admits a client that shows no certificate all the same. One that is shown must pass. */
  readonly admitsAnonymous?: boolean;
  /** The other side's certificate must have one of these common names, unless the list is empty. */
  readonly allowedNames: readonly string[];
  /** The other side's certificate must cover one of these hosts, unless the list is empty. */
  readonly allowedHosts: readonly string[];
  /** A required certificate must match the address that the client connects from. The peer port uses this. */
  readonly verifyAddress?: boolean;
  /** IANA names. An empty list selects OpenSSL's defaults. */
  readonly cipherSuites: readonly string[];
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion | undefined;
  /** Skips verifying servers, for peers with self-signed certificates. */
  readonly trustAnyServer: boolean;
  /** Treats a verified client's common name as its user. If false, sockets are not marked `authorized`. */
  readonly certificateNames: boolean;
};

export type TlsIdentityOptions = {
  /** Names the port in the log: `client port` or `peer port`. */
  readonly name: string;
  readonly files: TlsFiles;
  readonly policy: TlsPolicy;
  readonly log: Log;
};

type Remote = Partial<Pick<TLSSocket, 'remoteAddress' | 'remotePort'>>;

/** A revocation of the other side's key, or of a certificate in its chain, ends a connection. */
type Revocable = { readonly key: string; readonly chain: readonly Issued[] };

type Contents = { readonly [Role in keyof TlsFiles]?: Buffer };

/** The files of one group are renewed together. A group that is unusable must not hold back another, such as a revocation. */
const GROUPS = [['crl'], ['ca'], ['cert', 'key'], ['clientCert', 'clientKey']] as const;

/** The server and client contexts, built from the same contents. */
type SecureContexts = {
  readonly contents: Contents;
  readonly server: SecureContextOptions;
  readonly client: SecureContext;
  readonly authorities: readonly X509Certificate[];
  readonly revocations: RevocationLists;
  readonly validity: ExpiryMonitor;
};

const PEM_CERTIFICATE = /-----BEGIN [A-Z0-9 ]*CERTIFICATE-----[\s\S]*?-----END [A-Z0-9 ]*CERTIFICATE-----/g;

/** New connections trigger a check for changed files, at most this often. */
const LOOK_MS = 200;
/** With a revocation list, open connections trigger that check too, this often. */
const FOLLOW_MS = 1000;
/** At most this many refused clients are logged per window. */
const REFUSALS_LOGGED = 20;
const REFUSALS_WINDOW_MS = 10_000;

export class TlsIdentity {
  readonly policy: TlsPolicy;
  readonly #clients = new ClientCertificates();
  readonly #revokedKeys = new Set<string>();
  readonly #name: string;
  readonly #files: TlsFiles;
  readonly #log: Log;
  #loaded: SecureContexts;
  #edition = 0;
  #lookedMs = -Infinity;
  /** The fingerprint of the files that were tried last, so that a failure is logged once. */
  #tried: string;
  readonly #refusals = new LogThrottle(REFUSALS_LOGGED, REFUSALS_WINDOW_MS);
  readonly #addresses = new AddressCheck();
  /** The open connections that a revocation could end. The ports' limits on connections bound them. */
  readonly #followed = new Map<TLSSocket, Revocable>();
  #following: NodeJS.Timeout | undefined;

  /** Reads the files. Throws `StartRefused`. */
  constructor(options: TlsIdentityOptions) {
    this.#name = options.name;
    this.#files = options.files;
    this.policy = options.policy;
    this.#log = options.log;
    const unknown = this.policy.cipherSuites.find((name) => opensslCipher(name) === undefined);
    if (unknown !== undefined) throw new StartRefused(`unexpected TLS cipher suite "${unknown}"`);
    this.#tried = fingerprint(options.files);
    this.#loaded = this.#load(this.#read(GROUPS.flat()));
    this.#loaded.validity.look(Date.now());
  }

  /** Options for `tls.createServer`. `admits` verifies clients after the handshake, when it can log who they are. */
  get serverOptions(): TlsOptions {
    const { requireCertificate } = this.policy;
    return { ...this.#loaded.server, requestCert: requireCertificate, rejectUnauthorized: false };
  }

  /** Screens clients' chains by the authorities of this edition. It is `undefined` if no certificate is requested. */
  get chainCheck(): ChainCheck | undefined {
    const { authorities } = this.#loaded;
    return this.policy.requireCertificate
      ? (chain) => chainRefusal(chain, authorities, Date.now())
      : undefined;
  }

  /** Options for `tls.connect`, without the address. */
  get clientOptions(): ConnectionOptions {
    this.refresh();
    return {
      secureContext: this.#loaded.client,
      rejectUnauthorized: !this.policy.trustAnyServer,
      minVersion: this.policy.minVersion,
      checkServerIdentity: (host, certificate) => {
        const reason = findNameRefusal(certificate, this.policy);
        return reason === undefined ? checkHost(host, certificate) : new Error(reason);
      },
    };
  }

  /**
   * Reloads the files if they have changed. Unusable files, such as half-written ones, are logged once and the previous
   * ones stay in use.
   */
  refresh(): void {
    const nowMs = performance.now();
    if (nowMs - this.#lookedMs < LOOK_MS) return;
    this.#lookedMs = nowMs;
    this.#reload();
    this.#loaded.validity.look(Date.now());
  }

  #reload(): void {
    const print = fingerprint(this.#files);
    if (print === this.#tried) return;
    const former = this.#loaded;
    const error = this.#renew(GROUPS.flat(), true);
    // Without a descriptor the files may be valid, so they are tried again at the next check.
    if (lacksDescriptors(error?.cause)) return;
    if (error) {
      if (!GROUPS.map((group) => this.#renew(group)).some((each) => lacksDescriptors(each?.cause)))
        this.#tried = print;
      const fields = { at: this.#name, reason: error.message };
      this.#log.warn(fields, 'renewed TLS files cannot be used, the former ones stay');
    } else this.#tried = print;
    if (this.#loaded === former) return;
    this.#edition++;
    this.#log.info({ at: this.#name, certificate: this.#files.cert }, 'renewed TLS files are in use');
    for (const [socket, revocable] of this.#followed) this.#closeIfRevoked(socket, revocable);
  }

  /** Refuses all certificates with these keys from now on, and closes their connections. `fingerprintKey` names a key. */
  revokeKeys(keys: Iterable<string>): void {
    const { size } = this.#revokedKeys;
    for (const key of keys) this.#revokedKeys.add(key);
    if (this.#revokedKeys.size === size) return;
    for (const [socket, revocable] of this.#followed) this.#closeIfRevoked(socket, revocable);
  }

  /** Returns the dates of this side's certificates, of their authorities and of the revocation lists, and on request those of clients. */
  listDates(withClients: boolean) {
    this.refresh();
    return [...this.#loaded.validity.dates, ...(withClients ? this.#clients.list(this.#revokedKeys) : [])];
  }

  /** Loads these files beside the others' former contents, if they differ or `always`. Returns why they are unusable. */
  #renew(roles: readonly (keyof TlsFiles)[], always = false): Error | undefined {
    try {
      const { contents } = this.#loaded;
      const next = { ...contents, ...this.#read(roles) };
      if (always || !isDeepStrictEqual(next, contents)) this.#loaded = this.#load(next);
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  /**
   * Closes a verified connection, incoming or outgoing, as soon as the other side's certificate is revoked. `edition` is
   * the one with which its handshake began. Only an incoming connection has `shown`.
   */
  follow(socket: TLSSocket, edition: number, shown?: readonly X509Certificate[]): void {
    if (socket.destroyed) return;
    const certificate = socket.getPeerCertificate();
    if (!hasSubject(certificate)) return;
    const key = fingerprintKey(certificate.raw);
    const hasList = this.#files.crl !== undefined;
    const { authorities, revocations, server } = this.#loaded;
    const hasOpenSslChecked = edition === this.#edition && server.crl !== undefined;
    // An authority may have two certificates. If OpenSSL knew that one is revoked, it has relied on the other.
    const counts = (each: Issued) => !hasOpenSslChecked || !revocations.has(each);
    const chain = hasList ? buildChain(shown ?? shownBy(socket), authorities).filter(counts) : [];
    this.#followed.set(socket, { key, chain });
    if (hasList) this.#following ??= setInterval(() => this.refresh(), FOLLOW_MS).unref();
    socket.once('close', () => {
      this.#followed.delete(socket);
      if (this.#followed.size > 0) return;
      clearInterval(this.#following);
      this.#following = undefined;
    });
    this.#closeIfRevoked(socket, { key, chain });
    if (shown && !socket.destroyed)
      this.#clients.add(socket, getCommonName(certificate) ?? '', key, Date.parse(certificate.valid_to));
  }

  #closeIfRevoked(socket: TLSSocket, { key, chain }: Revocable): void {
    const isRevoked = this.#revokedKeys.has(key) || chain.some((each) => this.#loaded.revocations.has(each));
    if (socket.destroyed || !isRevoked) return;
    const reason = VERIFY_REASONS.CERT_REVOKED;
    this.#refuse({ ...describeRemote(socket), ...describeSubject(socket.getPeerCertificate()), reason });
    socket.destroy();
  }

  /**
   * Whether this port admits the holders of certificates that `other` trusts: no names are required here, and one of the
   * authorities of `other` has the key of an authority of this port, or is signed by one.
   */
  admitsClientsFrom(other: TlsIdentity): boolean {
    const { allowedNames, allowedHosts } = this.policy;
    if (allowedNames.length + allowedHosts.length > 0) return false;
    return this.#loaded.authorities.some(({ publicKey }) =>
      other.#loaded.authorities.some((each) => each.publicKey.equals(publicKey) || each.verify(publicKey)),
    );
  }

  /** Increases with every successful reload. */
  get edition(): number {
    return this.#edition;
  }

  /** Verifies a client after the handshake. Logs the certificate and the reason if it is refused. */
  admits(socket: TLSSocket): boolean {
    if (!this.policy.requireCertificate) return true;
    const certificate = socket.getPeerCertificate();
    if (this.policy.admitsAnonymous && !hasSubject(certificate)) {
      socket.authorized = false;
      return true;
    }
    const reason = findRefusal(socket, certificate) ?? findNameRefusal(certificate, this.policy);
    if (reason === undefined) {
      // Handlers use the common name as a user only if this flag is set.
      if (!this.policy.certificateNames) socket.authorized = false;
      return true;
    }
    this.#refuse({ ...describeRemote(socket), ...describeSubject(certificate), reason });
    return false;
  }

  /** Compares the address of a client that `admits` has accepted with its certificate, and logs a refusal. */
  async admitsAddress(socket: TLSSocket): Promise<boolean> {
    const { remoteAddress } = socket;
    // The client has already disconnected.
    if (remoteAddress === undefined) return false;
    const certificate = socket.getPeerCertificate();
    const fields = { ...describeRemote(socket), ...describeSubject(certificate) };
    const reason = await this.#addresses.findRefusal(new X509Certificate(certificate.raw), remoteAddress);
    if (reason !== undefined) this.#refuse({ ...fields, reason });
    return reason === undefined;
  }

  /** Logs a failed handshake. */
  handshakeFailed(error: NodeJS.ErrnoException, socket: Remote): void {
    // TCP health checks connect and disconnect, which is not worth logging.
    if (error.code === 'ECONNRESET') return;
    const certificate = error instanceof HandshakeRefused ? error.certificate : undefined;
    const reason = HANDSHAKE_REASONS[error.code ?? ''] ?? tlsReason(error);
    this.#refuse({
      ...describeRemote(socket),
      ...(certificate && describeUnverifiedSubject(certificate)),
      reason,
    });
  }

  #refuse(fields: Readonly<Record<string, unknown>>): void {
    const admitted = this.#refusals.admit(performance.now());
    if (!admitted) return;
    const { others: suppressed } = admitted;
    if (suppressed) this.#log.warn({ at: this.#name, suppressed }, 'more connections were rejected');
    this.#log.warn({ at: this.#name, ...fields }, 'rejected connection');
  }

  #read(roles: readonly (keyof TlsFiles)[]): Contents {
    const named = roles.filter((role) => this.#files[role] !== undefined);
    return Object.fromEntries(named.map((role) => [role, readPem(this.#files[role] as string)]));
  }

  #load(contents: Contents): SecureContexts {
    const { cert, key, clientCert, clientKey, ca, crl } = contents;
    const { requireCertificate, cipherSuites, minVersion, maxVersion } = this.policy;
    const certificates = (['ca', 'cert', 'clientCert'] as const).flatMap((role): CertificateFile[] => {
      const file = this.#files[role];
      const bytes = contents[role];
      return file && bytes ? [{ file, kind: role === 'ca' ? 'authority' : 'own', bytes }] : [];
    });
    const { ca: caFile = '', crl: crlFile = '' } = this.#files;
    const trusted = ca && checkAuthorities(caFile, ca);
    const lists = crl === undefined ? [] : revocationLists(crlFile, crl);
    const authorities = parseAuthorities(caFile, trusted);
    const lacksRoot = authorities.some(
      (each) => !isSelfIssued(each) && !authorities.some((issuer) => each.checkIssued(issuer)),
    );
    // OpenSSL would demand a list of the missing root too. `follow` checks the lists in any case.
    const isListedInHandshake = crl !== undefined && !lacksRoot;
    const common: SecureContextOptions = {
      minVersion,
      ...(maxVersion === undefined ? {} : { maxVersion }),
      ...(cipherSuites.length === 0 ? {} : { ciphers: cipherList(cipherSuites), honorCipherOrder: true }),
      ...(trusted === undefined ? {} : { ca: trusted }),
      ...(lacksRoot && { allowPartialTrustChain: true }),
      ...(isListedInHandshake && { crl: lists }),
    };
    const own = cert && key ? { cert, key } : {};
    const shown = clientCert && clientKey ? { cert: clientCert, key: clientKey } : own;
    const server: SecureContextOptions = {
      ...common,
      ...own,
      // A client's certificate is verified once, after a full handshake. So no session may be resumed without one, and
      // no handshake may follow it. Go's servers never renegotiate either.
      secureOptions:
        constants.SSL_OP_NO_RENEGOTIATION | (requireCertificate ? constants.SSL_OP_NO_TICKET : 0),
    };
    try {
      createSecureContext(server);
      const client = createSecureContext({ ...common, ...shown });
      const revocations = new RevocationLists(lists);
      const dated = revocations.lists.map((list) => ({ ...list, file: crlFile, kind: 'list' as const }));
      const validity = new ExpiryMonitor(certificates, dated, this.#name, this.#log);
      return { contents, server, client, authorities, revocations, validity };
    } catch (error) {
      const files = Object.values(this.#files).join(', ');
      throw new StartRefused(`${files}: ${tlsReason(error as Error)}`);
    }
  }
}

function parseAuthorities(file: string, bytes: Buffer | undefined): X509Certificate[] {
  try {
    return (bytes?.toString('latin1').match(PEM_CERTIFICATE) ?? []).map(
      (pem) => new X509Certificate(`${pem}\n`),
    );
  } catch (error) {
    throw new StartRefused(`${file}: ${tlsReason(error as Error)}`);
  }
}

/** Node accepts any text as a list of authorities, and then trusts only the certificates that it could read. */
function checkAuthorities(file: string, bytes: Buffer): Buffer {
  const count = (pattern: RegExp): number => bytes.toString('latin1').match(pattern)?.length ?? 0;
  const ends = count(/-----END [A-Z0-9 ]*CERTIFICATE-----/g);
  if (ends > 0 && ends === count(/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----/g)) return bytes;
  throw new StartRefused(
    `${file}: expected complete PEM certificates of the trusted authorities, but it has none or is cut short`,
  );
}

function findRefusal(socket: TLSSocket, certificate: PeerCertificate): string | undefined {
  if (!hasSubject(certificate)) return 'no certificate was shown';
  if (socket.authorized) return undefined;
  const code = String(socket.authorizationError ?? 'not authorized');
  return VERIFY_REASONS[code as keyof typeof VERIFY_REASONS] ?? code;
}

function findNameRefusal(
  certificate: PeerCertificate,
  { allowedNames, allowedHosts }: TlsPolicy,
): string | undefined {
  const name = getCommonName(certificate);
  if (allowedNames.length > 0 && (name === undefined || !allowedNames.includes(name))) {
    return `the common name is none of ${allowedNames.join(', ')}`;
  }
  if (allowedHosts.length === 0) return undefined;
  const covered = allowedHosts.some((host) => checkHost(host, certificate) === undefined);
  return covered ? undefined : `the certificate is valid for none of ${allowedHosts.join(', ')}`;
}

const HANDSHAKE_REASONS: Readonly<Record<string, string>> = {
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'the TLS version that was offered is not served',
  ERR_SSL_VERSION_TOO_LOW: 'the TLS version that was offered is not served',
  ERR_SSL_HTTP_REQUEST: 'plain HTTP on a TLS port',
  ERR_SSL_WRONG_VERSION_NUMBER: 'the client did not start a TLS handshake',
  ERR_SSL_NO_SHARED_CIPHER: 'no cipher suite in common',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'the handshake took too long',
};

function hasSubject(certificate: PeerCertificate): boolean {
  // Node returns an empty object if the client sent no certificate.
  return (certificate as Partial<PeerCertificate>).raw !== undefined;
}

/** With several names the last wins, as in Go. */
export function getCommonName(certificate: Partial<PeerCertificate>): string | undefined {
  const name: string | string[] | undefined = certificate.subject?.CN;
  return Array.isArray(name) ? name.at(-1) : name;
}

function describeSubject(certificate: PeerCertificate): Readonly<Record<string, unknown>> {
  if (!hasSubject(certificate)) return {};
  return {
    subject: getCommonName(certificate) ?? '',
    serial: certificate.serialNumber,
    issuer: getCommonName({ subject: certificate.issuer }) ?? '',
    validTo: certificate.valid_to,
  };
}

/** Reads only the names, because an unknown client's key may be costly even to print. */
function describeUnverifiedSubject(certificate: X509Certificate): Readonly<Record<string, unknown>> {
  const commonName = (name = '') => [...name.matchAll(/^CN=(.{0,256})/gm)].at(-1)?.[1] ?? '';
  return {
    subject: commonName(certificate.subject),
    serial: certificate.serialNumber.slice(0, 64),
    issuer: commonName(certificate.issuer),
    validTo: certificate.validTo,
  };
}

function describeRemote(socket: Remote): Readonly<Record<string, unknown>> {
  return { remote: `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}` };
}

/** Changes whenever a file does. It follows symbolic links, because Kubernetes renews a secret by replacing one. */
function fingerprint(files: TlsFiles): string {
  const describe = (file: string): string => {
    const stat = statSync(file, { bigint: true });
    // Tools that copy a file can preserve its mtime, but not its ctime.
    return `${stat.ino}/${stat.mtimeNs}/${stat.ctimeNs}/${stat.size}`;
  };
  // Reading the file reports the reason for a failure.
  return Object.values(files)
    .map((file) => orElse(() => describe(file), 'none'))
    .join(' ');
}

/** Throws `StartRefused`, in the words of etcd, if the file cannot be read. */
export function readPem(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const reason = code === 'ENOENT' ? 'no such file or directory' : code;
    throw new StartRefused(`open ${file}: ${reason}`, { cause: error });
  }
}

function lacksDescriptors(cause: unknown): boolean {
  const code = (cause as NodeJS.ErrnoException | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE';
}
