/** Finds the text of `config set`, and its format. */

import { createReadStream } from 'node:fs';
import { extname } from 'node:path';
import { rawBytes } from '@muster/base';
import {
  CONFIG_FORMATS,
  type ConfigFormat,
  decodeVerbatim,
  getFormatOfFile,
  isConfigFormat,
} from '@muster/contract';
import type { Call } from '../../parser/command.ts';
import { badArgs, Failure, refuseFile } from '../../process/failure.ts';
import type { SET_FLAGS } from './flags.ts';
import { APPLY_BYTES_MAX } from './folder.ts';

const FORMAT_NAMES = Object.keys(CONFIG_FORMATS).join(', ');
const STANDARD_INPUT = 'standard input';

export type Input = {
  readonly text: string;
  readonly format: ConfigFormat;
  /** What messages call it. */
  readonly origin: string;
};

export async function readConfigInput({ args, flags, io }: Call<typeof SET_FLAGS>): Promise<Input> {
  const [name, given] = args;
  if (given !== undefined && flags.file !== '') throw badArgs('config set takes a text or --file, not both');

  const path = flags.file === '-' ? '' : flags.file;
  const format = chooseFormat(flags.format, path);
  if (given !== undefined) return decode(rawBytes(given), format, `the value for ${name}`);
  if (path !== '') return decode(await readBytes(createReadStream(path), path), format, path);

  // In most formats an empty text is valid, so a failed command before the pipe would erase all values.
  const bytes = await readBytes(io.stdin, STANDARD_INPUT);
  if (bytes.length === 0) throw refuseFile(STANDARD_INPUT, ['it is empty']);

  const input = decode(bytes, format, STANDARD_INPUT);
  return flags.format === '' ? { ...input, text: input.text.trimEnd() } : input;
}

function chooseFormat(given: string, path: string): ConfigFormat {
  if (isConfigFormat(given)) return given;
  if (given !== '') throw badArgs(`--format ${given}: expected one of ${FORMAT_NAMES}`);
  if (path === '') return 'json';

  const format = getFormatOfFile(path);
  if (format === 'text' && extname(path) === '')
    throw badArgs(`${path} has no extension, so name its format with --format: ${FORMAT_NAMES}`);
  return format;
}

/** The server has the exact limit. This one only ends an endless input. */
async function readBytes(stream: AsyncIterable<Buffer>, origin: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > APPLY_BYTES_MAX) throw new Error('it is too large for a configuration');
    }
  } catch (error) {
    throw new Failure(`cannot read ${origin}: ${(error as Error).message}`);
  }
  return Buffer.concat(chunks);
}

function decode(bytes: Uint8Array, format: ConfigFormat, origin: string): Input {
  try {
    return { text: decodeVerbatim(bytes), format, origin };
  } catch (error) {
    throw refuseFile(origin, [(error as Error).message]);
  }
}
