/** A rule that a program has written itself has only its message to say what is wrong. That message may quote the value, which no reason must. */
import type { StandardIssue, StandardSchema } from '../../kv/codec.ts';

/** A message that shares this many characters in a row with a value is taken to quote it. */
const QUOTE_CHARS = 4;
const MESSAGE_CHARS_MAX = 200;

/** Returns a schema whose custom rules are named by their messages, where those quote no value. */
export function nameRulesByMessage<T>(schema: StandardSchema<T>): StandardSchema<T> {
  const validate = async (value: unknown) => {
    // A schema may change its input.
    const texts = listTexts(value);
    const result = await schema['~standard'].validate(value);
    return result.issues ? { issues: result.issues.map((issue) => nameRule(issue, texts)) } : result;
  };
  return { '~standard': { validate } };
}

function nameRule(issue: StandardIssue & { readonly code?: unknown }, texts: readonly string[]) {
  if (issue.code !== 'custom') return issue;

  const { path, message } = issue;
  const isSafe = message.length <= MESSAGE_CHARS_MAX && !hasQuote(message.toLowerCase(), texts);
  return isSafe ? { path, message, code: JSON.stringify(message) } : issue;
}

function hasQuote(message: string, texts: readonly string[]): boolean {
  const runs = Array.from({ length: message.length - QUOTE_CHARS + 1 }, (_, at) =>
    message.slice(at, at + QUOTE_CHARS),
  );
  return texts.some((text) =>
    text.length < QUOTE_CHARS ? message.includes(text) : runs.some((run) => text.includes(run)),
  );
}

/** Lists the strings and numbers of a value, in lower case. */
function listTexts(value: unknown): string[] {
  if (typeof value === 'object' && value !== null) return Object.values(value).flatMap(listTexts);

  const text = typeof value === 'string' || typeof value === 'number' ? String(value).trim() : '';
  return text ? [text.toLowerCase()] : [];
}
