import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setRecent } from '@muster/base';
import { KvError } from '@muster/contract';
import type { SignedTokens, TokenClaims } from '@muster/member';
import { StartRefused } from '@muster/process';
import { errors, jwtVerify, SignJWT } from 'jose';
import type { JwtOptions } from './token-options.ts';

/** The size of the cache that saves verifying a token's signature on every call. */
const VERIFIED_MAX = 8192;
/** The library ignores spaces and padding in a signature, so one token could be sent in endless, long spellings. */
const COMPACT_FORM = /^[\w-]+\.[\w-]+\.[\w-]+$/;

type Verified = { readonly claims: TokenClaims; readonly endMs: number };
type Keys = { readonly verifying: KeyObject; readonly signing: KeyObject | undefined };

/**
 * Issues and verifies JWTs with etcd's claims `username`, `revision` and `exp`, and with `muster_epoch`, which etcd
 * ignores. Issuing needs a private key.
 */
export class JwtTokens implements SignedTokens {
  readonly #options: JwtOptions;
  readonly #keys: Keys;
  readonly #verified = new Map<string, Verified>();

  private constructor(options: JwtOptions, keys: Keys) {
    this.#options = options;
    this.#keys = keys;
  }

  /** Reads the keys and checks that they belong together. Throws `StartRefused`. */
  static async open(options: JwtOptions): Promise<JwtTokens> {
    const keys = await readKeys(options);
    const tokens = new JwtTokens(options, keys);
    try {
      const tried = keys.signing && (await tokens.sign({ username: 'root', revision: 1 }));
      if (tried !== undefined && (await tokens.verify(tried)) === undefined) {
        throw new Error('pub-key does not belong to priv-key');
      }
    } catch (error) {
      throw new StartRefused(`--auth-token: ${options.method}: ${(error as Error).message}`);
    }
    return tokens;
  }

  async sign({ username, revision, epoch }: TokenClaims): Promise<string> {
    const { signing } = this.#keys;
    if (!signing) {
      const detail = 'this member has no private key to sign tokens with';
      throw new KvError('AUTH_FAILED', { detail });
    }
    const exp = Math.ceil((Date.now() + this.#options.ttlMs) / 1000);
    const token = await new SignJWT({ username, revision, muster_epoch: epoch })
      .setProtectedHeader({ alg: this.#options.method, typ: 'JWT' })
      .setExpirationTime(exp)
      .sign(signing);
    const claims = { username, revision, ...(epoch !== undefined && { epoch }) };
    setRecent(this.#verified, token, { claims, endMs: exp * 1000 }, VERIFIED_MAX);
    return token;
  }

  recall(token: string): TokenClaims | undefined {
    const known = this.#verified.get(token);
    if (known === undefined) return undefined;
    if (known.endMs > Date.now()) return known.claims;
    this.#verified.delete(token);
    return undefined;
  }

  async verify(token: string): Promise<TokenClaims | undefined> {
    if (!COMPACT_FORM.test(token)) return undefined;
    try {
      const { payload } = await jwtVerify(token, this.#keys.verifying, {
        algorithms: [this.#options.method],
      });
      const { username, revision, exp, muster_epoch: epoch } = payload;
      if (typeof username !== 'string' || !Number.isSafeInteger(revision)) return undefined;
      if (epoch !== undefined && typeof epoch !== 'string') return undefined;
      const claims = { username, revision: revision as number, ...(epoch !== undefined && { epoch }) };
      const endMs = exp === undefined ? Number.POSITIVE_INFINITY : exp * 1000;
      setRecent(this.#verified, token, { claims, endMs }, VERIFIED_MAX);
      return claims;
    } catch (error) {
      if (error instanceof errors.JOSEError) return undefined;
      throw error;
    }
  }
}

async function readKeys({ method, publicKeyFile, privateKeyFile }: JwtOptions): Promise<Keys> {
  if (method.startsWith('HS')) {
    const secret = await readKey('priv-key', privateKeyFile, createSecretKey);
    return { verifying: secret as KeyObject, signing: secret };
  }
  const signing = await readKey('priv-key', privateKeyFile, createPrivateKey);
  const verifying = await readKey('pub-key', publicKeyFile, createPublicKey);
  return { verifying: verifying ?? createPublicKey(signing as KeyObject), signing };
}

/** Returns `undefined` without a path. An error names the file but reveals none of its content. */
async function readKey(option: string, path: string | undefined, parse: (content: Buffer) => KeyObject) {
  if (path === undefined) return undefined;
  const content = await readFile(path).catch(({ message }: Error) => {
    throw new StartRefused(`--auth-token: cannot read ${option}: ${message}`);
  });
  try {
    return parse(content);
  } catch {
    throw new StartRefused(`--auth-token: ${option} ${path} holds no key that can be read; expected PEM`);
  }
}
