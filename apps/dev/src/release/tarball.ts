/** Writes tarballs whose bytes depend only on the names and contents of their files, unlike those of `tar` and `npm pack`. */
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';

const BLOCK_BYTES = 512;
/** npm gives this time to all files, because some tools take a time of 0 for a missing file. */
const MODIFIED_SECONDS = Date.UTC(1985, 9, 26, 8, 15) / 1000;

const formatOctal = (value: number, digits: number) => `${value.toString(8).padStart(digits, '0')}\0`;

/** Writes a folder's files, except hidden ones, below the name `top`. Throws if a path has more than 100 bytes. */
export function writeTarball(tarball: string, folder: string, top: string): void {
  const paths = globSync('**', { cwd: folder }).filter((path) => statSync(join(folder, path)).isFile());
  const entries = paths.sort().map((path) => encodeEntry(`${top}/${path}`, readFileSync(join(folder, path))));
  const compressed = gzipSync(Buffer.concat([...entries, Buffer.alloc(2 * BLOCK_BYTES)]), { level: 9 });
  // This byte of gzip's header names the operating system, and 255 means an unknown one.
  compressed[9] = 255;
  writeFileSync(tarball, compressed);
}

/** Encodes a file in POSIX's ustar format. Its owner is root, and it is executable if it begins with `#!`. */
function encodeEntry(path: string, content: Buffer): Buffer {
  if (Buffer.byteLength(path) > 100) throw new Error(`${path} is too long for a tar header`);
  const entry = Buffer.alloc(BLOCK_BYTES * (1 + Math.ceil(content.length / BLOCK_BYTES)));
  const mode = content.toString('latin1', 0, 2) === '#!' ? 0o755 : 0o644;
  entry.write(path);
  entry.write(formatOctal(mode, 7) + formatOctal(0, 7) + formatOctal(0, 7), 100);
  entry.write(formatOctal(content.length, 11) + formatOctal(MODIFIED_SECONDS, 11), 124);
  // The checksum counts its own field as spaces. The type `0`, a regular file, follows it.
  entry.write(`${' '.repeat(8)}0`, 148);
  entry.write('ustar\x0000', 257);
  const checksum = entry.subarray(0, BLOCK_BYTES).reduce((sum, byte) => sum + byte);
  entry.write(formatOctal(checksum, 6), 148);
  content.copy(entry, BLOCK_BYTES);
  return entry;
}
