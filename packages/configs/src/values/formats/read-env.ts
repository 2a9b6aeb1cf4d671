import { ConfigTextError, markName } from '../syntax/mistake.ts';
import { readComments } from '../syntax/splices.ts';
import type { LayerOrigin, PathStep, ScalarNode, SyntaxField, SyntaxTree } from '../syntax/syntax.ts';
import { parseEnvFile } from './env-file.ts';

/** A value of a `.env`. In its `template`, `LITERAL_DOLLAR` stands for a dollar sign that quotes or a backslash protect. */
export type EnvScalar = ScalarNode & { readonly template?: string };

/** A text is well-formed, so it has no half of a surrogate pair. */
const LITERAL_DOLLAR = '\udc24';

export const restoreDollars = (template: string): string => template.replace(/\udc24/gu, '$');

/** The last of a repeated name wins. Nothing is expanded. Throws a `ConfigTextError`. */
export function readEnv(text: string, origin: LayerOrigin): SyntaxTree {
  const fail = (line: number, problem: string): never => {
    throw new ConfigTextError(problem.replace(/^\S+(?=: expected)/, markName), line);
  };
  const protect = (literal: string) => literal.replaceAll('$', LITERAL_DOLLAR);

  const fields = new Map<PathStep, SyntaxField>();
  const entries: SyntaxField[] = [];
  let previous = { value: '', end: 0 };
  for (const { name, text: template, line, place } of parseEnvFile(text, fail, protect, 'dotenv')) {
    if (template === undefined || endsWrappedBase64(`${name}=${template}`, previous.value))
      return fail(line, 'expected NAME=VALUE: a value of several lines needs quotes');

    const value = restoreDollars(template);
    const spelling = text.slice(place.valueStart, place.end);
    const node: EnvScalar = { kind: 'scalar', origin, value, text: value, spelling, template };
    const key =
      text.startsWith('export', place.start) && !text.startsWith(name, place.start) ? `export ${name}` : name;
    const entry = { node, origin, key, place, comments: readComments(text, previous.end, place) };
    fields.set(name, entry);
    entries.push(entry);
    previous = { value, end: place.end };
  }
  return { text, documents: [{ node: { kind: 'map', origin, fields, entries }, origin }] };
}

/**
 * openssl and base64 wrap a key after 64 and 76 characters, and the padding makes its last line look like an assignment.
 * The key would be cut short, and its end would become the name of a field, which a secret does not hide.
 */
function endsWrappedBase64(line: string, previous: string): boolean {
  const isFullLine = /^(?:[A-Za-z\d+/]{64}|[A-Za-z\d+/]{76})$/.test(previous);
  const isPadded = /^[A-Za-z\d]+==?$/.test(line) && line.length % 4 === 0;
  return isFullLine && isPadded && /[a-z]/.test(line) && /[A-Z]/.test(line);
}
