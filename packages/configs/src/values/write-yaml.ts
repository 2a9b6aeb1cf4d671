/** Readers of YAML 1.1, such as PyYAML and SnakeYAML, get the same value as those of 1.2. */
import { extendPath, JsonText } from '@muster/contract';
import { writeString } from './strings.ts';
import { type Tree, writeTree } from './tree.ts';

const PLAIN_KEY = /^(?!(?:y|n|yes|no|on|off|true|false|null)$)[a-z][\w-]*$/i;

/** A longer key needs a question mark before it. */
const IMPLICIT_KEY_CHARS_MAX = 1000;

export function writeYaml(root: Tree): string {
  const parts: string[] = [];
  const write = (path: string, tree: Tree, indent: string): void => {
    const entries = tree instanceof Map || Array.isArray(tree) ? [...tree.entries()] : [];
    if (entries.length === 0) parts.push(` ${writeLeaf(path, tree)}`);

    for (const [step, inner] of entries) {
      const innerPath = extendPath(path, step);
      parts.push(`\n${indent}`, typeof step === 'number' ? '-' : writeKey(innerPath, step, indent));
      write(innerPath, inner, `${indent}  `);
    }
  };

  write('', root, '');
  return `${parts.join('').trimStart()}\n`;
}

function writeKey(path: string, name: string, indent: string): string {
  const key = PLAIN_KEY.test(name) ? name : writeString(path, name);
  return key.length > IMPLICIT_KEY_CHARS_MAX ? `? ${key}\n${indent}:` : `${key}:`;
}

function writeLeaf(path: string, tree: Tree): string {
  if (typeof tree === 'string') return writeString(path, tree);
  return tree instanceof JsonText ? writeNumber(tree.text) : writeTree(tree);
}

/** In YAML 1.1, an exponent needs a sign, and a point before it. */
function writeNumber(json: string): string {
  const [mantissa = '', exponent] = json.split(/e/i);
  if (exponent === undefined) return json;

  const point = mantissa.includes('.') ? '' : '.0';
  const sign = /^[-+]/.test(exponent) ? '' : '+';
  return `${mantissa}${point}e${sign}${exponent}`;
}
