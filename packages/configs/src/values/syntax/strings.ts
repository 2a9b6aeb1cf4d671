import { escapeAsUtf16 } from '@muster/contract';
import { ConfigTextError, describeField } from './mistake.ts';

/** JSON leaves these as they are, but readers of YAML or TOML refuse them or take them for the end of a line. */
const UNSAFE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Writes a string between double quotes, as both YAML and TOML read it. `path` is for a refusal. */
export function writeString(path: string, text: string): string {
  return JSON.stringify(checkWellFormed(path, text)).replace(UNSAFE, escapeAsUtf16);
}

export function checkWellFormed(path: string, text: string): string {
  if (text.isWellFormed()) return text;
  throw new ConfigTextError(`${describeField(path)} has half a surrogate pair, which UTF-8 cannot hold`);
}
