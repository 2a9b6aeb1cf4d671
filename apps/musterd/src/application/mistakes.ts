/** How the readers of `muster.yaml` tell of a mistake. */
import { nearest } from '@muster/base';
import { FieldError } from '@muster/services';

export function suggest(word: string, words: readonly string[]): string {
  const near = nearest(word, words);
  return near ? `did you mean ${near}?` : `expected one of ${words.join(', ')}`;
}

/** Throws a `FieldError` whose message is not about an expected value. */
export function refuse(field: string, text: string): never {
  throw Object.assign(new FieldError(field, ''), { message: `${field}: ${text}` });
}

/** Throws a `FieldError` for the first member of `field` that is not `known`. */
export function checkMembers(field: string, written: object, known: readonly string[]): void {
  const unknown = Object.keys(written).find((name) => !known.includes(name) && !name.startsWith('x-'));
  if (unknown !== undefined)
    refuse(`${field}.${unknown}`, `there is no such field: ${suggest(unknown, known)}`);
}

export function parseBoolean(field: string, written: unknown): boolean {
  const word = String(written).toLowerCase();
  if (word !== 'true' && word !== 'false') refuse(field, `expected true or false, got ${written}`);
  return word === 'true';
}
