import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

/** Random access to the bytes of a file or of memory. */
export interface BoltSource {
  readonly size: number;
  /** `length` bytes from `position`; the caller stays within `size`. */
  read(position: number, length: number): Buffer;
  close(): void;
}

/** Reads a file synchronously, which is fine for the offline tools that read backups. */
export function fileSource(path: string): BoltSource {
  const fd = openSync(path, 'r');
  return {
    size: fstatSync(fd).size,
    read(position, length) {
      const bytes = Buffer.allocUnsafe(length);
      let filled = 0;
      while (filled < length) {
        const count = readSync(fd, bytes, filled, length - filled, position + filled);
        if (count === 0) throw new Error(`${path} became shorter while it was read`);
        filled += count;
      }
      return bytes;
    },
    close: () => closeSync(fd),
  };
}
