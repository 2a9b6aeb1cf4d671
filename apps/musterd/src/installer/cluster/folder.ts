/** The cluster's folder on the administrator's machine: `admin/`, one folder for each host, and `clients/`. */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CommandFailure, readInputFile } from '@muster/cli/command-line';
import { findServerName, isServerName } from '@muster/contract';
import {
  createAuthority,
  issueCertificate,
  type KeyPair,
  type Purpose,
  readCommonName,
} from '@muster/server/certificates';
import { fingerprintKey, REVOKED_KEYS, readRevokedKeys } from '@muster/server/revoked-keys';
import {
  formatCluster,
  formatUrl,
  parseAuthorityName,
  parseBundle,
  REMOVED_IDS,
  readHost,
  replaceFile,
  setVariables,
  TOKEN_SECRET,
  UNKNOWN_KEYS,
} from './files.ts';
import { FolderKeys } from './secrets-keys.ts';
import { readUnit, TARBALL } from './templates.ts';

const TEMPLATES = new URL('../../../deploy/host/', import.meta.url);
const ADMIN = 'admin';
const CLIENTS = 'clients';
/** This file in `admin/` has a line for each certificate that was issued: its key's fingerprint, its purpose, and its host or user. */
const ISSUED_KEYS = 'issued-keys';
const USER = /^\w[\w.@-]*(\/\w[\w.-]*)?$/;

/** The files of a key pair are `PURPOSE.pem` and `PURPOSE-key.pem`. */
const PURPOSES = ['client', 'member', 'peer'] as const;

/** The first signs for the client port, and the second for the peer port. */
const AUTHORITIES = ['ca', 'peer-ca'] as const;
type AuthorityName = (typeof AUTHORITIES)[number];

const read = (path: string | URL) => readFileSync(path, 'utf8');
const readPair = (base: string): KeyPair => ({ cert: read(`${base}.pem`), key: read(`${base}-key.pem`) });
const fingerprint = (cert: string) => fingerprintKey(new X509Certificate(cert).raw);

function writePair(base: string, { cert, key }: KeyPair): void {
  replaceFile(`${base}-key.pem`, key);
  replaceFile(`${base}.pem`, cert, 0o644);
}

/** Fills a folder under another name, so that `path` is either complete or absent. */
async function createFolder(path: string, fill: (staged: string) => Promise<void>): Promise<void> {
  if (existsSync(path)) throw new CommandFailure(`nothing was written: ${path} would be overwritten`);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const staged = mkdtempSync(join(dirname(path), '.muster-'));
  try {
    await fill(staged);
    renameSync(staged, path);
  } finally {
    rmSync(staged, { recursive: true, force: true });
  }
}

export class ClusterFolder {
  readonly path: string;
  readonly secretsKeys: FolderKeys;
  /** How long the certificates that it issues are valid. */
  readonly #days: number;
  #tarball: string | undefined;

  constructor(path: string, days: number) {
    this.path = path;
    this.#days = days;
    this.secretsKeys = new FolderKeys(join(path, ADMIN), () =>
      this.hosts.map((host) => this.findHost(host)).filter(existsSync),
    );
  }

  async create(hosts: readonly string[]): Promise<void> {
    for (const host of hosts) this.findHost(host);
    await createFolder(this.path, async (path) => {
      const staged = new ClusterFolder(path, this.#days);
      const token = `muster-${randomBytes(6).toString('hex')}`;
      const admin = join(path, ADMIN);
      mkdirSync(admin, { mode: 0o700 });
      for (const name of AUTHORITIES) writePair(join(admin, name), await createAuthority(`${token} ${name}`));
      await staged.#issue(admin, 'client', ADMIN);
      replaceFile(join(admin, 'env'), formatExports(listVariables(join(this.path, ADMIN), hosts)));
      staged.replaceTokenSecret();
      staged.secretsKeys.create();
      const founding = { ETCD_INITIAL_CLUSTER: formatCluster(hosts), ETCD_INITIAL_CLUSTER_TOKEN: token };
      for (const host of hosts) await staged.writeHost(host, founding);
    });
  }

  /** The hosts of the members, as `admin/env` has them. Throws `CommandFailure` if this is no cluster's folder. */
  get hosts(): string[] {
    return this.#endpoints.split(',').map(readHost);
  }

  get #endpoints(): string {
    const env = join(this.path, ADMIN, 'env');
    const urls = existsSync(env) && /MUSTER_ENDPOINTS=['"]?([^'"\s]+)/.exec(read(env))?.[1];
    if (urls) return urls;
    throw new CommandFailure(
      `${env} is missing or names no member: pass --dir with the folder of \`musterd init cluster\``,
    );
  }

  /** The variables with which the administrator reaches the cluster. */
  get adminVariables(): Record<string, string> {
    return { ...listVariables(join(this.path, ADMIN), []), MUSTER_ENDPOINTS: this.#endpoints };
  }

  /** Records a change of the members, in `admin/env` and in the folder of each host. */
  setMembers(hosts: readonly string[], initialCluster: string): void {
    replaceFile(join(this.path, ADMIN, 'env'), formatExports(listVariables(join(this.path, ADMIN), hosts)));
    const joining = { ETCD_INITIAL_CLUSTER: initialCluster, ETCD_INITIAL_CLUSTER_STATE: 'existing' };
    const removed = join(this.path, ADMIN, REMOVED_IDS);
    for (const path of hosts.map((host) => this.findHost(host)).filter(existsSync)) {
      replaceFile(
        join(path, 'etcd.env'),
        setVariables(readInputFile(join(path, 'etcd.env')), joining),
        0o644,
      );
      if (existsSync(removed)) copyFileSync(removed, join(path, REMOVED_IDS));
    }
  }

  /** Records that a member's data is of no more use, so that an installation on its host may move that aside. */
  noteRemoval(id: string): void {
    appendFileSync(join(this.path, ADMIN, REMOVED_IDS), `${id}\n`);
  }

  /** Returns the path of a host's folder. */
  findHost(host: string): string {
    if (host !== ADMIN && host !== CLIENTS) return join(this.path, host);
    throw new CommandFailure(
      `${host} is the name of another folder: give that host's full name, or its address`,
      2,
    );
  }

  /** Creates a host's folder with these variables, or gives the one that is there new certificates and this program. */
  async writeHost(host: string, variables: Readonly<Record<string, string>>): Promise<void> {
    const path = this.findHost(host);
    if (isServerName(host) && !existsSync(path))
      throw new CommandFailure(
        `${host} is a name for a service's certificate: give that host another name, or its address`,
        2,
      );

    const fill = async (into: string) => {
      for (const purpose of ['member', 'peer'] as const) await this.#issue(into, purpose, host);
      replaceFile(join(into, TOKEN_SECRET), read(join(this.path, ADMIN, TOKEN_SECRET)));
      this.secretsKeys.writeHost(into);
      replaceFile(join(into, 'muster.service'), readUnit(), 0o644);
      replaceFile(join(into, 'install.sh'), read(new URL('install.sh', TEMPLATES)), 0o755);
      replaceFile(join(into, REVOKED_KEYS), readRevokedKeys(join(this.path, ADMIN)).join('\n'));
      this.#addProgram(into);
    };
    if (existsSync(path)) await fill(path);
    else {
      await createFolder(path, async (staged) => {
        replaceFile(join(staged, 'etcd.env'), formatEnvironment(host, variables), 0o644);
        await fill(staged);
      });
    }
    if (existsSync(join(path, TARBALL))) this.#tarball = join(path, TARBALL);
  }

  /** Issues the certificate of a service or a person. Resolves with its folder and the variables that use it. */
  async issueClient(user: string): Promise<{ path: string; variables: Record<string, string> }> {
    const path = this.#findClient(user);
    const variables = listVariables(path, this.hosts);
    if (existsSync(path))
      throw new CommandFailure(
        `nothing was written: ${path} exists. To renew it: musterd cert renew ${user}`,
      );
    await createFolder(path, (staged) => this.#issue(staged, 'client', user));
    return { path, variables };
  }

  /** Issues a certificate for each service of an access file that has none. People get none, so that no host gets theirs. */
  async issueServices(file: string): ReturnType<ClusterFolder['issueClient']> {
    if (!existsSync(file))
      throw new CommandFailure(`nothing was written: the access file ${file} does not exist`);
    const { readAccessFile } = await import('@muster/cli/access-file');
    const names = [...readAccessFile(file).services.keys()];
    if (names.includes(ADMIN))
      throw new CommandFailure('rename the service admin: that is the administrator');
    for (const name of names) if (!existsSync(this.#findClient(name))) await this.issueClient(name);
    const path = this.#findClient('NAME');
    return { path: `${path} for ${names.length} services`, variables: listVariables(path, this.hosts) };
  }

  /** Whether a name has a folder under `clients/`, and no other. */
  isClient(name: string): boolean {
    return name !== ADMIN && !this.hosts.includes(name) && this.findFolders(name).length > 0;
  }

  /** Deletes a client's folder, so that nothing renews its certificate. Returns the folder's path. */
  removeClient(user: string): string {
    const path = this.#findClient(user);
    rmSync(path, { recursive: true });
    return path;
  }

  /** Returns the fingerprint of each key that this folder has issued to a host or user, but for those in use. */
  listFormerKeys(name: string): string[] {
    const present = this.#listPresentKeys(name);
    const keys = this.#readIssued()
      .filter(({ holder }) => holder === name)
      .map(({ key }) => key);
    return [...new Set(keys)].filter((key) => !present.includes(key));
  }

  #listPresentKeys(name: string): string[] {
    const files = this.findFolders(name).flatMap((path) => PURPOSES.map((file) => join(path, `${file}.pem`)));
    return files.filter(existsSync).map(read).map(fingerprint);
  }

  /** Returns those of the keys that no host and no user has in its folder now. */
  omitPresentKeys(keys: readonly string[]): string[] {
    const present = new Set(this.#listHolders().flatMap((holder) => this.#listPresentKeys(holder)));
    return keys.filter((key) => !present.has(key));
  }

  #readIssued(): { key: string; holder: string }[] {
    const lines = read(join(this.path, ADMIN, ISSUED_KEYS)).matchAll(/^(\w+) \w+ (.+)$/gm);
    return [...lines].map(([, key = '', holder = '']) => ({ key, holder }));
  }

  /** Records as revoked each key that a host or user has had, but for those in its folder. Returns all keys that were ever revoked. */
  revokeFormerKeys(name: string): string[] {
    const keys = this.listFormerKeys(name);
    if (keys.length === 0) {
      const holders = [...new Set(this.#readIssued().map(({ holder }) => holder))].join(', ');
      throw new CommandFailure(
        `nothing was revoked: no former key of ${name} is known. This folder has issued keys to ${holders}.\n${UNKNOWN_KEYS}`,
        2,
      );
    }
    return this.recordRevoked(keys);
  }

  /** Records keys as revoked, and returns all keys that were ever revoked. */
  recordRevoked(keys: readonly string[]): string[] {
    const revoked = [...new Set([...readRevokedKeys(join(this.path, ADMIN)), ...keys])];
    for (const path of [ADMIN, ...this.hosts].flatMap((holder) => this.findFolders(holder)))
      replaceFile(join(path, REVOKED_KEYS), revoked.join('\n'));
    return revoked;
  }

  hasBeenHost(name: string): boolean {
    return read(join(this.path, ADMIN, ISSUED_KEYS)).includes(` member ${name}\n`);
  }

  /** Writes a new secret into the folders of the administrator and of all hosts. */
  replaceTokenSecret(): void {
    const secret = `${randomBytes(32).toString('hex')}\n`;
    for (const path of [ADMIN, ...this.hosts].flatMap((holder) => this.findFolders(holder)))
      replaceFile(join(path, TOKEN_SECRET), secret);
  }

  /** Returns the folders that exist for a host and for a user of this name. */
  findFolders(name: string): string[] {
    const ofHost = this.hosts.includes(name) ? [this.findHost(name)] : [];
    return [...ofHost, ...(USER.test(name) ? [this.#findClient(name)] : [])].filter(existsSync);
  }

  /** Renews the certificates of these hosts and users, or of all. Resolves with the folders. */
  async renew(names: readonly string[], replacesKeys: boolean): Promise<string[]> {
    const known = this.#listHolders();
    const unknown = names.find((name) => !known.includes(name));
    if (unknown !== undefined)
      throw new CommandFailure(`nothing was renewed: ${unknown} is none of ${known.join(', ')}`, 2);
    const paths = [...new Set(names.length > 0 ? names : known)].flatMap((name) => this.findFolders(name));
    for (const path of paths) {
      for (const purpose of PURPOSES) {
        const base = join(path, purpose);
        if (!existsSync(`${base}.pem`)) continue;
        const { cert, key } = readPair(base);
        await this.#issue(path, purpose, readCommonName(cert), replacesKeys ? undefined : key);
      }
    }
    return paths;
  }

  /** Whether the folders trust a former authority and a new one. */
  get isRotating(): boolean {
    return AUTHORITIES.some((name) => this.#readBundle(name).length > 1);
  }

  /** Makes new authorities unless there are some, and lets all folders trust them too. They sign nothing yet. */
  async addAuthorities(): Promise<void> {
    for (const name of AUTHORITIES) {
      const [former, next] = this.#readBundle(name);
      let cert = next?.toString();
      if (cert === undefined) {
        const { cluster, generation } = parseAuthorityName(former?.subject ?? '');
        const created = await createAuthority(`${cluster} ${name} ${generation + 1}`);
        replaceFile(this.#findNextKey(name), created.key);
        cert = created.cert;
      }
      this.#writeBundle(name, `${former}${cert}`);
    }
  }

  /** Returns the newest authority of the client port, whether it signs already or not. */
  readNewestAuthority(): KeyPair {
    const next = this.#findNextKey('ca');
    return this.#readAuthority('ca', existsSync(next) ? next : undefined);
  }

  /** Lets the new authorities sign, which deletes the keys of the former ones. Each holder gets a new key and certificate. */
  async switchAuthorities(): Promise<void> {
    for (const name of AUTHORITIES)
      if (existsSync(this.#findNextKey(name)))
        renameSync(this.#findNextKey(name), join(this.path, ADMIN, `${name}-key.pem`));

    const holders = this.listFormerlySigned();
    if (holders.length > 0) await this.renew(holders, true);
  }

  /** Returns the hosts and users whose folders have a certificate that the newest authorities have not signed. */
  listFormerlySigned(): string[] {
    const newest = AUTHORITIES.flatMap((name) => this.#readBundle(name).slice(-1));
    const isFormer = (file: string) =>
      existsSync(file) && !newest.some(({ publicKey }) => new X509Certificate(read(file)).verify(publicKey));
    const hasFormer = (path: string) => PURPOSES.some((purpose) => isFormer(join(path, `${purpose}.pem`)));
    return this.#listHolders().filter((holder) => this.findFolders(holder).some(hasFormer));
  }

  /** Lets all folders trust only the authorities that sign. */
  dropFormerAuthorities(): void {
    for (const name of AUTHORITIES) this.#writeBundle(name, this.#readAuthority(name).cert);
  }

  #findNextKey(name: AuthorityName): string {
    return join(this.path, ADMIN, `next-${name}-key.pem`);
  }

  #readBundle(name: AuthorityName): X509Certificate[] {
    return parseBundle(read(join(this.path, ADMIN, `${name}.pem`)));
  }

  /** The administrator's bundle records the step, so it comes last, and an interrupted step can be repeated. */
  #writeBundle(name: AuthorityName, pem: string): void {
    const others = this.#listHolders().filter((holder) => holder !== ADMIN);
    for (const path of [...others, ADMIN].flatMap((holder) => this.findFolders(holder)))
      if (existsSync(join(path, `${name}.pem`))) replaceFile(join(path, `${name}.pem`), pem, 0o644);
  }

  #readAuthority(name: AuthorityName, keyFile = join(this.path, ADMIN, `${name}-key.pem`)): KeyPair {
    const key = read(keyFile);
    const cert = this.#readBundle(name).find((authority) => authority.checkPrivateKey(createPrivateKey(key)));
    if (!cert)
      throw new CommandFailure(
        `${keyFile} belongs to no certificate in ${name}.pem: put both back from your copy`,
      );
    return { cert: cert.toString(), key };
  }

  /** Returns the hosts and users that have certificates. */
  #listHolders(): string[] {
    const clients = join(this.path, CLIENTS);
    const users = existsSync(clients) ? readdirSync(clients).map((name) => name.replace('+', '/')) : [];
    return [...this.hosts, ADMIN, ...users.filter((user) => USER.test(user))];
  }

  #findClient(user: string): string {
    if (!USER.test(user))
      throw new CommandFailure(
        `"${user}": expected a name such as orders, staging/orders or ann@example.com`,
        2,
      );
    return user === ADMIN ? join(this.path, ADMIN) : join(this.path, CLIENTS, user.replace('/', '+'));
  }

  async #issue(into: string, purpose: Purpose, name: string, key?: string): Promise<void> {
    const serverName = purpose === 'client' ? findServerName(name) : undefined;
    if (serverName && this.hosts.some((host) => host.toLowerCase() === serverName))
      throw new CommandFailure(
        `the certificate of ${name} would pass as the member ${serverName}: rename the service`,
        2,
      );

    const signer = purpose === 'peer' ? 'peer-ca' : 'ca';
    const authority = this.#readAuthority(signer);
    const { subject, validTo } = new X509Certificate(authority.cert);
    if (Date.parse(validTo) <= Date.now())
      throw new CommandFailure(
        `the authority ${subject} has expired, and can sign nothing more: replace it with \`musterd cert rotate\``,
      );
    const pair = await issueCertificate(authority, purpose, name, this.#days, key);
    appendFileSync(join(this.path, ADMIN, ISSUED_KEYS), `${fingerprint(pair.cert)} ${purpose} ${name}\n`);
    writePair(join(into, purpose), pair);
    replaceFile(join(into, `${signer}.pem`), read(join(this.path, ADMIN, `${signer}.pem`)), 0o644);
  }

  /** Packs this very program. A clone of the repository has no package, and then the folder gets none. */
  #addProgram(into: string): void {
    const root = dirname(dirname(fileURLToPath(import.meta.url)));
    if (!existsSync(join(root, 'dist/musterd.js'))) return;
    for (const old of readdirSync(into).filter((name) => /^musterd-.*\.tgz$/.test(name)))
      rmSync(join(into, old));
    if (this.#tarball) return copyFileSync(this.#tarball, join(into, TARBALL));
    execFileSync('npm', ['pack', root, '--ignore-scripts', '--loglevel=error'], { cwd: into, stdio: 'pipe' });
  }
}

function listVariables(folder: string, hosts: readonly string[]): Record<string, string> {
  return {
    MUSTER_ENDPOINTS: hosts.map((host) => formatUrl(host, 2379)).join(','),
    MUSTER_CACERT: resolve(folder, 'ca.pem'),
    MUSTER_CERT: resolve(folder, 'client.pem'),
    MUSTER_KEY: resolve(folder, 'client-key.pem'),
  };
}

/** Returns lines for a POSIX shell. */
export function formatExports(variables: Readonly<Record<string, string>>): string {
  const quote = (text: string) => (/^[\w@+:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);
  return Object.entries(variables)
    .map(([name, value]) => `export ${name}=${quote(value)}\n`)
    .join('');
}

function formatEnvironment(host: string, variables: Readonly<Record<string, string>>): string {
  // Only an address can be bound, and a name may resolve to loopback on its own host.
  const bound = isIP(host) ? [...new Set([host, '127.0.0.1'])] : ['0.0.0.0'];
  return setVariables(read(new URL('etcd.env', TEMPLATES)), {
    ETCD_NAME: host,
    ETCD_LISTEN_CLIENT_URLS: bound.map((address) => formatUrl(address, 2379)).join(','),
    ETCD_ADVERTISE_CLIENT_URLS: formatUrl(host, 2379),
    ETCD_LISTEN_PEER_URLS: formatUrl(bound[0] as string, 2380),
    ETCD_INITIAL_ADVERTISE_PEER_URLS: formatUrl(host, 2380),
    ...variables,
  });
}
