import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from './at-exit.ts';

let file: string | undefined;

/** Returns the `--secrets-key-file` that all members and gateways of this test's process have by default. */
export function getSecretsKeyFile(): string {
  if (file !== undefined) return file;

  file = join(temporaryDirectory('secrets-key'), 'secrets-key');
  writeFileSync(file, randomBytes(32).toString('hex'));
  return file;
}
