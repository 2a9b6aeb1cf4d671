import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from './at-exit.ts';

/** Writes a new secret, and returns the flag that gives it to a member or a gateway. */
export function createTokenSecretFlag(): string {
  const file = join(temporaryDirectory('token-secret'), 'secret');
  writeFileSync(file, randomBytes(32).toString('hex'));
  return `--token-secret-file=${file}`;
}
