import { abridged } from '@muster/base';
import { quote } from '@muster/contract';

/** A text that has no value, or a value that cannot be written. Its message names lines and fields, and never quotes a value. */
export class ConfigMistake extends Error {
  /** The line of the text, counted from 1. The message begins with it. */
  readonly line: number | undefined;

  constructor(cause: string, line?: number) {
    super(line === undefined ? cause : `line ${line}: ${cause}`);
    this.name = 'ConfigMistake';
    this.line = line;
  }
}

const NAME_CHARS_MAX = 200;
const NEARBY_CHARS = 80;

/** Throws for the line of the character at `offset`. */
export function refuseAt(text: string, offset: number, cause: string): never {
  let line = 1;
  for (let i = 0; i < offset; i++) {
    if (text[i] === '\n') line++;
  }
  throw new ConfigMistake(cause + hintAtSpace(text, offset), line);
}

/** A no-break space comes with a text that was copied from a page, and nobody can see it. Some parsers stumble only in the next line. */
function hintAtSpace(text: string, offset: number): string {
  const nearby = text.slice(Math.max(0, offset - NEARBY_CHARS), offset + 1);
  return nearby.includes('\u00a0') ? ' (there is a no-break space at or before this place)' : '';
}

export function describeField(path: string): string {
  return path === '' ? 'the value' : `the field ${abridged(path, NAME_CHARS_MAX)}`;
}

export function describeRepeatedName(name: string): string {
  return `the name ${quote(abridged(name, NAME_CHARS_MAX))} is repeated`;
}
