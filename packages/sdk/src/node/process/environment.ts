/** Reads the credentials and certificates that `connect()` takes from the environment when it gets no `endpoints`. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { credentialsFrom, type Environment, readPassword, reloading } from '@muster/base';
import { readTextFile } from '@muster/files';
import { MusterError } from '../../core/errors.ts';
import type { Auth } from '../../transport/login.ts';

/** TLS settings. Each value is the content of a PEM file. */
export type Tls = {
  /** The certificate authorities to trust, instead of Node's defaults. */
  readonly ca?: string | Uint8Array;
  /** The client certificate, for servers that require one. It needs `key` as well. Default: none. */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert`. Default: none. */
  readonly key?: string | Uint8Array;
};

const FILES = ['MUSTER_PASSWORD_FILE', 'MUSTER_TOKEN_FILE', 'MUSTER_CACERT', 'MUSTER_CERT', 'MUSTER_KEY'];

/** Copies the variables, so that they name the same files after the program has changed them or its working directory. */
function copyEnvironment(env: Environment): Environment {
  return { ...env, ...Object.fromEntries(FILES.map((name) => [name, env[name] && resolve(env[name])])) };
}

/**
 * The result's `password` or `token` follows its file. Throws `BAD_REQUEST` if the variables are incomplete or
 * contradict each other.
 */
export function readAuth(given: Environment): Auth | undefined {
  const env = copyEnvironment(given);
  const secret = (name: string) => reloading(() => readPassword(env, name, readTextFile, wrong));
  const user = env.MUSTER_USER;
  const password = secret('MUSTER_PASSWORD');
  const token = secret('MUSTER_TOKEN');
  if (token() && user) throw wrong('MUSTER_TOKEN and MUSTER_USER are both set: expected one of them');
  const auth = credentialsFrom(user, password, token);
  if (auth) return auth;
  if (!user) {
    if (password()) throw wrong('a password is set without a user name: set MUSTER_USER');
    return undefined;
  }
  const colon = user.indexOf(':');
  if (colon < 0) throw wrong(`user ${user} has no password: set MUSTER_PASSWORD or MUSTER_PASSWORD_FILE`);
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

/** The returned function follows the files. While they are half replaced, it keeps their former contents. */
export function createTlsReader(given: Environment): () => Tls {
  const env = copyEnvironment(given);
  return reloading<Tls>((last) => {
    const tls = readTls(env);
    if (!last) return tls;
    const isWhole = Object.values(tls).every((pem) => pem.includes('-----END'));
    if (!isWhole || isDeepStrictEqual(tls, last)) return last;
    // This throws if the key belongs to another certificate.
    process.getBuiltinModule('node:tls').createSecureContext(tls);
    return tls;
  });
}

function readTls(env: Environment): Record<string, string> {
  const ca = readNamedFile(env, 'MUSTER_CACERT');
  const cert = readNamedFile(env, 'MUSTER_CERT');
  const key = readNamedFile(env, 'MUSTER_KEY');
  if ((cert === undefined) !== (key === undefined)) {
    throw wrong('a certificate and its key belong together: set both MUSTER_CERT and MUSTER_KEY, or neither');
  }
  return { ...(ca !== undefined && { ca }), ...(cert !== undefined && key !== undefined && { cert, key }) };
}

function readNamedFile(env: Environment, variable: string): string | undefined {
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
