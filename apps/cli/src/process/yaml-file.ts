/** What the commands that apply a file share. */
import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { parse } from 'yaml';
import { Failure, refuseFile } from './failure.ts';
import type { Io } from './io.ts';

/** Reads a file, or standard input for `-`. `name` is what messages call it. */
export async function readInput(
  path: string,
  io: Io,
): Promise<{ readonly text: string; readonly name: string }> {
  const read = await (path === '-' ? text(io.stdin) : readFile(path, 'utf8')).catch((error) => {
    throw new Failure(`cannot read ${path}: ${error.message}`);
  });
  return { text: read, name: path === '-' ? 'standard input' : path };
}

/** Throws what `refuseFile` returns. */
export function parseYaml(source: string, file: string): unknown {
  try {
    // Ids such as 007 must stay as they are written, and thousands of instances may share one check by an alias.
    return parse(source, { stringKeys: true, merge: true, maxAliasCount: 1_000_000, logLevel: 'error' });
  } catch (error) {
    throw refuseFile(file, [(error as Error).message.replace(/:?\n.*|; please use .*/s, '')]);
  }
}

export function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
