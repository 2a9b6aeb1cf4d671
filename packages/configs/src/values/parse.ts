import { orElse } from '@muster/base';
import { type ConfigFormat, dropByteOrderMark } from '@muster/contract';
import { parseEnvFile } from './env-file.ts';
import { checkTextSize, checkTree, checkValueSize } from './limits.ts';
import { ConfigMistake, refuseAt } from './mistake.ts';
import { parseJson } from './parse-json.ts';
import { pauseIfLong } from './pause.ts';
import { type Members, type Tree, writeTree } from './tree.ts';

/** A library is loaded with the first text in its format. */
const PARSERS: Record<Exclude<ConfigFormat, 'text'>, (text: string) => Tree | Promise<Tree>> = {
  json: parseJson,
  yaml: async (text) => (await import('./parse-yaml.ts')).parseYaml(text),
  toml: async (text) => (await import('./parse-toml.ts')).parseToml(text),
  properties: async (text) => (await import('./parse-properties.ts')).parseProperties(text),
  env: parseEnv,
};

/** Returns the value of a text as JSON. Plain JSON is returned as it is. Rejects with a `ConfigMistake`. */
export async function parseConfig(format: ConfigFormat, text: string): Promise<string> {
  checkTextSize(text);
  if (!text.isWellFormed())
    refuseAt(text, text.search(/\p{Cs}/u), 'a character is only half of a surrogate pair');

  const json = format === 'text' ? JSON.stringify(text) : await convert(format, dropByteOrderMark(text));
  checkValueSize(json);
  return json;
}

async function convert(format: keyof typeof PARSERS, text: string): Promise<string> {
  const tree = await PARSERS[format](text.replace(/\r\n?/g, '\n'));
  await pauseIfLong(text);
  checkTree(tree);

  const isPlainJson = format === 'json' && orElse(() => JSON.parse(text), undefined) !== undefined;
  return isPlainJson ? text : writeTree(tree);
}

/** Checks what was written directly into a key, whose size the store has limited. Returns it without a byte order mark, or throws a `ConfigMistake`. */
export function checkPlainJson(text: string): string {
  const json = dropByteOrderMark(text);
  checkTree(parseJson(json, { isPlain: true }), Number.POSITIVE_INFINITY);
  return json;
}

/** The last of a repeated name wins. Nothing is expanded, because a configuration has no environment. */
function parseEnv(text: string): Members {
  const fail = (line: number, problem: string): never => {
    throw new ConfigMistake(problem, line);
  };

  const members: Members = new Map();
  let previous = '';
  for (const { name, text: value, line } of parseEnvFile(text, fail, (literal) => literal)) {
    if (value === undefined || endsWrappedBase64(`${name}=${value}`, previous))
      return fail(line, 'expected NAME=VALUE: a value of several lines needs quotes');

    members.set(name, value);
    previous = value;
  }
  return members;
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
