/**
 * Checks a client's certificates from the trusted authorities downwards. OpenSSL under Node checks every signature of a
 * chain even if its root is unknown, with keys that the client chose. Here only trusted keys are used.
 */
import { X509Certificate } from 'node:crypto';
import { encodePem } from './pem.ts';

/** Real chains have up to four. */
export const CERTIFICATES_MAX = 10;

/** Explains OpenSSL's verification errors. */
export const VERIFY_REASONS = {
  CERT_HAS_EXPIRED: 'the certificate has expired',
  CERT_NOT_YET_VALID: 'the certificate is not valid yet',
  CERT_REVOKED: 'the certificate is revoked',
  CRL_HAS_EXPIRED: 'the revocation list has expired',
  UNABLE_TO_GET_CRL: 'there is no revocation list of the authority that signed the certificate',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'the certificate is signed by itself',
  SELF_SIGNED_CERT_IN_CHAIN: 'the certificate is signed by an authority that is not trusted',
  UNABLE_TO_GET_ISSUER_CERT: 'the certificate is signed by an unknown authority',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'the certificate is signed by an unknown authority',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'the certificate is signed by an unknown authority',
  CERT_SIGNATURE_FAILURE: 'the signature of the certificate is wrong',
  INVALID_PURPOSE: 'the certificate is not meant for clients (extended key usage)',
} as const;

/** Parses DER. Node would prefer PEM text inside the bytes, which is not what OpenSSL reads in a handshake. */
export function parseCertificate(der: Buffer): X509Certificate {
  return new X509Certificate(encodePem('CERTIFICATE', der));
}

/**
 * Returns why OpenSSL must not see `chain`, whose first certificate is the client's own. A chain that passes is not
 * accepted yet: OpenSSL still checks dates, purposes, constraints, revocation and the client's possession of the key.
 */
export function chainRefusal(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  nowMs: number,
): string | undefined {
  const [leaf] = chain;
  if (leaf === undefined) return undefined;
  const genuine = new Set(chain.filter((each) => authorities.some(({ raw }) => raw.equals(each.raw))));
  // OpenSSL looks for the issuer of the first certificate among the client's, even if that certificate is listed.
  if (genuine.has(leaf) && !(isSelfIssued(leaf) && leaf.verify(leaf.publicKey))) genuine.delete(leaf);
  const issuers = [...authorities];
  const intermediates: X509Certificate[] = [];
  for (const issuer of issuers) {
    for (const each of chain) {
      if (genuine.has(each) || !each.checkIssued(issuer) || !each.verify(issuer.publicKey)) continue;
      genuine.add(each);
      if (!each.ca) continue;
      intermediates.push(each);
      if (isCurrent(each, nowMs)) issuers.push(each);
    }
  }
  if (!genuine.has(leaf)) {
    if (intermediates.some((each) => !isCurrent(each, nowMs)))
      return 'an intermediate authority of the certificate has expired or is not valid yet';
    if (issuers.some((issuer) => leaf.checkIssued(issuer))) return VERIFY_REASONS.CERT_SIGNATURE_FAILURE;
    if (isSelfIssued(leaf)) return VERIFY_REASONS.DEPTH_ZERO_SELF_SIGNED_CERT;
    return chain.some((each) => !genuine.has(each) && isSelfIssued(each))
      ? VERIFY_REASONS.SELF_SIGNED_CERT_IN_CHAIN
      : VERIFY_REASONS.UNABLE_TO_GET_ISSUER_CERT;
  }
  // OpenSSL takes the first issuer that fits by name, so a made-up one must not come before a genuine one.
  const foreign = chain.findIndex((each) => !genuine.has(each));
  if (foreign !== -1 && intermediates.some((each) => chain.indexOf(each) > foreign))
    return `certificate ${foreign + 1} of the chain does not belong to it: remove it, or put it last`;
  return undefined;
}

function isCurrent({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo);
}

export function isSelfIssued({ subject, issuer }: X509Certificate): boolean {
  return subject === issuer;
}
