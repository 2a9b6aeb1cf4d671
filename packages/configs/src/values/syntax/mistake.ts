import { abridged } from '@muster/base';
import { SourceText } from '@muster/files';

/** Stands for the names of a secret's fields. No path is spelled like it. */
export const HIDDEN_NAME = '(hidden)';

/** A path has Unicode's marks of an annotation only as escapes. */
const MARKED_NAME = /\ufff9([^\ufffb]*)\ufffb/g;
/** `@muster/files` words this mistake. */
const REPEATED_NAME = /(?<=the name )".*"(?= is repeated)/;

/** A text that has no value, or a value that cannot be written. Its message names lines and fields, and never quotes a value. */
export class ConfigTextError extends Error {
  /** The line of the text, counted from 1. The message begins with it. */
  readonly line: number | undefined;
  /** The message for a secret, whose names may be secrets too. */
  readonly namelessMessage: string;

  constructor(cause: string, line?: number) {
    const marked = line === undefined ? cause : `line ${line}: ${cause}`;
    super(marked.replace(MARKED_NAME, '$1'));
    this.namelessMessage = marked.replace(MARKED_NAME, HIDDEN_NAME).replace(REPEATED_NAME, HIDDEN_NAME);
    this.name = 'ConfigTextError';
    this.line = line;
  }
}

/** Returns a mistake without its names, and any other error as it is. */
export function hideNames(error: unknown): unknown {
  if (!(error instanceof ConfigTextError)) return error;
  return Object.assign(new ConfigTextError(error.namelessMessage), { line: error.line });
}

/** Marks a part of a mistake's cause that comes from the text. */
export const markName = (name: string): string => `\ufff9${name}\ufffb`;

const NAME_CHARS_MAX = 200;

/** Throws for the line of the character at `offset`. */
export function refuseAt(text: string, offset: number, cause: string): never {
  const { problem, line } = new SourceText(text).describe(offset, cause);
  throw new ConfigTextError(problem, line);
}

export function describeField(path: string): string {
  return path === '' ? 'the value' : `the field ${markName(abridged(path, NAME_CHARS_MAX))}`;
}
