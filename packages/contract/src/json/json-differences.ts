import { orElse } from '@muster/base';
import { JsonText, parseExactJson } from './exact-json.ts';

/** Compares two JSON texts path by path. */

type Difference = {
  /** A dotted path such as `limits.rate`; empty for the root. */
  readonly path: string;
  /** The value as JSON, or `undefined` if it is absent. */
  readonly before: string | undefined;
  readonly after: string | undefined;
};

export function jsonDifferences(
  before: string | undefined,
  after: string | undefined,
): readonly Difference[] {
  const old = collectLeaves(before);
  const now = collectLeaves(after);
  const paths = [...new Set([...old.keys(), ...now.keys()])].filter(
    (path) => old.get(path) !== now.get(path),
  );
  return paths.map((path) => ({ path, before: old.get(path), after: now.get(path) }));
}

function collectLeaves(text: string | undefined): ReadonlyMap<string, string> {
  const leaves = new Map<string, string>();
  if (text === undefined) return leaves;
  // Rounding would hide a change of a long number's last digits.
  const whole = orElse(() => parseExactJson(text), undefined);
  if (whole === undefined) return leaves.set('', JSON.stringify(text));
  const waiting: [path: string, value: unknown][] = [['', whole]];
  for (let next = waiting.pop(); next; next = waiting.pop()) {
    const [path, value] = next;
    if (value instanceof JsonText) {
      leaves.set(path, value.text);
      continue;
    }
    const members = typeof value === 'object' && value !== null ? Object.entries(value) : [];
    if (members.length === 0) leaves.set(path, JSON.stringify(value));
    for (const [name, member] of members.reverse())
      waiting.push([path === '' ? name : `${path}.${name}`, member]);
  }
  return leaves;
}
