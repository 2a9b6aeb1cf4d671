import { orElse } from '@muster/base';
import { replaceNumbers } from './exact-json.ts';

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

/** The name of the only member of an object that stands for a number. */
const NUMBER = '\0number';

/** `JSON.parse` rounds long numbers, which would hide a change of their last digits. Throws unless `text` is JSON. */
function parseKeepingNumbers(text: string): unknown {
  JSON.parse(text);
  return JSON.parse(replaceNumbers(text, (number) => JSON.stringify({ [NUMBER]: number })));
}

function collectLeaves(text: string | undefined): ReadonlyMap<string, string> {
  const leaves = new Map<string, string>();
  if (text === undefined) return leaves;
  const whole = orElse(() => parseKeepingNumbers(text), undefined);
  if (whole === undefined) return leaves.set('', JSON.stringify(text));
  const waiting: [path: string, value: unknown][] = [['', whole]];
  for (let next = waiting.pop(); next; next = waiting.pop()) {
    const [path, value] = next;
    const members = typeof value === 'object' && value !== null ? Object.entries(value) : [];
    const digits = members.length === 1 ? (value as Record<string, unknown>)[NUMBER] : undefined;
    if (typeof digits === 'string') {
      leaves.set(path, digits);
      continue;
    }
    if (members.length === 0) leaves.set(path, JSON.stringify(value));
    for (const [name, member] of members.reverse())
      waiting.push([path === '' ? name : `${path}.${name}`, member]);
  }
  return leaves;
}
