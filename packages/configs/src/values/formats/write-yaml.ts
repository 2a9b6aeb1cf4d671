/** What was written as YAML keeps its spelling. Anything else is written so that readers of YAML 1.1 and 1.2 get the same value. */
import { extendPath, JsonText } from '@muster/contract';
import { writeString } from '../syntax/strings.ts';
import {
  findSpelling,
  listComments,
  type PathStep,
  type ScalarNode,
  type SyntaxField,
  type SyntaxNode,
} from '../syntax/syntax.ts';

const PLAIN_KEY = /^(?!(?:y|n|yes|no|on|off|true|false|null)$)[a-z][\w-]*$/i;

/** Between brackets, some parser ends a scalar without quotes at these. No number, boolean or date has one. */
const UNSAFE_IN_BRACKETS = /^(?!(?:!\S* )?["']).*[,?[\]{}]|^:/s;

/** A longer key needs a question mark before it. */
const IMPLICIT_KEY_CHARS_MAX = 1000;

export function writeYaml(root: SyntaxNode): string {
  return `${writeBlock('', root, '').trimStart()}\n`;
}

/** Returns what follows a colon or a dash. `indent` is that of the node's own lines. */
export function writeBlock(path: string, node: SyntaxNode, indent: string): string {
  const tag = node.tag ? ` ${node.tag}` : '';
  if (node.kind === 'scalar')
    return `${tag} ${findSpelling(node, 'yaml') ?? writeScalar(path, node)}`.replace(/ $/, '');
  if (node.fields.size === 0) return ` ${writeFlow(path, node)}`;

  const entries = Array.from(
    node.fields,
    ([step, field]) => `\n${writeBlockEntry(path, step, field, indent)}`,
  );
  return tag + entries.join('');
}

export function writeBlockEntry(parent: string, step: PathStep, field: SyntaxField, indent: string): string {
  const path = extendPath(parent, step);
  const comments = listComments(field, 'yaml').map((comment) => `${indent}${comment}\n`);
  const head = typeof step === 'number' ? '-' : endKey(writeKey(path, step, field), `\n${indent}`);
  return comments.join('') + indent + head + writeBlock(path, field.node, `${indent}  `);
}

/** Writes a node on one line, for a place between brackets. */
export function writeFlow(path: string, node: SyntaxNode): string {
  const tag = node.tag ? `${node.tag} ` : '';
  if (node.kind === 'scalar') {
    const spelling = findSpelling(node, 'yaml');
    return tag + (spelling && !UNSAFE_IN_BRACKETS.test(spelling) ? spelling : writeScalar(path, node));
  }

  const entries = Array.from(node.fields, ([step, field]) => writeFlowEntry(path, step, field)).join(', ');
  return tag + (node.kind === 'map' ? `{${entries}}` : `[${entries}]`);
}

export function writeFlowEntry(parent: string, step: PathStep, field: SyntaxField): string {
  const path = extendPath(parent, step);
  if (typeof step === 'number') return writeFlow(path, field.node);

  const key = writeKey(path, step, field);
  const safeKey = UNSAFE_IN_BRACKETS.test(key) ? writeString(path, step) : key;
  return `${endKey(safeKey, ' ')} ${writeFlow(path, field.node)}`;
}

function writeKey(path: string, name: string, { origin, key }: SyntaxField): string {
  if (origin.format === 'yaml' && key !== undefined) return key;
  return PLAIN_KEY.test(name) ? name : writeString(path, name);
}

function endKey(key: string, gap: string): string {
  return key.length > IMPLICIT_KEY_CHARS_MAX ? `? ${key}${gap}:` : `${key}:`;
}

function writeScalar(path: string, { value }: ScalarNode): string {
  if (typeof value === 'string') return writeString(path, value);
  return value instanceof JsonText ? writeNumber(value.text) : String(value);
}

/** In YAML 1.1, an exponent needs a sign, and a point before it. */
function writeNumber(json: string): string {
  const [mantissa = '', exponent] = json.split(/e/i);
  if (exponent === undefined) return json;

  const point = mantissa.includes('.') ? '' : '.0';
  const sign = /^[-+]/.test(exponent) ? '' : '+';
  return `${mantissa}${point}e${sign}${exponent}`;
}
