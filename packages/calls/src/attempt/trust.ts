/** Decides how the certificate of an `https` or `grpcs` instance is checked (docs/reference/sdk.md#urls-and-tls-of-instances). */
import { isServerName } from '@muster/contract';

/**
 * - `service`: the registry's authority must have signed it for the service's name. The caller shows its own certificate.
 * - `host`: one of Node's authorities must have signed it for the URL's host. The caller shows no certificate, because that certificate
 *   is also its login, and whoever registers an instance may give it the URL of a member or a gateway.
 */
export type Trust = 'service' | 'host';

/** The server of such an origin may serve many sites, and then refuses a `Host` that differs from the name in the TLS handshake. */
export const HTTPS_DOMAIN = /^https:.*\.[a-z]/;

const UNKNOWN_AUTHORITY = /SELF_SIGNED_CERT|^UNABLE_TO_(GET_ISSUER_CERT|VERIFY_LEAF_SIGNATURE)/;
/** Servers end a handshake in these ways if they do not know the name that was asked for, or do not accept the client. */
const REFUSED_HANDSHAKE =
  /^ECONNRESET$|^EPROTO$|UNRECOGNIZED_NAME$|ALERT_(HANDSHAKE_FAILURE|INTERNAL_ERROR|UNKNOWN_CA)$/;

/** Returns the check to try first. A wrong guess costs one handshake. */
export const guessTrust = (origin: string): Trust => (HTTPS_DOMAIN.test(origin) ? 'host' : 'service');

/** Returns the check to try after a connection has failed with `error`. That is `tried` itself if the other check would not help. */
export function chooseTrust(tried: Trust, error: unknown): Trust {
  const { code = '', cert } = (error ?? {}) as { code?: string; cert?: { subjectaltname?: string } };
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const name = cert?.subjectaltname?.replace(/^DNS:/, '') ?? '';
    return isServerName(name) ? 'service' : 'host';
  }

  if (!UNKNOWN_AUTHORITY.test(code) && !REFUSED_HANDSHAKE.test(code)) return tried;
  return tried === 'service' ? 'host' : 'service';
}
