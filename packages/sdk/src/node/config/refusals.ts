/**
 * Words a reader's refusal. A rule that a program has written itself has only its own text to say what is wrong. That text may
 * quote the value, which no reason must.
 */
import { checkValue, hasOwnText, type Issue } from '../../config/check-value.ts';
import type { StandardSchema } from '../../kv/codec.ts';

export type ValueRefusal = {
  /** It quotes no value. */
  readonly reason: string;
  /** The names that the reason has from the value. The registry hides the reason if only a secret has one of them. */
  readonly fields: readonly string[];
};

/** What a value is made of. */
type Words = {
  /** The names of its fields, each by its spelling in lower case. */
  readonly names: Map<string, string>;
  /** Its strings and numbers, in lower case. */
  readonly texts: string[];
};

/** A message that shares this many characters in a row with a value is taken to quote it. */
const QUOTE_CHARS = 4;
const MESSAGE_CHARS_MAX = 200;

/** Works like `checkValue`, and names the program's own rules by their texts where those quote no value. */
export async function checkForReader<T>(
  written: unknown,
  schema: StandardSchema<T> | undefined,
): Promise<{ readonly value: T } | ValueRefusal> {
  let fields: string[] = [];
  const validate = async (value: unknown) => {
    // A schema may change its input.
    const words = collectWords(value, { names: new Map(), texts: [] });
    const result = await (schema as StandardSchema<T>)['~standard'].validate(value);
    if (!result.issues) return result;

    const issues = result.issues.map((issue) => nameRule(issue, words.texts));
    fields = issues.flatMap((issue) => listNamedFields(issue, words));
    return { issues };
  };

  const checked = await checkValue<T>(written, schema && { '~standard': { validate } });
  return 'reason' in checked ? { ...checked, fields: [...new Set(fields)] } : checked;
}

/** An issue, with the text of the program's own that its reason shows. */
type NamedIssue = Issue & { readonly shown?: string };

function nameRule(issue: Issue, texts: readonly string[]): NamedIssue {
  if (!hasOwnText(issue)) return issue;

  const { path, message, code, expected } = issue;
  const shown = code === 'custom' ? message : expected;
  const isSafe = typeof shown === 'string' && shown.length <= MESSAGE_CHARS_MAX && !hasQuote(shown, texts);
  if (!isSafe) return issue;
  return { path, message, shown, ...(code === 'custom' ? { code: JSON.stringify(shown) } : { expected }) };
}

function hasQuote(text: string, texts: readonly string[]): boolean {
  const message = text.toLowerCase();
  const runs = Array.from({ length: message.length - QUOTE_CHARS + 1 }, (_, at) =>
    message.slice(at, at + QUOTE_CHARS),
  );
  return texts.some((text) =>
    text.length < QUOTE_CHARS ? message.includes(text) : runs.some((run) => text.includes(run)),
  );
}

/** A step of the path that the value lacks comes from the schema. arktype's text for a union has paths too. */
function listNamedFields(
  { path = [], shown, errors, expected }: NamedIssue,
  { names, texts }: Words,
): string[] {
  const steps = path.map((step) => (typeof step === 'object' ? step.key : step));
  const isFromValue = (step: string): boolean =>
    names.has(step.toLowerCase()) || texts.includes(step.toLowerCase());
  const inPath = steps.filter((step) => typeof step === 'string').filter(isFromValue);

  const text = (shown ?? (errors && typeof expected === 'string' ? expected : '')).toLowerCase();
  const words = new Set(text.split(/[^\p{L}\p{N}]+/u));
  const isInText = (name: string): boolean =>
    name.length < QUOTE_CHARS ? words.has(name) : text.includes(name);
  const inText = text ? [...names].filter(([name]) => isInText(name)).map(([, spelling]) => spelling) : [];
  return [...inPath, ...inText];
}

function collectWords(value: unknown, words: Words): Words {
  if (typeof value === 'object' && value !== null) {
    if (!Array.isArray(value))
      for (const name of Object.keys(value)) words.names.set(name.toLowerCase(), name);
    for (const member of Object.values(value)) collectWords(member, words);
  }

  const text = typeof value === 'string' || typeof value === 'number' ? String(value).trim() : '';
  if (text) words.texts.push(text.toLowerCase());
  return words;
}
