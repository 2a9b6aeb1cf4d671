/** Reads the texts that commands are given. */
import { buffer } from 'node:stream/consumers';
import { decodeText, EncodingError } from '@muster/contract';
import { readTextFile } from '@muster/files';
import { CommandFailure, Exit } from './failure.ts';
import type { Io } from './io.ts';

const STANDARD_INPUT = 'standard input';

/** Reads a file, or standard input for `-`. `name` is what messages call it. */
export async function readInput(
  path: string,
  io: Io,
): Promise<{ readonly text: string; readonly name: string }> {
  if (path !== '-') return { text: readInputFile(path), name: path };

  const bytes = await buffer(io.stdin).catch(({ message }) => {
    throw new CommandFailure(`cannot read ${STANDARD_INPUT}: ${message}`);
  });
  return { text: decodeInput(bytes), name: STANDARD_INPUT };
}

/** Throws a `CommandFailure`. */
export function readInputFile(path: string): string {
  try {
    return readTextFile(path);
  } catch (error) {
    const { message, cause } = error as Error;
    throw cause instanceof EncodingError
      ? new CommandFailure(message, Exit.INVALID_INPUT)
      : new CommandFailure(message);
  }
}

/** Decodes bytes of standard input. Throws a `CommandFailure`. */
export function decodeInput(bytes: Uint8Array): string {
  try {
    return decodeText(bytes, STANDARD_INPUT);
  } catch (error) {
    throw new CommandFailure((error as Error).message, Exit.INVALID_INPUT);
  }
}
