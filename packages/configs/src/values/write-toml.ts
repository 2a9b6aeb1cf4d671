import { extendPath, JsonText } from '@muster/contract';
import { ConfigMistake, describeField } from './mistake.ts';
import { writeString } from './strings.ts';
import type { Members, Tree } from './tree.ts';

/** Returns the lines. TOML has no `null`, so such a member is left out. */
export function writeToml(root: Members): string[] {
  const lines: string[] = [];
  const writeTable = (path: string, keys: readonly string[], table: Members): void => {
    if (keys.length > 0) lines.push('', `[${keys.join('.')}]`);

    for (const [name, member] of table) {
      if (member !== null && !(member instanceof Map)) lines.push(writePair(path, name, member));
    }
    for (const [name, member] of table) {
      if (member instanceof Map) writeTable(extendPath(path, name), [...keys, writeKey(path, name)], member);
    }
  };

  writeTable('', [], root);
  return lines;
}

function writeKey(parent: string, name: string): string {
  return /^[\w-]+$/.test(name) ? name : writeString(extendPath(parent, name), name);
}

function writePair(parent: string, name: string, member: Tree): string {
  return `${writeKey(parent, name)} = ${writeInline(extendPath(parent, name), member)}`;
}

function writeInline(path: string, tree: Tree): string {
  if (tree === null)
    throw new ConfigMistake(`${describeField(path)} is null, which a list in TOML cannot hold`);
  if (typeof tree === 'boolean') return String(tree);
  if (typeof tree === 'string') return writeString(path, tree);
  if (tree instanceof JsonText) return writeNumber(path, tree.text);
  if (Array.isArray(tree))
    return `[${tree.map((item, i) => writeInline(extendPath(path, i), item)).join(', ')}]`;

  const members = [...tree].filter(([, member]) => member !== null);
  return `{${members.map(([name, member]) => writePair(path, name, member)).join(', ')}}`;
}

function writeNumber(path: string, json: string): string {
  const isInteger = !/[.e]/i.test(json);
  const fits =
    Number.isFinite(Number(json)) && (!isInteger || BigInt.asIntN(64, BigInt(json)) === BigInt(json));
  if (!fits)
    throw new ConfigMistake(
      `${describeField(path)} is a number beyond the 64 bits of TOML: make it a string`,
    );
  return json;
}
