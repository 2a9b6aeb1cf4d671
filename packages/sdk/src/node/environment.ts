/** Reads the credentials and certificates that `connect()` takes from the environment when it gets no `endpoints`. */
import { readFileSync } from 'node:fs';
import { passwordOf } from '@muster/base';
import { MusterError } from '../core/errors.ts';
import type { Auth } from '../core/login.ts';

/** TLS settings. Each value is the content of a PEM file. */
export type Tls = {
  /** The certificate authorities to trust, instead of Node's defaults. */
  readonly ca?: string | Uint8Array;
  /** The client certificate, for servers that require one. It needs `key` as well. */
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
};

type Environment = Readonly<Record<string, string | undefined>>;

/** Throws `BAD_REQUEST` if the variables are incomplete or contradict each other. */
export function authOf(env: Environment): Auth | undefined {
  const { MUSTER_USER: user, MUSTER_TOKEN: token } = env;
  const password = passwordOf(env, 'MUSTER_PASSWORD', readFileSync, wrong);
  if (token) {
    if (user) throw wrong('MUSTER_TOKEN and MUSTER_USER are both set: expected one of them');
    return { token };
  }
  if (!user) {
    if (password) throw wrong('a password is set without a user name: set MUSTER_USER');
    return undefined;
  }
  if (password) return { name: user, password };
  const colon = user.indexOf(':');
  if (colon < 0) throw wrong(`user ${user} has no password: set MUSTER_PASSWORD or MUSTER_PASSWORD_FILE`);
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

export function tlsOf(env: Environment): Tls | undefined {
  const ca = fileOf(env, 'MUSTER_CACERT');
  const cert = fileOf(env, 'MUSTER_CERT');
  const key = fileOf(env, 'MUSTER_KEY');
  if ((cert === undefined) !== (key === undefined)) {
    throw wrong('a certificate and its key belong together: set both MUSTER_CERT and MUSTER_KEY, or neither');
  }
  if (ca === undefined && cert === undefined) return undefined;
  return { ...(ca !== undefined && { ca }), ...(cert !== undefined && key !== undefined && { cert, key }) };
}

function fileOf(env: Environment, variable: string): string | undefined {
  const path = env[variable];
  if (!path) return undefined;
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    throw wrong(`${variable}: ${(cause as Error).message}`, cause);
  }
}

function wrong(message: string, cause?: unknown): MusterError {
  return new MusterError('BAD_REQUEST', message, { cause });
}
