import { readFileSync } from 'node:fs';
import type { ClientCredentials, RemoteEtcd } from '@muster/etcd-client';
import type { EtcdCallOptions } from '@muster/kv';
import { callTimeoutMs, type Globals } from '../flags/globals.ts';
import { badArgs, CommandFailure, Exit } from '../process/failure.ts';
import type { Io } from '../process/io.ts';
import { readPassword } from '../process/password-prompt.ts';

/** A connection to a cluster. */
export type EtcdClient = Pick<
  RemoteEtcd,
  'api' | 'concurrency' | 'rangeStream' | 'mayUse' | 'describeOutage'
> & {
  /** Returns options that limit a call to --command-timeout. Long calls pass only a signal instead. */
  options(signal?: AbortSignal): EtcdCallOptions;
  close(): void | Promise<void>;
};

/** How a cluster is reached. */
export type ConnectSpec = {
  readonly endpoints: readonly string[];
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  readonly skipVerify: boolean;
  readonly insecureTransport: boolean;
  readonly credentials: ClientCredentials | undefined;
  /** See `Guard.refusal`. */
  readonly refusal?: (url: string) => string | undefined;
};

/** Looks for stored credentials for these URLs. It is asked only if neither a user, a token nor a certificate is given. */
export type FindLogin = (endpoints: readonly string[]) => Promise<ConnectSpec['credentials']>;

/** Builds the connection settings from the global flags. Prompts for a password if only a user is given. */
export async function readConnectSpec(globals: Globals, io: Io, findLogin?: FindLogin): Promise<ConnectSpec> {
  if (globals['discovery-srv'] !== '' || globals['discovery-srv-name'] !== '') {
    throw new CommandFailure(
      '--discovery-srv is not supported: name the cluster with --endpoints host:port,host:port',
      Exit.BAD_FEATURE,
    );
  }
  if (globals.endpoints.length === 0)
    throw badArgs('no endpoints: expected --endpoints host:port[,host:port]');
  const spec = {
    endpoints: globals.endpoints,
    cacert: globals.cacert,
    cert: globals.cert,
    key: globals.key,
    skipVerify: globals['insecure-skip-tls-verify'],
    insecureTransport: globals['insecure-transport'],
    credentials: await readCredentials(globals, io),
  };
  if (spec.credentials || spec.cert !== '') return spec;
  return {
    ...spec,
    credentials: await findLogin?.(spec.endpoints.map((endpoint) => parseAddress(endpoint, spec))),
  };
}

export async function connectTo(spec: ConnectSpec, globals: Globals, io: Io): Promise<EtcdClient> {
  const tls = loadTls(spec);
  const { connectEtcd } = await import('@muster/etcd-client');
  let remote: ReturnType<typeof connectEtcd>;
  try {
    remote = connectEtcd({
      endpoints: spec.endpoints.map((endpoint) => parseAddress(endpoint, spec)),
      ...(tls && { tls }),
      ...(spec.credentials && { credentials: spec.credentials }),
      ...(spec.refusal && { refusal: spec.refusal }),
      allowCleartextPassword: globals['allow-cleartext-password'],
      dialTimeoutMs: callTimeoutMs(globals['dial-timeout']),
      keepaliveTimeMs: Math.max(KEEPALIVE_MIN_MS, globals['keepalive-time'].ms),
      keepaliveTimeoutMs: globals['keepalive-timeout'].ms,
      watchesAwaitMembers: true,
      onForeignEndpoint: (text) => io.err(`Warning: ${text}\n`),
      ...(globals.debug && { log: debugLog(io) }),
    });
  } catch (error) {
    if (error instanceof TypeError) throw badArgs(error.message);
    throw error;
  }
  const timeoutMs = callTimeoutMs(globals['command-timeout']);
  return {
    api: remote.api,
    concurrency: remote.concurrency,
    rangeStream: (request, options) => remote.rangeStream(request, options),
    mayUse: (url) => remote.mayUse(url),
    describeOutage: () => remote.describeOutage(),
    options: (signal) => (signal ? { timeoutMs, signal } : { timeoutMs }),
    close: () => remote.close(),
  };
}

/** etcd's clients never ping more often than this (docs/internals/etcd-behaviour.md#pings). */
const KEEPALIVE_MIN_MS = 10_000;

/** An endpoint without a scheme uses TLS if any TLS flag is given. */
export function parseAddress(endpoint: string, spec: ConnectSpec): string {
  if (/^(https?:\/\/|unixs?:)/.test(endpoint)) return endpoint;
  const secure = !spec.insecureTransport || spec.cacert !== '' || spec.cert !== '' || spec.skipVerify;
  return `${secure ? 'https' : 'http'}://${endpoint}`;
}

export function loadTls(spec: ConnectSpec) {
  if ((spec.cert === '') !== (spec.key === '')) {
    throw badArgs(`KeyFile and CertFile must both be present[key: ${spec.key}, cert: ${spec.cert}]`);
  }
  const [ca, cert, key] = [spec.cacert, spec.cert, spec.key].map(readIfNamed);
  const anything = ca || cert || spec.skipVerify || !spec.insecureTransport;
  if (!anything && spec.endpoints.every((endpoint) => !/^(https:|unixs:)/.test(endpoint))) return undefined;
  return {
    ...(ca && { ca }),
    ...(cert && { cert }),
    ...(key && { key }),
    ...(spec.skipVerify && { insecureSkipVerify: true }),
  };
}

function readIfNamed(path: string): string | undefined {
  if (path === '') return undefined;
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw badArgs(fileErrorText('open', path, error));
  }
}

/** Words a file error as Go does: `open x: no such file or directory`. */
export function fileErrorText(operation: string, path: string, error: unknown): string {
  const code = (error as NodeJS.ErrnoException).code ?? '';
  const text = FILE_ERRORS[code] ?? (error instanceof Error ? error.message : String(error));
  return `${operation} ${path}: ${text}`;
}

const FILE_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  EISDIR: 'is a directory',
  ENOTDIR: 'not a directory',
  ENOSPC: 'no space left on device',
  EROFS: 'read-only file system',
  EEXIST: 'file exists',
};

async function readCredentials(globals: Globals, io: Io): Promise<ConnectSpec['credentials']> {
  const { user, password, token } = globals;
  if (token !== '') {
    if (user !== '') throw badArgs('--token and --user cannot be combined: give only one of them');
    return { token };
  }
  if (user === '') return undefined;
  const login = parseLogin(user, password);
  if (login) return login;
  return { name: user, password: await readPassword('Password: ', io) };
}

/** Takes the password from its flag, or else from behind a colon in `user`. Returns `undefined` if neither has one. */
export function parseLogin(user: string, password: string): { name: string; password: string } | undefined {
  if (password !== '') return { name: user, password };
  const colon = user.indexOf(':');
  return colon < 0 ? undefined : { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

function debugLog(io: Io) {
  const write = (level: string) => (fields: object, message: string) =>
    io.err(`${JSON.stringify({ level, ts: new Date().toISOString(), msg: message, ...fields })}\n`);
  return { debug: write('debug'), warn: write('warn') };
}
