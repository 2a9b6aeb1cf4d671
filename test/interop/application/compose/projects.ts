/** Generates small projects that use variables in all the ways that Compose allows, and in some that it refuses. */
import { Prng } from '../../../../packages/base/src/index.ts';

export type Project = {
  /** The variables of the shell in which the tool runs. */
  readonly env: Record<string, string>;
  /** The content of each env file, by its name. */
  readonly files: Record<string, string>;
  /** The lines of the one service's fields, in YAML. */
  readonly fields: readonly string[];
};

const NAMES = ['A', 'B', 'C', 'D_1', 'E', 'EMPTY', 'OUTER'];
const ODD_NAMES = ['lower', 'a.b', 'a-b', 'a[0]', '1st', 'exported', 'constructor'];
const WORDS = [
  'x',
  'db://u@h:1/',
  'a b',
  ' ',
  '\t',
  'pa#ss',
  '=',
  ':-',
  '+',
  '?',
  'é✓',
  '$$',
  '$$A',
  '$1',
  '$ ',
  '`',
  '{x}',
  'a.com',
];
const ESCAPES = ['\\n', '\\t', '\\r', '\\a', '\\\\', '\\"', "\\'", '\\$A', '\\q', '\\0101', '\\01 ', '\\x41'];
const BAD_PLACEHOLDERS = ['{', '{}', '{A', '{1}', '{A:}', '{A:=x}', '{ A}', '{A/x/y}', '{#A}'];
const BAD_LINES = ['A B=x', 'A!=x', 'A="open', "A='open", 'A # c', 'A="x"!'];

export function generateProject(seed: number): Project {
  const prng = new Prng(seed);
  const files = {
    '.env': generateFile(prng),
    'first.env': generateFile(prng),
    'second.env': generateFile(prng),
    'raw.env': `# c\n  ${prng.pick(NAMES)}="${generateText(prng)}" \r\n${prng.pick(NAMES)}\n`,
  };
  const entries = [
    '.env',
    'first.env',
    { path: 'raw.env', format: 'raw' },
    { path: 'second.env', required: false },
    { path: 'absent.env', required: prng.chance(0.02) },
  ].filter(() => prng.chance(0.7));

  const fields = [`env_file: ${JSON.stringify(entries)}`, 'environment:', ...generateEnvironment(prng)];
  return { env: { EMPTY: '', OUTER: 'from $A "shell"' }, files, fields };
}

function generateEnvironment(prng: Prng): string[] {
  const isList = prng.chance(0.5);
  const names = ['X', 'Y', ...NAMES.filter(() => prng.chance(0.2))];
  return names.map((name) => {
    if (prng.chance(0.25)) return isList ? `  - ${name}` : `  ${name}: ${prng.pick(['', '~', 'null'])}`;

    const text = generateText(prng);
    return isList ? `  - ${JSON.stringify(`${name}=${text}`)}` : `  ${name}: ${JSON.stringify(text)}`;
  });
}

function generateFile(prng: Prng): string {
  const byteOrderMark = prng.chance(0.1) ? '\uFEFF' : '';
  const lines = Array.from({ length: 8 }, (_, index) => generateLine(prng, `LINE_${index}`));
  // A file never ends in a name without a line break, because Compose takes that for the value of a variable without a name.
  const last = prng.pick(['', 'LAST=x', 'LAST=', '# c']);
  // Between quotes, Compose would keep the carriage return that Muster drops.
  return byteOrderMark + [...lines, last].join(prng.chance(0.2) ? '\r\n' : '\n');
}

function generateLine(prng: Prng, ownName: string): string {
  if (prng.chance(0.004)) return prng.pick(BAD_LINES);
  if (prng.chance(0.1)) return prng.pick(['', '  ', '# a comment', ' #A=x']);

  const name =
    prng.pick(['', '', '  ', 'export ']) + prng.pick([...NAMES, ownName, ownName, prng.pick(ODD_NAMES)]);
  if (prng.chance(0.1)) return name;

  const quote = prng.pick(['', '"', "'"]);
  const secondLine = quote && prng.chance(0.2) ? `\n${generateText(prng)}` : '';
  const value = quote + generateText(prng) + secondLine + quote;
  return name + prng.pick(['=', '=', ' = ', ': ']) + value + prng.pick(['', '', ' ', ' # c', '#c']);
}

function generateText(prng: Prng, depth = 0): string {
  return Array.from({ length: prng.pick([0, 1, 2, 3]) }, () => generatePiece(prng, depth)).join('');
}

function generatePiece(prng: Prng, depth: number): string {
  if (prng.chance(0.002)) return `$${prng.pick(BAD_PLACEHOLDERS)}`;
  if (prng.chance(depth === 0 ? 0.2 : 0.02)) return prng.pick(ESCAPES);
  if (prng.chance(0.02)) return prng.pick(['{', '}', '{}']);
  // In a value without quotes, a comment would cut the placeholder short.
  if (prng.chance(depth === 0 ? 0.05 : 0.005)) return ' # c';
  if (depth > 2 || prng.chance(0.5)) return prng.pick(WORDS);

  const name = prng.pick(NAMES);
  if (prng.chance(0.3)) return prng.pick([`$${name}`, `\${${name}}`]);

  const operator = prng.pick(prng.chance(0.03) ? [':?', '?'] : [':-', '-', ':+', '+']);
  return `\${${name}${operator}${generateText(prng, depth + 1)}}`;
}
