/** Finds the text of `config set`, and its format. */

import { createReadStream, statSync } from 'node:fs';
import { extname } from 'node:path';
import { orElse, rawBytes, utf8Text } from '@muster/base';
import {
  CONFIG_FORMATS,
  type ConfigFormat,
  decodeVerbatim,
  getFormatOfContent,
  isConfigFormat,
} from '@muster/contract';
import type { VerbCall } from '../../parser/command.ts';
import { badArgs, CommandFailure, refuseFile } from '../../process/failure.ts';
import type { SET_FLAGS } from './flags.ts';
import { APPLY_BYTES_MAX } from './folder.ts';

const FORMAT_NAMES = Object.keys(CONFIG_FORMATS).join(', ');
const STANDARD_INPUT = 'standard input';

export type Input = {
  /** A binary file has bytes. */
  readonly text: string | Uint8Array;
  readonly format: ConfigFormat;
  /** What messages call it. */
  readonly origin: string;
};

export async function readConfigInput({ args, flags, io }: VerbCall<typeof SET_FLAGS>): Promise<Input> {
  const [name, given] = args;
  if (given !== undefined && flags.file !== '') throw badArgs('config set takes a text or --file, not both');

  const path = flags.file === '-' ? '' : flags.file;
  const named = parseFormat(flags.format);
  const format = named ?? 'json';
  if (given !== undefined) return decode(rawBytes(given), format, `the value for ${name}`);
  if (path !== '') {
    const bytes = await readBytes(createReadStream(path), path);
    return decode(bytes, named ?? chooseFormat(path, bytes), path);
  }

  // In most formats an empty text is valid, so a failed command before the pipe would erase all values.
  const bytes = await readBytes(io.stdin, STANDARD_INPUT);
  if (bytes.length === 0) throw refuseFile(STANDARD_INPUT, ['it is empty']);

  const input = decode(bytes, format, STANDARD_INPUT);
  return named ? input : { ...input, text: (input.text as string).trimEnd() };
}

function parseFormat(given: string): ConfigFormat | undefined {
  if (isConfigFormat(given)) return given;
  if (given !== '') throw badArgs(`--format ${given}: expected one of ${FORMAT_NAMES}`);
  return undefined;
}

/** A pipe or a temporary file has no extension either, and its values must not reach the readers as one string. */
function chooseFormat(path: string, bytes: Uint8Array): ConfigFormat {
  const format = getFormatOfContent(path, bytes);
  if (format !== 'text' || extname(path) !== '') return format;

  const isJson = typeof orElse(() => JSON.parse(utf8Text(bytes)), undefined) === 'object';
  if (isJson || !statSync(path).isFile())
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
    throw new CommandFailure(`cannot read ${origin}: ${(error as Error).message}`);
  }
  return Buffer.concat(chunks);
}

function decode(bytes: Uint8Array, format: ConfigFormat, origin: string): Input {
  try {
    return { text: format === 'binary' ? bytes : decodeVerbatim(bytes), format, origin };
  } catch (error) {
    throw refuseFile(origin, [(error as Error).message]);
  }
}
