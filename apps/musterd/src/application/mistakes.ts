/** How the readers of `muster.yaml` tell of a mistake. */
import { nearest } from '@muster/base';
import { FieldError } from '@muster/contract';

export function suggest(word: string, words: readonly string[]): string {
  const near = nearest(word, words);
  return near ? `did you mean ${near}?` : `expected one of ${words.join(', ')}`;
}

/** Throws a `FieldError` whose message is not about an expected value. */
export function refuse(field: string, text: string): never {
  throw Object.assign(new FieldError(field, ''), { message: `${field}: ${text}` });
}
