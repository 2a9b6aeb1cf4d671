import fs from 'node:fs';
import { dirname } from 'node:path';
import {
  type Done,
  type DoneWith,
  errorCode,
  type Fs,
  type FsFile,
  lacksDescriptors,
  type OpenMode,
} from './fs.ts';

const { O_CREAT, O_RDONLY, O_RDWR, O_TRUNC } = fs.constants;
// Where the platform has no O_DSYNC, O_SYNC does the same and a little more.
const O_DSYNC = fs.constants.O_DSYNC ?? fs.constants.O_SYNC ?? 0;

const FLAGS: Record<OpenMode, number> = {
  read: O_RDONLY,
  update: O_RDWR | O_DSYNC,
  create: O_RDWR | O_CREAT | O_TRUNC,
  createDurable: O_RDWR | O_CREAT | O_TRUNC | O_DSYNC,
};
const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
/** The delay between attempts while no file descriptor is free. */
const DESCRIPTOR_RETRY_MS = 20;
/** How long to wait for a descriptor before failing: a leader that cannot write must let another member lead. */
const DESCRIPTOR_PATIENCE_MS = 1000;

/** Tries again while no descriptor is free: connections come and go. */
function withDescriptor<T>(
  patienceMs: number,
  open: (done: (error: NodeJS.ErrnoException | null, value: T) => void) => void,
  done: (error: NodeJS.ErrnoException | null, value: T) => void,
): void {
  const untilMs = performance.now() + patienceMs;
  const attempt = (): void =>
    open((error, value) => {
      if (!lacksDescriptors(error) || performance.now() >= untilMs) return done(error, value);
      setTimeout(attempt, DESCRIPTOR_RETRY_MS);
    });
  attempt();
}

function plain(done: Done): (error: Error | null) => void {
  return (error) => (error ? done(error) : done());
}

function isDirectory(path: string): boolean {
  return fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

class NodeFile implements FsFile {
  readonly #fd: number;

  constructor(fd: number) {
    this.#fd = fd;
  }

  read(target: Uint8Array, position: number, done: DoneWith<number>): void {
    const step = (filled: number): void => {
      fs.read(this.#fd, target, filled, target.length - filled, position + filled, (error, count) => {
        if (error) done(error, undefined);
        else if (count === 0 || filled + count === target.length) done(undefined, filled + count);
        else step(filled + count);
      });
    };
    step(0);
  }

  write(bytes: Uint8Array, position: number, done: Done): void {
    const step = (written: number): void => {
      fs.write(this.#fd, bytes, written, bytes.length - written, position + written, (error, count) => {
        if (error) done(error);
        else if (written + count === bytes.length) done();
        else step(written + count);
      });
    };
    step(0);
  }

  sync(done: Done): void {
    fs.fsync(this.#fd, plain(done));
  }

  size(done: DoneWith<number>): void {
    fs.fstat(this.#fd, (error, stats) => (error ? done(error, undefined) : done(undefined, stats.size)));
  }

  close(done: Done): void {
    fs.close(this.#fd, plain(done));
  }
}

class NodeFs implements Fs {
  open(path: string, mode: OpenMode, done: DoneWith<FsFile>): void {
    withDescriptor<number>(
      DESCRIPTOR_PATIENCE_MS,
      (opened) => fs.open(path, FLAGS[mode], FILE_MODE, opened),
      (error, fd) => (error ? done(error, undefined) : done(undefined, new NodeFile(fd))),
    );
  }

  list(path: string, done: DoneWith<readonly string[]>): void {
    withDescriptor<string[]>(
      DESCRIPTOR_PATIENCE_MS,
      (listed) => fs.readdir(path, listed),
      (error, names) => (error ? done(error, undefined) : done(undefined, names)),
    );
  }

  makeDirectory(path: string, done: Done): void {
    const above = dirname(path);
    const make = (then: (error: NodeJS.ErrnoException | null) => void) =>
      fs.mkdir(path, { mode: DIRECTORY_MODE }, then);
    make((error) => {
      if (error?.code !== 'ENOENT' || above === path) return this.#made(path, error, done);
      // Retry only once: /proc, for example, reports ENOENT for every new directory, even if its parent exists.
      this.makeDirectory(above, (failure) =>
        failure ? done(failure) : make((again) => this.#made(path, again, done)),
      );
    });
  }

  #made(path: string, error: NodeJS.ErrnoException | null, done: Done): void {
    if (error && !isDirectory(path)) return done(error);
    // Sync even if the directory existed, since its creator may have been killed before the sync.
    this.syncDirectory(dirname(path), (failure) => {
      // If it existed and its parent cannot be synced (another file system or owner), somebody else created it.
      const isOthers = error !== null && failure !== undefined && errorCode(failure) !== 'EIO';
      done(isOthers ? undefined : failure);
    });
  }

  syncDirectory(path: string, done: Done): void {
    // A directory cannot be opened on Windows; its file system orders such changes itself.
    if (process.platform === 'win32') return this.defer(() => done());
    const sync = (openError: Error | null, fd: number): void => {
      if (openError) return done(openError);
      fs.fsync(fd, (syncError) => fs.close(fd, (closeError) => plain(done)(syncError ?? closeError ?? null)));
    };
    // Wait without a limit: the names have already changed, and that cannot be undone.
    withDescriptor<number>(Number.POSITIVE_INFINITY, (opened) => fs.open(path, O_RDONLY, opened), sync);
  }

  rename(from: string, to: string, done: Done): void {
    fs.rename(from, to, plain(done));
  }

  remove(path: string, done: Done): void {
    fs.rm(path, { force: true }, plain(done));
  }

  defer(run: () => void): void {
    queueMicrotask(run);
  }
}

/** The real file system. */
export const nodeFs: Fs = new NodeFs();
