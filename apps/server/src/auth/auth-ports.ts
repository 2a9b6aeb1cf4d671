import { createHmac, randomBytes, randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { Refusals } from '@muster/base';
import type { AuthPorts, MemberLog, PasswordHasher } from '@muster/member';
import type { Config } from '../config/config.ts';
import { JwtTokens } from './jwt-tokens.ts';
import { tokenOptions } from './token-options.ts';

const LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** Authentication on a real machine: bcrypt on the thread pool, letters out of the system's random numbers. */
export async function openAuthPorts(
  config: Config['auth'],
  log: MemberLog,
  refusals?: Refusals,
): Promise<AuthPorts> {
  const options = tokenOptions(config.token);
  const common = {
    passwords: bcryptHasher(config.bcryptCost),
    legacy: config.legacy,
    randomText,
    log,
    ...(refusals && { refusals }),
  };
  return options.type === 'simple' ? common : { ...common, signedTokens: await JwtTokens.open(options) };
}

/** Loaded by the first who needs it: a member starts sooner without. */
const bcrypt = () => import('@node-rs/bcrypt');

/** bcrypt away from the thread that serves, and digests with a key that is new in each process. */
export function bcryptHasher(cost: number): PasswordHasher {
  const key = randomBytes(32);
  return {
    // The pool has four threads, which syncs of the log need, too. One processor is left to whoever serves.
    atOnce: availableParallelism() > 2 ? 2 : 1,
    // Text as Go's bcrypt writes it, so that etcd reads it after a restore.
    hash: async (password) => (await bcrypt()).hash(password, { cost, version: '2a' }),
    // A text that is no hash is no password's: it came out of a backup, not from here.
    verify: async (password, hashed) => (await bcrypt()).verify(password, hashed),
    digest: (text) => createHmac('sha256', key).update(text).digest('base64'),
  };
}

function randomText(letters: number): string {
  let text = '';
  for (let i = 0; i < letters; i++) text += LETTERS[randomInt(LETTERS.length)];
  return text;
}
