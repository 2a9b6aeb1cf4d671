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

/** Returns the line, counted from 1, of the character at `offset`. */
export function findLine(text: string, offset: number): number {
  return text.slice(0, offset).split(/\r\n?|\n/).length;
}
