import type { Done, DoneWith, Fs, FsFile, OpenMode } from '@muster/disk';
import { type SimDisk, SimFile } from './disk.ts';
import type { SimProcess } from './process.ts';
import type { Scheduler } from './scheduler.ts';

function failure(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}

function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

/** The `Fs` port for one run of a process, on a simulated disk. */
export class SimFs implements Fs {
  readonly #disk: SimDisk;
  readonly #process: SimProcess;
  readonly #scheduler: Scheduler;

  constructor(disk: SimDisk, process: SimProcess, scheduler: Scheduler) {
    this.#disk = disk;
    this.#process = process;
    this.#scheduler = scheduler;
  }

  get dead(): boolean {
    return this.#process.dead;
  }

  open(path: string, mode: OpenMode, done: DoneWith<FsFile>): void {
    this.#soon(() => {
      const disk = this.#disk;
      let file = disk.names.get(path);
      if (mode === 'read' || mode === 'update') {
        if (!file) return done(failure('ENOENT', path), undefined);
      } else if (file) {
        file.truncate();
      } else {
        const made = new SimFile();
        file = made;
        disk.change(directoryOf(path), (names) => names.set(path, made));
      }
      const isDurable = mode === 'update' || mode === 'createDurable';
      done(undefined, new OpenFile(this, disk, file, isDurable));
    });
  }

  list(path: string, done: DoneWith<readonly string[]>): void {
    this.#soon(() => {
      const inside = [...this.#disk.names.keys()].filter((name) => directoryOf(name) === path);
      done(
        undefined,
        inside.map((name) => name.slice(path.length + 1)),
      );
    });
  }

  makeDirectory(_path: string, done: Done): void {
    this.#soon(() => done());
  }

  syncDirectory(path: string, done: Done): void {
    this.later(1, () => {
      this.#disk.syncDirectory(path);
      return done;
    });
  }

  rename(from: string, to: string, done: Done): void {
    this.#soon(() => {
      const file = this.#disk.names.get(from);
      if (!file) return done(failure('ENOENT', from));
      this.#disk.change(directoryOf(to), (names) => {
        names.delete(from);
        names.set(to, file);
      });
      done();
    });
  }

  remove(path: string, done: Done): void {
    this.#soon(() => {
      if (this.#disk.names.has(path)) this.#disk.change(directoryOf(path), (names) => names.delete(path));
      done();
    });
  }

  defer(run: () => void): void {
    this.#process.defer(run);
  }

  /** The disk keeps working while the process is paused. `effect` returns the callback for the process. */
  later(maxMs: number, effect: () => Done): void {
    this.#scheduler.at(this.#disk.prng.int(0, maxMs), () => {
      if (this.#process.dead) return;
      const done = effect();
      this.#process.run(() => done());
    });
  }

  #soon(run: () => void): void {
    this.#scheduler.defer(() => this.#process.run(run));
  }
}

class OpenFile implements FsFile {
  readonly #fs: SimFs;
  readonly #disk: SimDisk;
  readonly #file: SimFile;
  readonly #isDurable: boolean;

  constructor(fs: SimFs, disk: SimDisk, file: SimFile, isDurable: boolean) {
    this.#fs = fs;
    this.#disk = disk;
    this.#file = file;
    this.#isDurable = isDurable;
  }

  read(target: Uint8Array, position: number, done: DoneWith<number>): void {
    const bytes = this.#file.cache.copy(target, 0, position);
    this.#fs.defer(() => done(undefined, bytes));
  }

  write(bytes: Uint8Array, position: number, done: Done): void {
    // A callback that was running at the kill runs to its end, but must not reach the disk.
    if (this.#fs.dead) return;
    const copy = Buffer.from(bytes);
    const { temper, prng } = this.#disk;
    if (!this.#isDurable) {
      this.#fs.later(0, () => {
        if (temper.full) {
          this.#disk.hasBeenFull = true;
          return () => done(failure('ENOSPC', 'the disk said so'));
        }
        this.#file.writeCached(position, copy);
        return done;
      });
      return;
    }
    const write = this.#disk.begin(this.#file, position, copy);
    this.#fs.later(temper.writeMs, () => {
      const code = temper.full ? 'ENOSPC' : prng.chance(temper.failing) ? 'EIO' : undefined;
      if (code === undefined) {
        this.#disk.complete(write);
        return done;
      }
      this.#disk.fail(write);
      if (code === 'EIO') this.#disk.hasFailed = true;
      else this.#disk.hasBeenFull = true;
      return () => done(failure(code, 'the disk said so'));
    });
  }

  sync(done: Done): void {
    const { temper, prng } = this.#disk;
    this.#fs.later(temper.writeMs, () => {
      if (prng.chance(temper.failing)) {
        this.#disk.hasFailed = true;
        return () => done(failure('EIO', 'the disk said so'));
      }
      this.#file.sync();
      return done;
    });
  }

  size(done: DoneWith<number>): void {
    const bytes = this.#file.cache.length;
    this.#fs.defer(() => done(undefined, bytes));
  }

  close(done: Done): void {
    this.#fs.defer(() => done());
  }
}
