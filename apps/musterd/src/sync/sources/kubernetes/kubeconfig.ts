/** Finds the API server and the login as kubectl does. */

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { abridged, orElse, withBrackets } from '@muster/base';
import { readTextFile, TextMistake } from '@muster/files';
import { CORE_DIALECT, parseYaml, toPlainValue } from '@muster/files/yaml';
import { expectServerName } from '@muster/process';

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** Ignoring one of these would mean another route or another user than the file asks for. */
const UNSUPPORTED = ['proxy-url', 'auth-provider', 'username', 'as'];
const PLUGIN_TIMEOUT_MS = 60_000;
const RENEW_BEFORE_MS = 10_000;

/** The login is misconfigured or refused. The message says what mends that. */
export class LoginError extends Error {}

export type KubeconfigOptions = {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
};
type Plugin = {
  apiVersion: string;
  command: string;
  args?: string[];
  env?: { name: string; value: string }[];
  installHint?: string;
  provideClusterInfo?: boolean;
};
/** A context, a cluster or a user. Its paths are relative to `folder`. */
type Section = { folder: string } & Partial<Record<string, string>>;
type Credential = Partial<
  Record<'token' | 'clientCertificateData' | 'clientKeyData' | 'expirationTimestamp', string>
>;

/** Files are read for each request, so that renewed tokens and certificates are used. The context stays that of the start. */
export class Kubeconfig {
  readonly #env: NodeJS.ProcessEnv;
  readonly #files: readonly string[];
  #context: string | undefined;
  #credential: Promise<Credential> | undefined;
  #renewAtMs = 0;

  /** Throws a `LoginError` unless there is a valid kubeconfig or a service account. */
  constructor({ kubeconfig, context }: KubeconfigOptions, env: NodeJS.ProcessEnv) {
    const usual = env.KUBECONFIG || join(env.HOME ?? homedir(), '.kube', 'config');
    this.#files = kubeconfig ? [kubeconfig] : usual.split(delimiter).filter(existsSync);
    this.#context = context;
    this.#env = env;
    if (this.#files.length === 0 && (env.KUBECONFIG || context || !env.KUBERNETES_SERVICE_HOST))
      throw new LoginError(`there is no kubeconfig at ${usual}: name one with --kubeconfig`);
    this.#read();
  }

  /** `tls` has options of `tls.connect`. Rejects with a `LoginError` if a file or the exec plugin fails. */
  async load(signal: AbortSignal): Promise<{ server: string; tls: object; token?: string | undefined }> {
    const { server, tls, token, user, cluster } = this.#read();
    // No credential is sent without TLS. `kubectl proxy` needs none.
    if (server.startsWith('http:')) return { server, tls: {} };
    if (!user.exec || token || tls.cert) return { server, tls, token };
    if (!this.#credential || Date.now() >= this.#renewAtMs) {
      this.#renewAtMs = Number.POSITIVE_INFINITY;
      this.#credential = runPlugin(user, cluster, this.#env, signal);
      this.#credential.catch(() => this.forgetCredential());
    }
    const made = await this.#credential;
    if (made.expirationTimestamp) this.#renewAtMs = Date.parse(made.expirationTimestamp) - RENEW_BEFORE_MS;
    return {
      server,
      token: made.token,
      tls: { ...tls, cert: made.clientCertificateData, key: made.clientKeyData },
    };
  }

  /** Makes the next request run the exec plugin again. */
  forgetCredential(): void {
    this.#credential = undefined;
  }

  #read() {
    const [cluster, user] = this.#files.length > 0 ? this.#findSections() : describePod(this.#env);
    const unsupported = UNSUPPORTED.find((name) => cluster[name] || user[name]);
    if (unsupported)
      throw new LoginError(
        `"${unsupported}" in a kubeconfig is not supported: use a context without it, or one for kubectl proxy`,
      );
    const server = String(cluster.server).replace(/\/+$/, '');
    if (!/^https?:\/\/./.test(server))
      throw new LoginError(
        `expected a server such as https://10.0.0.1:6443 in the kubeconfig, got ${server}`,
      );
    const tls = {
      ca: readSetting(cluster, 'certificate-authority'),
      cert: readSetting(user, 'client-certificate'),
      key: readSetting(user, 'client-key'),
      ...expectServerName(cluster['tls-server-name']),
      rejectUnauthorized: String(cluster['insecure-skip-tls-verify']) !== 'true',
    };
    return { server, tls, token: readSetting(user, 'tokenFile')?.trim() ?? user.token, user, cluster };
  }

  /** The first file that has a name decides what it means. */
  #findSections(): [cluster: Section, user: Section] {
    const documents = this.#files.map((file) => ({ ...readDocument(file), folder: dirname(file) }));
    const find = (kind: string, name: string | undefined): Section => {
      const all = documents.flatMap(({ folder, [`${kind}s`]: list }) =>
        [list ?? []].flat().map((entry) => ({ ...entry, folder })),
      );
      const found = all.find((entry) => entry.name === name);
      if (found) return { ...found[kind], folder: found.folder };
      const known = all.map((entry) => entry.name).join(', ') || 'none';
      throw new LoginError(`there is no ${kind} "${name}" in ${this.#files.join(', ')}, which has: ${known}`);
    };
    this.#context ||= documents.map((document) => document['current-context']).find(Boolean);
    if (!this.#context)
      throw new LoginError(
        `there is no current-context in ${this.#files.join(', ')}: name one with --context`,
      );
    const { cluster, user } = find('context', this.#context);
    return [find('cluster', cluster), user ? find('user', user) : { folder: '' }];
  }
}

function describePod(env: NodeJS.ProcessEnv): [cluster: Section, user: Section] {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = 443 } = env;
  if (!existsSync(SERVICE_ACCOUNT))
    throw new LoginError(
      'this pod has no token: set automountServiceAccountToken to true, or use --kubeconfig',
    );
  const server = `https://${withBrackets(host)}:${port}`;
  return [
    { folder: SERVICE_ACCOUNT, server, 'certificate-authority': 'ca.crt' },
    { folder: SERVICE_ACCOUNT, tokenFile: 'token' },
  ];
}

function readSetting(section: Section, name: string): string | undefined {
  const { [name]: file, [`${name}-data`]: data } = section;
  if (data) return Buffer.from(String(data), 'base64').toString();
  return file ? readText(resolve(section.folder, String(file))) : undefined;
}

/** The file is read as kubectl reads it. */
function readDocument(file: string) {
  try {
    const { root } = parseYaml(readText(file), { ...CORE_DIALECT, isLenient: true });
    if (root instanceof Map || !root) return Object(toPlainValue(root));
    throw new LoginError(`${file} is not a kubeconfig: check it with kubectl config view`);
  } catch (error) {
    throw error instanceof TextMistake
      ? new LoginError(`${file} is not a kubeconfig: ${error.message}`)
      : error;
  }
}

function readText(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw new LoginError((error as Error).message);
  }
}

async function runPlugin(
  user: Section,
  cluster: Section,
  inherited: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<Credential> {
  const {
    apiVersion,
    command,
    args,
    env: variables,
    installHint,
    provideClusterInfo,
  } = user.exec as unknown as Plugin;
  const authority = Buffer.from(readSetting(cluster, 'certificate-authority') ?? '').toString('base64');
  const info = {
    server: cluster.server,
    'tls-server-name': cluster['tls-server-name'],
    'certificate-authority-data': authority,
  };
  const spec = { interactive: false, ...(provideClusterInfo && { cluster: info }) };
  try {
    const env = {
      ...inherited,
      ...Object.fromEntries((variables ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: 'ExecCredential', spec }),
    };
    const program = basename(command) === command ? command : resolve(user.folder, command);
    const running = promisify(execFile)(program, args ?? [], {
      env,
      signal,
      timeout: PLUGIN_TIMEOUT_MS,
      killSignal: 'SIGKILL',
    });
    running.child.stdin?.end();
    const { stdout } = await running;
    const status: Credential | undefined = orElse(() => JSON.parse(stdout).status, undefined);
    if (status?.token || status?.clientCertificateData) return status;
  } catch (error) {
    // The error's own message lists the arguments, which may hold secrets.
    const { code, stderr } = error as { code?: unknown; stderr?: string };
    const why =
      code === 'ENOENT' ? (installHint ?? 'install it') : stderr?.trim() || 'see whether kubectl can log in';
    throw new LoginError(
      `the exec plugin ${command} failed (${code ?? 'no exit status'}): ${abridged(why, 300)}`,
    );
  }
  throw new LoginError(
    `the exec plugin ${command} printed no ExecCredential: see whether kubectl can log in`,
  );
}
