/** A certificate authority for tests, which issues and revokes certificates. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { temporaryDirectory } from './at-exit.ts';

/** PEM files. */
export type KeyPair = { readonly cert: string; readonly key: string };

type CertificateRequest = {
  /** Common name. */
  readonly name: string;
  /** Subject alternative names; default: the loopback address and `localhost`. */
  readonly addresses?: readonly string[];
  readonly hosts?: readonly string[];
  /** Extended key usage; default: both. */
  readonly usage?: 'serverAuth' | 'clientAuth' | 'serverAuth,clientAuth';
  /** Makes the certificate of an intermediate authority. */
  readonly isAuthority?: boolean;
  /** Default: from yesterday to in thirty days. */
  readonly validFrom?: Date;
  readonly validTo?: Date;
};

const DAY_MS = 86_400_000;
/** Certificates and revocation lists are valid for this long by default. */
export const VALIDITY_MS = 30 * DAY_MS;
const ECDSA_WITH_SHA256 = new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' });
const COMMON_NAME = '2.5.4.3';

/** One authority in a directory of its own, which is gone with the process. */
export class CertificateAuthority {
  readonly directory: string = temporaryDirectory('certificates');
  /** Its own certificate: what clients and servers are told to trust. */
  readonly cert: string = join(this.directory, 'ca.pem');
  readonly #name: x509.Name;
  readonly #key: KeyObject;
  readonly #revoked: x509.RevokedCertificate[] = [];
  #count = 0;
  /** The third list's number needs a second byte in DER. */
  #listNumber = 0x7e;

  /** With `parent`, this is an intermediate authority, which has the dates that are given there. */
  constructor(
    name = 'test authority',
    parent?: { readonly by: CertificateAuthority } & Pick<CertificateRequest, 'validFrom' | 'validTo'>,
  ) {
    this.#name = nameOf(name);
    if (parent === undefined) {
      const { privateKey, publicKey } = newKeys();
      this.#key = privateKey;
      writeFileSync(
        this.cert,
        this.#certify({ name, isAuthority: true, addresses: [], hosts: [] }, publicKey),
      );
    } else {
      const pair = parent.by.issue({ ...parent, name, isAuthority: true });
      this.#key = createPrivateKey(readFileSync(pair.key));
      copyFileSync(pair.cert, this.cert);
    }
  }

  /** A certificate with a new key, as `<file>.pem` and `<file>-key.pem`; both are replaced when they are there. */
  issue(request: CertificateRequest, file = `cert-${++this.#count}`): KeyPair {
    const pair = { cert: join(this.directory, `${file}.pem`), key: join(this.directory, `${file}-key.pem`) };
    const { privateKey, publicKey } = newKeys();
    writeFileSync(pair.key, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
    writeFileSync(pair.cert, this.#certify(request, publicKey));
    return pair;
  }

  /** Revokes these certificates and returns the path of the revocation list. */
  revoke(...certs: readonly string[]): string {
    const revocationDate = new x509.Time(new Date());
    for (const cert of certs) {
      const { serialNumber } = new X509Certificate(readFileSync(cert));
      const userCertificate = bufferOf(Buffer.from(serialNumber, 'hex'));
      this.#revoked.push(new x509.RevokedCertificate({ userCertificate, revocationDate }));
    }
    return this.revocationList(new Date());
  }

  /** Makes the next revocation list, with this date of issue, and returns its path. */
  revocationList(issued: Date): string {
    const tbsCertList = new x509.TBSCertList({
      version: x509.Version.v2,
      signature: ECDSA_WITH_SHA256,
      issuer: this.#name,
      thisUpdate: new x509.Time(issued),
      nextUpdate: new x509.Time(new Date(issued.getTime() + VALIDITY_MS)),
      ...(this.#revoked.length > 0 && { revokedCertificates: this.#revoked }),
      crlExtensions: [extension(x509.id_ce_cRLNumber, new x509.CRLNumber(this.#listNumber++))],
    });
    const signature = this.#sign(tbsCertList);
    const list = new x509.CertificateList({ tbsCertList, signatureAlgorithm: ECDSA_WITH_SHA256, signature });
    const path = join(this.directory, 'crl.pem');
    writeFileSync(path, pem('X509 CRL', list));
    return path;
  }

  #certify(request: CertificateRequest, publicKey: KeyObject): string {
    const keyIdentifier = new x509.KeyIdentifier(idOf(this.#key));
    const tbsCertificate = new x509.TBSCertificate({
      version: x509.Version.v3,
      serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
      signature: ECDSA_WITH_SHA256,
      issuer: this.#name,
      subject: nameOf(request.name),
      validity: new x509.Validity({
        notBefore: request.validFrom ?? new Date(Date.now() - DAY_MS),
        notAfter: request.validTo ?? new Date(Date.now() + VALIDITY_MS),
      }),
      subjectPublicKeyInfo: AsnConvert.parse(
        publicKey.export({ type: 'spki', format: 'der' }),
        x509.SubjectPublicKeyInfo,
      ),
      extensions: new x509.Extensions([
        ...extensionsOf(request),
        extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(publicKey))),
        extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
      ]),
    });
    const signatureValue = this.#sign(tbsCertificate);
    return pem(
      'CERTIFICATE',
      new x509.Certificate({ tbsCertificate, signatureAlgorithm: ECDSA_WITH_SHA256, signatureValue }),
    );
  }

  #sign(content: object): ArrayBuffer {
    return bufferOf(sign('sha256', derOf(content), this.#key));
  }
}

function* extensionsOf(request: CertificateRequest): Generator<x509.Extension> {
  const {
    addresses = ['127.0.0.1', '::1'],
    hosts = ['localhost'],
    usage = 'serverAuth,clientAuth',
  } = request;
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  yield extension(
    x509.id_ce_keyUsage,
    new x509.KeyUsage(request.isAuthority ? keyCertSign | cRLSign : digitalSignature),
  );
  if (request.isAuthority)
    yield extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true }), true);
  const purposes = usage
    .split(',')
    .map((one) => (one === 'serverAuth' ? x509.id_kp_serverAuth : x509.id_kp_clientAuth));
  yield extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(purposes));
  const names = [
    ...addresses.map((iPAddress) => new x509.GeneralName({ iPAddress })),
    ...hosts.map((dNSName) => new x509.GeneralName({ dNSName })),
  ];
  if (names.length > 0) yield extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names));
}

function extension(extnID: string, value: object, critical = false): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

function nameOf(utf8String: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String });
  return new x509.Name([
    new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type: COMMON_NAME, value })]),
  ]);
}

/** The identifier is the same for both keys of a pair. */
function idOf(key: KeyObject): ArrayBuffer {
  const publicKey = key.type === 'public' ? key : createPublicKey(key);
  return bufferOf(
    createHash('sha1')
      .update(publicKey.export({ type: 'spki', format: 'der' }))
      .digest(),
  );
}

function pem(label: string, content: object): string {
  const lines = derOf(content)
    .toString('base64')
    .replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

const newKeys = () => generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const derOf = (content: object) => Buffer.from(AsnConvert.serialize(content));
const bufferOf = (bytes: Uint8Array) => Uint8Array.from(bytes).buffer;
