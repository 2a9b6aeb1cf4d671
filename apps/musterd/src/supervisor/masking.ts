/** Keeps the variables of a service out of output that others will read. Any of them may hold a password. */
import querystring from 'node:querystring';
import type { Environment } from '@muster/base';

/** A shorter text is no password, and would hide parts of ordinary words. */
const SECRET_CHARS_MIN = 4;
const NO_SECRET = /^(true|false|null|none)$/i;

/** A program that has parsed a variable may print only these parts of it: the password of a URL or of a connection string. */
const PASSWORDS = [
  /:\/\/[^\s/:@]*:(\S+)@/g,
  /(?:pass\w*|pwd|secret|token|key|sig)["']?\s*[=:]\s*["']?([^\s;&,"']+)/gi,
];

/** Replaces the value of each variable by `$NAME`, also where only a line of it or its password appears. */
export function maskVariables(output: string, variables: Environment): string {
  const names = new Map<string, string>();
  for (const [name, value = ''] of Object.entries(variables))
    for (const text of listSpellings(value)) if (output.includes(text)) names.set(text, name);
  if (names.size === 0) return output;

  const longestFirst = [...names.keys()].sort((a, b) => b.length - a.length);
  const anyText = new RegExp(longestFirst.map((text) => RegExp.escape(text)).join('|'), 'g');
  return output.replace(anyText, (text) => `$${names.get(text)}`);
}

function listSpellings(value: string): string[] {
  const passwords = PASSWORDS.flatMap((pattern) =>
    Array.from(value.matchAll(pattern), ([, text = '']) => text),
  );
  const lines = value.split('\n').map((line) => line.trim());
  const parts = [value, ...lines, ...passwords, ...passwords.map((text) => querystring.unescape(text))];
  return parts
    .filter((text) => text.length >= SECRET_CHARS_MIN && !NO_SECRET.test(text))
    .flatMap((text) => [text, JSON.stringify(text).slice(1, -1), encodeURIComponent(text.toWellFormed())]);
}
