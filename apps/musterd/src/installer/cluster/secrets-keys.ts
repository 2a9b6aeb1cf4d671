/** The keys of the secrets in the cluster's folder, and their rotation. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import { Keyring, readKeyFile } from '@muster/cli/secrets-keys';
import { replaceFile, SECRETS_KEY } from './files.ts';

/** This file in `admin/` exists from the addition of a key until its predecessor is retired. */
const ROTATION = 'secrets-key-rotation';

export class FolderKeys {
  /** The administrator's copy. */
  readonly path: string;
  readonly #marker: string;
  readonly #listHostFolders: () => string[];

  constructor(admin: string, listHostFolders: () => string[]) {
    this.path = join(admin, SECRETS_KEY);
    this.#marker = join(admin, ROTATION);
    this.#listHostFolders = listHostFolders;
  }

  get isRotating(): boolean {
    return existsSync(this.#marker);
  }

  /** Returns every key that the cluster has had. A folder of an earlier release has none. */
  readAll(): Keyring {
    if (existsSync(this.path)) return readKeyFile(this.path);

    const left = this.#listHostFolders()
      .map((folder) => join(folder, SECRETS_KEY))
      .find(existsSync);
    if (left === undefined) return new Keyring();
    throw new CommandFailure(
      `${this.path} is missing: put it back from your copy, or else copy ${left} there`,
    );
  }

  /** Writes a first key for a cluster that has no members yet. */
  create(): void {
    replaceFile(this.path, new Keyring().withNewKey().format());
  }

  /** Adds a key, which the hosts get beside the one that they have. */
  beginRotation(): void {
    const keys = this.readAll().withNewKey();
    replaceFile(this.#marker, '');
    replaceFile(this.path, keys.format());
    this.writeHosts();
  }

  /** Leaves the hosts only the newest key. */
  endRotation(): void {
    rmSync(this.#marker);
    this.writeHosts();
  }

  writeHosts(): void {
    for (const folder of this.#listHostFolders()) this.writeHost(folder);
  }

  writeHost(folder: string): void {
    const all = this.readAll();
    const used = all.ids.slice(this.isRotating ? -2 : -1);
    if (used.length > 0) replaceFile(join(folder, SECRETS_KEY), all.select(used).format());
  }
}
