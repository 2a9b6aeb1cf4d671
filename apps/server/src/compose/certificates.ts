/**
 * Makes keys (ECDSA, P-256) and X.509 certificates, for `--auto-tls` and for the installer of clusters. All keys and certificates
 * are PEM. The library takes long to load, so a member imports this file only when it needs a new certificate.
 */
// The library needs this polyfill, and throws at its import without it.
import 'reflect-metadata';
import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { isIP } from 'node:net';
import { findServerName } from '@muster/contract';
import * as x509 from '@peculiar/x509';

export type KeyPair = { readonly cert: string; readonly key: string };

/** A member's certificate cannot log in, and a client's cannot serve. A service's serves only under the service's name. */
const USAGES = {
  client: [x509.ExtendedKeyUsage.clientAuth],
  service: [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth],
  member: [x509.ExtendedKeyUsage.serverAuth],
  peer: [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth],
};

/** A client whose user is named like a service gets a service's certificate. */
export type Purpose = 'client' | 'member' | 'peer';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Certificates are dated back by this much, for hosts whose clocks are behind. */
const CLOCK_SKEW_MS = { issued: 3_600_000, selfSigned: DAY_MS };

function generateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
}

/** Makes a root authority that is valid for ten years. */
export async function createAuthority(name: string): Promise<KeyPair> {
  const key = generateKey();
  const cert = await sign(toSubject('CN', name), key, { key }, AUTHORITY_DAYS, [
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
  ]);
  return { cert, key };
}

/** `name` is a user for a client, and otherwise a host. The certificate ends with its authority at the latest, which must not have expired. */
export async function issueCertificate(
  authority: KeyPair,
  purpose: Purpose,
  name: string,
  days: number,
  key = generateKey(),
): Promise<KeyPair> {
  const hosts = { client: [], member: [name, '127.0.0.1', 'localhost'], peer: [name] }[purpose];
  // Some clients take the common name for a host, but only if there is no alternative name. So a service `localhost` is no member.
  const serverName = purpose === 'client' ? findServerName(name) : undefined;
  const extensions = serverName ? listExtensions('service', [serverName]) : listExtensions(purpose, hosts);
  const cert = await sign(toSubject('CN', name), key, authority, days, extensions);
  return { cert, key };
}

/** Makes a certificate for a server and a client at `hosts`, which are names or IP addresses. It has no common name, and so names no user. */
export async function createSelfSigned(hosts: readonly string[], days: number): Promise<KeyPair> {
  const key = generateKey();
  const extensions = listExtensions('peer', hosts);
  const cert = await sign(toSubject('O', 'muster'), key, { key }, days, extensions, CLOCK_SKEW_MS.selfSigned);
  return { cert, key };
}

const toSubject = (field: 'CN' | 'O', value: string) => new x509.Name([{ [field]: [{ utf8String: value }] }]);

function listExtensions(purpose: keyof typeof USAGES, hosts: readonly string[]): x509.Extension[] {
  const names = [...new Set(hosts)].map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }) as const);
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(USAGES[purpose]),
    ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
  ];
}

export function readCommonName(cert: string): string {
  return new x509.X509Certificate(cert).subjectName.getField('CN')[0] ?? '';
}

async function sign(
  subject: x509.Name,
  key: string,
  signer: { readonly key: string; readonly cert?: string },
  days: number,
  extensions: readonly x509.Extension[],
  skewMs = CLOCK_SKEW_MS.issued,
): Promise<string> {
  const toPublic = (pem: string) =>
    new x509.PublicKey(createPublicKey(pem).export({ type: 'spki', format: 'pem' }) as string);
  const issuer = signer.cert === undefined ? undefined : new x509.X509Certificate(signer.cert);
  const now = Date.now();
  const endMs = Math.min(now + days * DAY_MS, issuer?.notAfter.getTime() ?? Number.POSITIVE_INFINITY);
  const pkcs8 = createPrivateKey(signer.key).export({ type: 'pkcs8', format: 'der' });
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer?.subjectName ?? subject,
    notBefore: new Date(now - skewMs),
    notAfter: new Date(endMs),
    publicKey: toPublic(key),
    signingKey: await crypto.subtle.importKey('pkcs8', pkcs8, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...extensions,
      await x509.SubjectKeyIdentifierExtension.create(toPublic(key)),
      await x509.AuthorityKeyIdentifierExtension.create(toPublic(signer.key)),
    ],
  });
  return `${certificate.toString('pem')}\n`;
}
