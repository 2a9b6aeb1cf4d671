import { readFileSync } from 'node:fs';
import { getSystemErrorMap } from 'node:util';
import { decodeText, EncodingError } from '@muster/contract';

/** A file that is missing, is forbidden or is not UTF-8. The message names the file and the cause. */
export class UnreadableFile extends Error {
  override readonly name = 'UnreadableFile';
}

/** Returns the text without a byte order mark. `name` is what messages call the file. Throws an `UnreadableFile`. */
export function readTextFile(path: string, name = path): string {
  try {
    return decodeText(readFileSync(path), name);
  } catch (cause) {
    if (cause instanceof EncodingError) throw new UnreadableFile(cause.message, { cause });

    const { errno = 0, message } = cause as NodeJS.ErrnoException;
    const [, reason = message] = getSystemErrorMap().get(errno) ?? [];
    throw new UnreadableFile(`cannot read ${name}: ${reason}`, { cause });
  }
}
