import { createSecureContext, type SecureContext } from 'node:tls';
import { ChannelCredentials, type VerifyOptions } from '@grpc/grpc-js';
import { trustListed } from '@muster/base';
import { checkHost } from '@muster/http-server/host-check';
import type { ClientTls } from './options.ts';

/** Provides certificates to grpc-js, so that each new connection uses the latest ones. */
export class CertificateProvider {
  /** Node reads `context` at each connection. grpc-js' own provider of certificates would take no options of TLS. */
  readonly #latest: SecureContext = { context: undefined };
  #skipsVerify = false;

  /** Without `tls`, nothing is done before an endpoint needs TLS, because reading Node's authorities takes long. */
  constructor(tls?: ClientTls) {
    if (tls) this.renew(tls);
  }

  /** Throws OpenSSL's error and keeps the old certificates if the PEM data is invalid or the key does not match. */
  renew({ ca, cert, key, insecureSkipVerify = false }: ClientTls): void {
    this.#latest.context = createSecureContext(trustListed({ ca, cert, key })).context;
    this.#skipsVerify = insecureSkipVerify;
  }

  /** A server's certificate must cover `address` if it is given, and otherwise the name that was asked for. */
  credentials(address: string | undefined): ChannelCredentials {
    if (!this.#latest.context) this.renew({});
    const skipsVerify = this.#skipsVerify;
    const verify: VerifyOptions = {
      rejectUnauthorized: !skipsVerify,
      checkServerIdentity: (name, certificate) =>
        skipsVerify ? undefined : checkHost(address ?? name, certificate),
    };
    return ChannelCredentials.createFromSecureContext(this.#latest, verify);
  }
}
