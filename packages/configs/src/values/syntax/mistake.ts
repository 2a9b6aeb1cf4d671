import { abridged } from '@muster/base';
import { SourceText } from '@muster/files';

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

/** Throws for the line of the character at `offset`. */
export function refuseAt(text: string, offset: number, cause: string): never {
  const { problem, line } = new SourceText(text).describe(offset, cause);
  throw new ConfigMistake(problem, line);
}

export function describeField(path: string): string {
  return path === '' ? 'the value' : `the field ${abridged(path, NAME_CHARS_MAX)}`;
}
