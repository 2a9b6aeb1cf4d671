import { dirname } from 'node:path';
import { called, type Fs, type FsFile } from './fs.ts';

/** A temporary file that is renamed once it is complete. */
export class TempFile {
  readonly #fs: Fs;
  readonly #file: FsFile;
  readonly #path: string;
  readonly #target: string;
  readonly #onSync: (seconds: number) => void;
  #closed = false;
  /** True once the file is published or discarded. */
  #over = false;
  bytes = 0;

  constructor(fs: Fs, file: FsFile, path: string, target: string, onSync: (seconds: number) => void) {
    this.#fs = fs;
    this.#file = file;
    this.#path = path;
    this.#target = target;
    this.#onSync = onSync;
  }

  async write(chunk: Uint8Array): Promise<void> {
    await called((done) => this.#file.write(chunk, this.bytes, done));
    this.bytes += chunk.length;
  }

  async publish(): Promise<void> {
    try {
      const startedMs = performance.now();
      await called((done) => this.#file.sync(done));
      this.#onSync((performance.now() - startedMs) / 1000);
      await this.#close();
      await called((done) => this.#fs.rename(this.#path, this.#target, done));
    } catch (error) {
      await this.discard();
      throw error;
    }
    this.#over = true;
    await called((done) => this.#fs.syncDirectory(dirname(this.#target), done));
  }

  async discard(): Promise<void> {
    if (this.#over) return;
    this.#over = true;
    await this.#close();
    await called((done) => this.#fs.remove(this.#path, done));
  }

  /** Closes at most once, because the descriptor's number may have been reused. */
  async #close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await called((done) => this.#file.close(done));
  }
}
