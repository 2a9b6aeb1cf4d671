/** What the commands that apply a file share. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { decodeText } from '@muster/contract';
import { parse } from 'yaml';
import { Failure, refuseFile } from './failure.ts';
import type { Io } from './io.ts';

/** Reads a file, or standard input for `-`. `name` is what messages call it. */
export async function readInput(
  path: string,
  io: Io,
): Promise<{ readonly text: string; readonly name: string }> {
  const name = path === '-' ? 'standard input' : path;
  const bytes = await (path === '-' ? buffer(io.stdin) : readFile(path)).catch((error) => {
    throw new Failure(`cannot read ${path}: ${error.message}`);
  });

  try {
    return { text: decodeText(bytes), name };
  } catch (error) {
    throw refuseFile(name, [(error as Error).message]);
  }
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
