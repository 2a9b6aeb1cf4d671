/** The keys of the secrets on a member's host. No command here drops a key that the cluster may need. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Environment, orElse } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { compareKeys, Keyring, readKeyFile } from '@muster/cli/secrets-keys';
import { SECRETS_KEY } from './files.ts';

export const HOST_KEY_FILE = `/etc/muster/${SECRETS_KEY}`;

/** A broken file has no key that could be lost. */
const readInstalled = (path: string): Keyring => orElse(() => readKeyFile(path), new Keyring());

/** Returns the keys of a host's folder, if it has any. Throws `CommandFailure` if it is older than what is installed. */
export function readFolderKeys(folder: string): Keyring | undefined {
  if (!existsSync(join(folder, SECRETS_KEY))) return undefined;

  const given = readKeyFile(join(folder, SECRETS_KEY));
  const { newest } = readInstalled(HOST_KEY_FILE);
  if (newest === undefined || given.has(newest)) return given;
  throw new CommandFailure(
    `The member was not installed, because this folder lacks the secrets key ${newest} of ${HOST_KEY_FILE}.\n` +
      "Copy the host's current folder here. If the cluster does not use that key, move the file away.",
  );
}

export type HostKeyOptions = {
  /** The path of further keys, or an empty text. */
  readonly keyFile: string;
  /** Whether a restore is refused if it lacks a key of the backup. */
  readonly needsKey: boolean;
};

type RestoredKeys = {
  /** The member's key file. */
  readonly path: string;
  /** What the restore says about the keys, if the backup needs any. */
  readonly line?: string;
  /** What the file is to hold, if that changes. */
  readonly keyring?: Keyring;
};

/** Compares the keys that a backup needs with the member's and the given ones. Throws `CommandFailure`. */
export function planRestoredKeys(
  needed: readonly string[],
  env: Environment,
  { keyFile, needsKey }: HostKeyOptions,
): RestoredKeys {
  const path = env.MUSTER_SECRETS_KEY_FILE || HOST_KEY_FILE;
  const installed = readInstalled(path);
  const given = keyFile === '' ? new Keyring() : readKeyFile(keyFile);
  if (needed.length === 0) return { path };

  // The member's own keys stay the newest, so the secrets are encrypted with them again.
  const keyring = installed.select([...needed.filter((id) => !installed.has(id)), ...installed.ids], given);
  const { fits, text } = compareKeys(needed, keyring, keyFile === '' ? path : `${path} with ${keyFile}`);
  if (!fits && needsKey)
    throw new CommandFailure(
      `${text}\nNothing was restored. Copy admin/secrets-key to this host, and name it in --secrets-key-file.\n` +
        'If the key is lost, --without-secrets-key restores everything else.',
    );

  const isChanged = keyring.ids.length > installed.ids.length;
  return { path, line: fits ? text : `Warning: ${text}`, ...(isChanged && { keyring }) };
}
