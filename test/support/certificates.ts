/** Uses openssl to create a certificate authority for tests, and to issue and revoke certificates. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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

const CONFIG = `
[ca]
default_ca = test
[test]
database = index.txt
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = any
unique_subject = no
copy_extensions = none
default_crl_days = 30
crlnumber = crlnumber.txt
[any]
commonName = supplied
`;

/** One authority in a directory of its own, which is gone with the process. */
export class CertificateAuthority {
  readonly directory: string;
  /** Its own certificate: what clients and servers are told to trust. */
  readonly cert: string;
  readonly #key: string;
  #count = 0;

  /** With `parent`, this is an intermediate authority, which has the dates that are given there. */
  constructor(
    name = 'test authority',
    parent?: { readonly by: CertificateAuthority } & Pick<CertificateRequest, 'validFrom' | 'validTo'>,
  ) {
    this.directory = temporaryDirectory('certificates');
    this.cert = join(this.directory, 'ca.pem');
    this.#key = join(this.directory, 'ca-key.pem');
    writeFileSync(join(this.directory, 'ca.cnf'), CONFIG);
    writeFileSync(join(this.directory, 'index.txt'), '');
    writeFileSync(join(this.directory, 'crlnumber.txt'), '7e');
    if (parent !== undefined) {
      const pair = parent.by.issue({ ...parent, name, isAuthority: true });
      copyFileSync(pair.cert, this.cert);
      copyFileSync(pair.key, this.#key);
      return;
    }
    this.#openssl(
      'req',
      '-x509',
      ...EC,
      '-keyout',
      this.#key,
      '-out',
      this.cert,
      '-days',
      '30',
      '-subj',
      `/CN=${name}`,
    );
  }

  /** A certificate with a new key, as `<file>.pem` and `<file>-key.pem`; both are replaced when they are there. */
  issue(request: CertificateRequest, file = `cert-${++this.#count}`): KeyPair {
    const { name, addresses = ['127.0.0.1', '::1'], hosts = ['localhost'] } = request;
    const from = request.validFrom ?? new Date(Date.now() - DAY_MS);
    const to = request.validTo ?? new Date(Date.now() + 30 * DAY_MS);
    const names = [...addresses.map((ip) => `IP:${ip}`), ...hosts.map((host) => `DNS:${host}`)];
    const [csr, extensions] = [join(this.directory, `${file}.csr`), join(this.directory, `${file}.ext`)];
    const pair = { cert: join(this.directory, `${file}.pem`), key: join(this.directory, `${file}-key.pem`) };
    writeFileSync(
      extensions,
      [
        request.isAuthority
          ? 'keyUsage=keyCertSign,cRLSign\nbasicConstraints=CA:TRUE'
          : 'keyUsage=digitalSignature',
        `extendedKeyUsage=${request.usage ?? 'serverAuth,clientAuth'}`,
        ...(names.length === 0 ? [] : [`subjectAltName=${names.join(',')}`]),
      ].join('\n'),
    );
    this.#openssl('req', '-new', ...EC, '-keyout', pair.key, '-subj', `/CN=${name}`, '-out', csr);
    const dates = ['-startdate', asn1(from), '-enddate', asn1(to)];
    this.#ca('-in', csr, '-out', pair.cert, '-extfile', extensions, '-notext', ...dates);
    return pair;
  }

  /** Revokes these certificates and returns the path of the revocation list. */
  revoke(...certs: readonly string[]): string {
    for (const cert of certs) this.#ca('-revoke', cert);
    return this.revocationList(new Date());
  }

  /** Makes the next revocation list, with this date of issue, and returns its path. */
  revocationList(issued: Date): string {
    const crl = join(this.directory, 'crl.pem');
    this.#ca('-gencrl', '-crl_lastupdate', asn1(issued), '-out', crl);
    return crl;
  }

  #ca(...args: readonly string[]): void {
    this.#openssl('ca', '-batch', '-config', 'ca.cnf', '-cert', this.cert, '-keyfile', this.#key, ...args);
  }

  #openssl(...args: readonly string[]): void {
    execFileSync('openssl', args, { cwd: this.directory, stdio: ['ignore', 'ignore', 'pipe'] });
  }
}

const EC = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];

function asn1(date: Date): string {
  return `${date.toISOString().replace(/[-:T]|\.\d+/g, '')}`;
}
