import { isIP } from 'node:net';
import type { ConnectionOptions, SecureContext } from 'node:tls';
import { trustListed } from '@muster/base';
import { checkHost } from '@muster/http-server/host-check';
import type { ClientTls } from './options.ts';

/** Holds the client's certificates, so that each new connection uses the latest ones. */
export class CertificateProvider {
  #context: SecureContext | undefined;
  #skipsVerify = false;

  /** Without `tls`, nothing is done before an endpoint needs TLS, because reading Node's authorities takes long. */
  constructor(tls?: ClientTls) {
    if (tls) this.renew(tls);
  }

  /** Throws OpenSSL's error and keeps the old certificates if the PEM data is invalid or the key does not match. */
  renew({ ca, cert, key, insecureSkipVerify = false }: ClientTls): void {
    this.#context = process.getBuiltinModule('node:tls').createSecureContext(trustListed({ ca, cert, key }));
    this.#skipsVerify = insecureSkipVerify;
  }

  /** Returns the options for one connection to a server whose certificate must cover `host`, which is a name or an address. */
  getOptions(host: string): ConnectionOptions {
    if (!this.#context) this.renew({});
    const skipsVerify = this.#skipsVerify;
    return {
      secureContext: this.#context,
      // An address is no valid server name, and Node refuses to send it.
      servername: isIP(host) ? '' : host,
      rejectUnauthorized: !skipsVerify,
      checkServerIdentity: (_, certificate) => (skipsVerify ? undefined : checkHost(host, certificate)),
    };
  }
}
