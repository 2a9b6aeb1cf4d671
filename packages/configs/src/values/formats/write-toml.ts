/** TOML has no `null`, so such a member is left out. */
import { extendPath, JsonText } from '@muster/contract';
import { ConfigTextError, describeField } from '../syntax/mistake.ts';
import { joinLines } from '../syntax/splices.ts';
import { writeString } from '../syntax/strings.ts';
import {
  type CollectionNode,
  findSpelling,
  isNull,
  type PathStep,
  type SyntaxField,
  type SyntaxNode,
} from '../syntax/syntax.ts';

export function writeToml(root: CollectionNode): string {
  const lines: string[] = [];
  const writeTable = (path: string, keys: readonly string[], table: CollectionNode): void => {
    if (keys.length > 0) lines.push('', `[${keys.join('.')}]`);

    for (const [name, { node }] of listMembers(table)) {
      if (node.kind !== 'map') lines.push(writePair(path, name, node));
    }
    for (const [name, { node }] of table.fields) {
      if (node.kind === 'map') writeTable(extendPath(path, name), [...keys, writeKey(path, name)], node);
    }
  };

  writeTable('', [], root);
  return joinLines(lines);
}

export function listMembers({ fields }: CollectionNode): [PathStep, SyntaxField][] {
  return [...fields].filter(([, { node }]) => !isNull(node));
}

export function writeKey(parent: string, step: PathStep): string {
  const name = String(step);
  return /^[\w-]+$/.test(name) ? name : writeString(extendPath(parent, name), name);
}

export function writePair(parent: string, name: PathStep, node: SyntaxNode): string {
  return `${writeKey(parent, name)} = ${writeInline(extendPath(parent, name), node)}`;
}

export function writeInline(path: string, node: SyntaxNode): string {
  if (node.kind === 'scalar') return findSpelling(node, 'toml') ?? writeScalar(path, node.value);
  if (node.kind === 'list')
    return `[${Array.from(node.fields, ([at, item]) => writeInline(extendPath(path, at), item.node)).join(', ')}]`;

  const pairs = listMembers(node).map(([name, member]) => writePair(path, name, member.node));
  return `{${pairs.join(', ')}}`;
}

function writeScalar(path: string, value: null | boolean | string | JsonText): string {
  if (value === null)
    throw new ConfigTextError(`${describeField(path)} is null, which a list in TOML cannot hold`);
  if (value instanceof JsonText) return writeNumber(path, value.text);
  return typeof value === 'string' ? writeString(path, value) : String(value);
}

function writeNumber(path: string, json: string): string {
  const isInteger = !/[.e]/i.test(json);
  const fits =
    Number.isFinite(Number(json)) && (!isInteger || BigInt.asIntN(64, BigInt(json)) === BigInt(json));
  if (!fits)
    throw new ConfigTextError(
      `${describeField(path)} is a number beyond the 64 bits of TOML: make it a string`,
    );
  return json;
}
