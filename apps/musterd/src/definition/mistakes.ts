/** How the readers of `muster.yaml` tell of a mistake. */
import { abridged, nearest } from '@muster/base';
import { FieldError } from '@muster/services';

/** Reading ends at this many mistakes, because each may cost a search among all names. */
export const MISTAKES_MAX = 500;
const CHOICES_CHARS_MAX = 1000;

export function suggest(word: string, words: readonly string[]): string {
  const near = nearest(word, words) ?? nearest(word.toLowerCase(), words);
  return near ? `did you mean ${near}?` : `expected one of ${abridged(words.join(', '), CHOICES_CHARS_MAX)}`;
}

/** Throws a `FieldError` whose message is not about an expected value. */
export function refuse(field: string, text: string): never {
  throw Object.assign(new FieldError(field, ''), { message: `${field}: ${text}` });
}

/** Calls `check` for every item, and then throws all mistakes together. */
export function checkEach<T>(items: readonly T[], check: (item: T) => void): void {
  const errors: FieldError[][] = [];
  for (const item of items) {
    try {
      check(item);
    } catch (error) {
      errors.push(listFieldErrors(error));
    }
    if (errors.length === MISTAKES_MAX) break;
  }
  if (errors.length > 0) throw new AggregateError(errors.flat());
}

/** Takes a `FieldError`, or what `checkEach` has thrown. Any other error is thrown again. */
export function listFieldErrors(error: unknown): FieldError[] {
  if (error instanceof AggregateError) return error.errors;
  if (error instanceof FieldError) return [error];
  throw error;
}

/** Throws for the members of `field` that are not `known`. */
export function checkMembers(field: string, written: object, known: readonly string[]): void {
  const unknown = Object.keys(written).filter((name) => !known.includes(name) && !name.startsWith('x-'));
  checkEach(unknown, (name) => refuse(`${field}.${name}`, `there is no such field: ${suggest(name, known)}`));
}

/** Spells a switch as `true` or `false`. Compose takes these words too, in any case. Another text stays as it is. */
export function spellBoolean(text: string): string {
  return text.replace(/^(?:true|yes|y|on)$/i, 'true').replace(/^(?:false|no|n|off)$/i, 'false');
}

export function parseBoolean(field: string, written: unknown): boolean {
  const word = spellBoolean(String(written));
  if (word !== 'true' && word !== 'false') refuse(field, `expected true or false, got ${written}`);
  return word === 'true';
}
