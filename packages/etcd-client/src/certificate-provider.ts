import { readFileSync } from 'node:fs';
import tls, { createSecureContext, rootCertificates } from 'node:tls';
import { type ChannelCredentials, experimental } from '@grpc/grpc-js';
import { checkHost } from '@muster/http-server/host-check';
import type { ClientTls } from './options.ts';

type CaListener = Parameters<experimental.CertificateProvider['addCaCertificateListener']>[0];
type IdentityListener = Parameters<experimental.CertificateProvider['addIdentityCertificateListener']>[0];

/** Provides certificates to grpc-js, so that each new connection uses the latest ones. */
export class CertificateProvider implements experimental.CertificateProvider {
  readonly #caListeners = new Set<CaListener>();
  readonly #identityListeners = new Set<IdentityListener>();
  #tls: ClientTls = {};

  constructor(tls: ClientTls) {
    this.renew(tls);
  }

  /** Throws OpenSSL's error and keeps the old certificates if the PEM data is invalid or the key does not match. */
  renew(tls: ClientTls): void {
    createSecureContext({ ca: tls.ca, cert: tls.cert, key: tls.key });
    this.#tls = tls;
    for (const listener of this.#caListeners) listener(this.#ca());
    for (const listener of this.#identityListeners) listener(this.#identity());
  }

  /** A server's certificate must cover `address` if it is given, and otherwise the name that was asked for. */
  credentials(address: string | undefined): ChannelCredentials {
    const { insecureSkipVerify = false, cert } = this.#tls;
    return experimental.createCertificateProviderChannelCredentials(this, cert === undefined ? null : this, {
      rejectUnauthorized: !insecureSkipVerify,
      checkServerIdentity: (name, certificate) =>
        insecureSkipVerify ? undefined : checkHost(address ?? name, certificate),
    });
  }

  addCaCertificateListener(listener: CaListener): void {
    this.#caListeners.add(listener);
    process.nextTick(listener, this.#ca());
  }

  removeCaCertificateListener(listener: CaListener): void {
    this.#caListeners.delete(listener);
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.add(listener);
    process.nextTick(listener, this.#identity());
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.delete(listener);
  }

  #ca() {
    return { caCertificate: Buffer.from(this.#tls.ca ?? defaultAuthorities()) };
  }

  #identity() {
    const { cert, key } = this.#tls;
    return cert === undefined || key === undefined
      ? null
      : { certificate: Buffer.from(cert), privateKey: Buffer.from(key) };
  }
}

/** Returns the authorities that Node trusts by default. Node 20 has no function for that. */
function defaultAuthorities(): string {
  const { getCACertificates } = tls as { readonly getCACertificates?: (type: 'default') => string[] };
  if (getCACertificates !== undefined) return getCACertificates('default').join('\n');
  const extra = process.env.NODE_EXTRA_CA_CERTS;
  return [...rootCertificates, ...(extra ? [readFileSync(extra, 'utf8')] : [])].join('\n');
}
