import { createHmac, randomBytes, randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { Refusals } from '@muster/admission';
import type { AuthPorts, MemberLog, PasswordHasher } from '@muster/member';
import type { Config } from '../config/config.ts';
import { parseTokenOptions } from './token-options.ts';

const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** Provides the member with password hashing, secure randomness and, if configured, JWT. */
export async function openAuthPorts(
  config: Config['auth'],
  log: MemberLog,
  refusals?: Refusals,
): Promise<AuthPorts> {
  const options = parseTokenOptions(config.token);
  const common = {
    passwords: bcryptHasher(config.bcryptCost),
    legacy: config.legacy,
    randomText,
    log,
    ...(refusals && { refusals }),
  };
  if (options.type === 'simple') return common;
  const { JwtTokens } = await import('./jwt-tokens.ts');
  return { ...common, signedTokens: await JwtTokens.open(options) };
}

/** Loading bcrypt on first use shortens the start. */
const bcrypt = () => import('@node-rs/bcrypt');

/** Runs bcrypt on the thread pool. Digests use a random key that lasts as long as the process. */
export function bcryptHasher(cost: number): PasswordHasher {
  const key = randomBytes(32);
  return {
    // The WAL's syncs share the pool's four threads, and the event loop needs a core.
    atOnce: availableParallelism() > 2 ? 2 : 1,
    // Go's bcrypt writes this version, so etcd can read the hash after a restore.
    hash: async (password) => (await bcrypt()).hash(password, { cost, version: '2a' }),
    // A restored backup may contain an invalid hash, which matches no password.
    verify: async (password, hashed) => (await bcrypt()).verify(password, hashed),
    digest: (text) => createHmac('sha256', key).update(text).digest('base64'),
  };
}

function randomText(letters: number): string {
  let text = '';
  for (let i = 0; i < letters; i++) text += LETTERS[randomInt(LETTERS.length)];
  return text;
}
