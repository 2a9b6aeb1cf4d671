/** Shells, Compose and the dotenv libraries disagree about escapes, so none is written. */
import { ConfigMistake, describeField } from './mistake.ts';
import type { Tree } from './tree.ts';
import { listVariables } from './variables.ts';

const PLAIN = /^[\w.,:/@%+-]*$/;

/** Some readers take two backslashes for one, or a last one for an escape of the quote. Some drop a carriage return. */
const UNSAFE_IN_SINGLE_QUOTES = /['\r]|\\(?:\\|$)/;
const UNSAFE_IN_DOUBLE_QUOTES = /["\\$`\r]/;

/** Returns the lines, with the names that the fields have as variables. */
export function writeEnv(root: Tree, keptNames?: ReadonlySet<string>): string[] {
  return [...listVariables(root, keptNames)].map(
    ([name, { path, value }]) => `${name}=${quoteValue(path, value)}`,
  );
}

function quoteValue(path: string, value: string): string {
  if (PLAIN.test(value)) return value;
  if (!UNSAFE_IN_SINGLE_QUOTES.test(value)) return `'${value}'`;
  if (!UNSAFE_IN_DOUBLE_QUOTES.test(value)) return `"${value}"`;

  throw new ConfigMistake(
    `${describeField(path)} has characters on which the readers of .env files disagree: deliver it as variables, or in another format`,
  );
}
