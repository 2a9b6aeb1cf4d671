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
  /** The rest of the message. */
  readonly problem: string;
  /** The problem as it is told of a secret, whose names may be secrets too. */
  readonly namelessProblem: string;

  constructor(cause: string, line?: number) {
    const problem = cause.replace(MARKED_NAME, '$1');
    super(line === undefined ? problem : `line ${line}: ${problem}`);
    this.name = 'ConfigTextError';
    this.line = line;
    this.problem = problem;
    this.namelessProblem = cause.replace(MARKED_NAME, HIDDEN_NAME).replace(REPEATED_NAME, HIDDEN_NAME);
  }

  omitNames(): ConfigTextError {
    return new ConfigTextError(this.namelessProblem, this.line);
  }
}

/** Returns a mistake without its names, and any other error as it is. */
export function hideNames(error: unknown): unknown {
  return error instanceof ConfigTextError ? error.omitNames() : error;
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
