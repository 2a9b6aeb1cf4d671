/** The private folder with the files of one instance, or of one check. */
import {
  chmodSync,
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  futimesSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { orElse } from '@muster/base';
import { removeAtExit } from '@muster/cli/watchdog';

/** The content of each file, by its path within the folder. */
export type Files = ReadonlyMap<string, string | Uint8Array>;

export class PrivateFolder {
  /** systemd removes a unit's `RuntimeDirectory` also when it kills the watchdog. */
  readonly path = resolve(
    process.env.RUNTIME_DIRECTORY?.split(':')[0] || tmpdir(),
    `musterd-config-${crypto.randomUUID()}`,
  );
  readonly #release = removeAtExit(this.path);
  readonly #written = new Map<string, string | Uint8Array>();
  /** While this is open, no other folder gets the same inode. */
  #descriptor: number | undefined;

  /** Replaces each file that differs or has gone, atomically. Throws an error of the file system. */
  write(files: Files): void {
    if (!this.#isIntact()) this.#create();

    for (const [name, content] of files) {
      const path = join(this.path, name);
      const isCurrent =
        isDeepStrictEqual(this.#written.get(name), content) && lstatSync(path, { throwIfNoEntry: false });
      if (!isCurrent) replaceFile(path, content);
      this.#written.set(name, content);
    }
  }

  /** Lists the files that have been read since they were written. A file system that keeps no times of access lists none. */
  listRead(): string[] {
    const wasRead = (name: string) => orElse(() => lstatSync(join(this.path, name)).atimeMs > 0, false);
    return [...this.#written.keys()].filter(wasRead);
  }

  /** Lets a program that has given up root read its files again. The folders stay root's, so that user cannot redirect a later write. */
  handOver(uid: number): void {
    if (!this.#isIntact()) return;

    for (const name of this.#written.keys()) {
      const folders = name.split('/').map((_, depth, parts) => join(this.path, ...parts.slice(0, depth)));
      const path = join(this.path, name);
      // The program's command has arranged the owners of any other.
      if (![...folders, path].every(isOwnedByRoot)) continue;

      for (const folder of folders) chmodSync(folder, lstatSync(folder).mode | 0o111);
      lchownSync(path, uid, -1);
    }
  }

  /** If this fails, the watchdog tries again when the process ends. */
  remove(): void {
    this.#close();
    orElse(() => {
      rmSync(this.path, { recursive: true, force: true });
      this.#release();
    }, undefined);
  }

  /** Systems remove old temporary folders, and another user could then create one of the same name. */
  #isIntact(): boolean {
    if (this.#descriptor === undefined) return false;
    return lstatSync(this.path, { throwIfNoEntry: false })?.ino === fstatSync(this.#descriptor).ino;
  }

  #create(): void {
    this.#close();
    mkdirSync(this.path, { mode: 0o700 });
    this.#descriptor = openSync(this.path, 'r');
  }

  #close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

const isOwnedByRoot = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false })?.uid === 0;

/** A new file is for its owner alone. A replaced one keeps the owner and the mode that the program's command may have given it. */
function replaceFile(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const before = lstatSync(path, { throwIfNoEntry: false });
  const temporary = join(dirname(path), `.${crypto.randomUUID()}`);
  const descriptor = openSync(temporary, 'wx', 0o600);
  try {
    writeFileSync(descriptor, content);
    // The next read sets the time of access, also with the usual mount option `relatime`.
    futimesSync(descriptor, 0, new Date());
    if (before?.isFile()) {
      fchownSync(descriptor, before.uid, before.gid);
      fchmodSync(descriptor, before.mode & 0o777);
    }
    renameSync(temporary, path);
  } finally {
    closeSync(descriptor);
    rmSync(temporary, { force: true });
  }
}
