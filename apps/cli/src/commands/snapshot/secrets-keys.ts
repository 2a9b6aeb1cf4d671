/** Tells a restore whether a key file opens the secrets of its backup. */
import { Keyring } from '@muster/store-access/keyring';
import { CommandFailure } from '../../process/failure.ts';
import { readInputFile } from '../../process/input-file.ts';

export { Keyring };

/** Throws `CommandFailure`. */
export function readKeyFile(path: string): Keyring {
  const text = readInputFile(path);
  try {
    return Keyring.parse(text);
  } catch (error) {
    throw new CommandFailure(`${path}: ${(error as Error).message}`);
  }
}

/** Returns a sentence on the keys that a backup needs and those that `source` has, and whether they fit. */
export function compareKeys(needed: readonly string[], keyring: Keyring, source: string) {
  const missing = needed.filter((id) => !keyring.has(id));
  const fits = missing.length === 0;
  const text = fits
    ? `The secrets key fits: ${source} has ${needed.join(', ')}.`
    : `The secrets key does not fit: the backup needs ${missing.join(', ')}, and ${source} has ${keyring.ids.join(', ') || 'no key'}.`;
  return { fits, text };
}

/** Returns what `snapshot restore` says about the key file at `path`, which may be empty. Throws `CommandFailure` if that does not fit. */
export function checkKeyFile(needed: readonly string[], path: string): string[] {
  const keyring = path === '' ? undefined : readKeyFile(path);
  if (needed.length === 0) return [];
  if (!keyring)
    return [
      `Warning: the backup's secrets need the key ${needed.join(', ')}, which no backup has. Start the member with --secrets-key-file.`,
      'A single member has kept that file as secrets-key in its former data directory, and a project as .muster/secrets-key.',
    ];

  const { fits, text } = compareKeys(needed, keyring, path);
  if (fits) return [text];
  throw new CommandFailure(`${text} Nothing was restored.`);
}
