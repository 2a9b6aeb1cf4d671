/**
 * The file system port of the log and the snapshots. It uses callbacks so that a simulated disk can be stepped
 * synchronously. No callback runs inside the call that takes it. Errors carry Node's `code` ('ENOSPC', 'EIO').
 */
export type Done = (error?: Error) => void;
export type DoneWith<T> = (error: Error | undefined, value: T | undefined) => void;

export type OpenMode =
  /** An existing file, to read. */
  | 'read'
  /** An existing file, to read and write; every write is durable when it completes (O_DSYNC). */
  | 'update'
  /** A new or emptied file, to read and write; writes are durable after `sync`. */
  | 'create'
  /** A new or emptied file, to read and write; every write is durable when it completes (O_DSYNC). */
  | 'createDurable';

export interface FsFile {
  /** Fills `target` from `position`; fewer bytes only at the end of the file. */
  read(target: Uint8Array, position: number, done: DoneWith<number>): void;
  /** Writes all of `bytes` or fails; after a failure any part of them may have been written. */
  write(bytes: Uint8Array, position: number, done: Done): void;
  sync(done: Done): void;
  size(done: DoneWith<number>): void;
  close(done: Done): void;
}

export interface Fs {
  open(path: string, mode: OpenMode, done: DoneWith<FsFile>): void;
  /** Names in a directory, in no particular order. */
  list(path: string, done: DoneWith<readonly string[]>): void;
  /** Durably creates the directory and its parents. Existing ones are fine. */
  makeDirectory(path: string, done: Done): void;
  /** Makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string, done: Done): void;
  /** Replaces `to` atomically. */
  rename(from: string, to: string, done: Done): void;
  /** Removes a file; one that is not there is fine. */
  remove(path: string, done: Done): void;
  /** Runs `run` soon, not from inside this call. */
  defer(run: () => void): void;
}

/** Whether the disk or a quota is full. The operation can be retried once there is room. */
export function isFull(error: unknown): boolean {
  const code = errorCode(error);
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EFBIG';
}

/** Whether the process or the machine has run out of file descriptors. */
export function lacksDescriptors(error: unknown): boolean {
  const code = errorCode(error);
  return code === 'EMFILE' || code === 'ENFILE';
}

export function errorCode(error: unknown): string | undefined {
  const code = (error as { readonly code?: unknown } | undefined)?.code;
  return typeof code === 'string' ? code : undefined;
}

/** Awaits a call that completes by callback: `await called((done) => fs.list(path, done))`. */
export function called<T = void>(run: (done: (error?: Error, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    run((error, value) => (error ? reject(error) : resolve(value as T)));
  });
}

/** Opens a file for `use`, and closes it afterwards. */
export async function withFile<T>(
  fs: Fs,
  path: string,
  mode: OpenMode,
  use: (file: FsFile) => Promise<T>,
): Promise<T> {
  const file = await called<FsFile>((done) => fs.open(path, mode, done));
  try {
    return await use(file);
  } finally {
    await called((done) => file.close(done));
  }
}

/** Removes the files in `directory` whose names match, and returns whether there were any. */
export async function removeMatching(
  fs: Fs,
  directory: string,
  matches: (name: string) => boolean,
): Promise<boolean> {
  const names = (await called<readonly string[]>((done) => fs.list(directory, done))).filter(matches);
  for (const name of names) await called((done) => fs.remove(`${directory}/${name}`, done));
  return names.length > 0;
}

/** Writes a whole file and makes it durable under its name: a crash leaves the old content or the new. */
export async function writeFileAtomic(
  fs: Fs,
  directory: string,
  name: string,
  bytes: Uint8Array,
): Promise<void> {
  const temporary = `${directory}/${name}.tmp`;
  await withFile(fs, temporary, 'create', async (file) => {
    await called((done) => file.write(bytes, 0, done));
    await called((done) => file.sync(done));
  });
  await called((done) => fs.rename(temporary, `${directory}/${name}`, done));
  await called((done) => fs.syncDirectory(directory, done));
}

/** Reads a file into memory of its own, or only its first `bytesMax` bytes. */
export function readFile(fs: Fs, path: string, bytesMax?: number): Promise<Buffer> {
  return withFile(fs, path, 'read', async (file) => {
    const bytes = Buffer.allocUnsafeSlow(bytesMax ?? (await called<number>((done) => file.size(done))));
    return bytes.subarray(0, await called<number>((done) => file.read(bytes, 0, done)));
  });
}

/** Runs `use`, and once more after making `directory` again if it was missing. Cleaning tools remove empty ones. */
export async function inDirectory<T>(fs: Fs, directory: string, use: () => Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error;
    await called((done) => fs.makeDirectory(directory, done));
    return use();
  }
}
