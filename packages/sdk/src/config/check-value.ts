/** Checks a configuration with a program's schema. No reason quotes a value, because any value may be a password. */
import { extendPath } from '@muster/contract';
import type { StandardIssue, StandardSchema } from '../kv/codec.ts';

type Checked<T> = { readonly value: T } | { readonly reason: string };

/** Libraries describe the broken rule in these members of an issue, which come from the schema. Their messages come from the value too. */
export type Issue = StandardIssue &
  Partial<Record<'expected' | 'code' | 'type' | 'minimum' | 'maximum' | 'format' | 'errors', unknown>>;

/** Tells whether a program's own rule has worded the issue: in zod, in arktype, whose unions repeat their branches, or in valibot. */
export const hasOwnText = ({ code, type, errors }: Issue): boolean =>
  /^(custom|predicate|raw_)/.test(`${code ?? type}`) || (Array.isArray(errors) && errors.some(hasOwnText));

/** Never rejects. A valid value is frozen. A missing configuration is `undefined`, so that the schema can supply a default. */
export async function checkValue<T>(
  parsed: unknown,
  schema: StandardSchema<T> | undefined,
): Promise<Checked<T>> {
  try {
    const result = schema ? await schema['~standard'].validate(parsed) : { value: parsed as T };
    if (result.issues) return { reason: result.issues.map(describeIssue).join('; ') };
    freeze(result.value);
    return { value: result.value };
  } catch (error) {
    return { reason: `the schema threw ${nameThrown(error)}` };
  }
}

/** Names the kind of what was thrown. Its message is left out, because parsers put their input there. */
export const nameThrown = (thrown: unknown): string => (thrown instanceof Error ? thrown.name : 'an error');

function describeIssue(issue: Issue): string {
  const { path = [], code, type, minimum, maximum, format } = issue;
  const expected = !hasOwnText(issue) && issue.expected;
  let where = '';
  for (const part of path) {
    const key = typeof part === 'object' ? part.key : part;
    where = extendPath(where, typeof key === 'number' ? key : String(key));
  }

  const bound = minimum ?? maximum ?? format;
  const rule = `fails the check ${code ?? type ?? 'of the schema'}${bound === undefined ? '' : ` (${bound})`}`;
  // For a union, arktype adds in brackets what it has found.
  const what = typeof expected === 'string' && expected ? `expected ${expected.split(' (')[0]}` : rule;
  return where ? `${where}: ${what}` : what;
}

export const isPlainObject = (value: unknown): value is Record<string, unknown> =>
  !!value && [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** Freezes plain objects and arrays recursively. Class instances, such as a `Map`, are left alone. */
function freeze(value: unknown, seen = new Set<unknown>()): void {
  if (seen.has(value) || !(Array.isArray(value) || isPlainObject(value))) return;
  seen.add(value);
  for (const part of Object.values(Object.freeze(value))) freeze(part, seen);
}
