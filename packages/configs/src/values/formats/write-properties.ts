import { escapeAsUtf16, extendPath } from '@muster/contract';
import { findListName, type Leaf, putLeaf } from '../syntax/flat.ts';
import { insertComments, insertLines, joinLines, removeSpan, type Splice } from '../syntax/splices.ts';
import {
  type CollectionNode,
  type FieldSpan,
  findSpelling,
  isNull,
  listComments,
  type ScalarNode,
  type SyntaxField,
  type SyntaxTree,
  toNode,
} from '../syntax/syntax.ts';
import { decodeProperty } from './read-properties.ts';

export function writeProperties(root: CollectionNode): string {
  return joinLines([...listProperties(root)].flatMap(writeLines));
}

export function editProperties({ text, documents }: SyntaxTree, wanted: CollectionNode): Splice[] {
  const { fields, entries = [] } = documents[0].node as CollectionNode;
  const properties = listProperties(wanted);
  const isGone = ({ key = '' }: SyntaxField) => !properties.has(decodeProperty(key, 0, key.length));

  const splices = entries.filter(isGone).map(({ place }) => [removeSpan(text, place as FieldSpan)]);
  for (const [name, old] of fields) {
    const now = properties.get(name as string)?.field;
    if (!now || now.node === old.node) continue;

    const { start, valueStart, end } = old.place as FieldSpan;
    const keyEnd = start + (old.key as string).length;
    const separator = text.slice(keyEnd, valueStart);
    const written =
      (/^[ \t]*[=:][ \t]*$/.test(separator) ? separator : '=') + writeValue(now.node as ScalarNode);
    splices.push(insertComments(text, old, listComments(now, 'properties')), [
      { start: keyEnd, end, text: written },
    ]);
  }

  const lines = [...properties].filter(([name]) => !fields.has(name)).flatMap(writeLines);
  const gap = lines.length > 0 && isContinued(text) ? [''] : [];
  return [...splices.flat(), ...insertLines(text, text.length, [...gap, ...lines])];
}

/** Whether a backslash at the end of the text may draw the next line into the last. */
export const isContinued = (text: string): boolean => /\\(?:\r\n?|\n)?$/.test(text.slice(-3));

/** The names are those of Spring, such as `limits.rate` and `hosts[0]`. A member that is `null` is left out. */
function listProperties(root: CollectionNode): Map<string, Leaf> {
  const leaves = new Map<string, Leaf>();
  const visit = (name: string, path: string, field: SyntaxField, isItem: boolean): void => {
    const { node } = field;
    const isBlank = node.kind === 'list' ? node.fields.size === 0 : isItem && isNull(node);
    if (node.kind === 'scalar' || isBlank) {
      const shown = isBlank ? { ...field, node: toNode('', node.origin) } : field;
      putLeaf(leaves, name, { path, field: shown }, 'would be the same property');
      return;
    }

    for (const [step, inner] of node.fields) {
      const isIndex = typeof step === 'number';
      visit(isIndex ? `${name}[${step}]` : `${name}.${step}`, extendPath(path, step), inner, isIndex);
    }
  };
  for (const [name, field] of root.fields) visit(String(name), extendPath('', name), field, false);

  dropOutdated(leaves);
  return leaves;
}

/** A list comes from one layer, however the layers spell it. */
function dropOutdated(leaves: Map<string, Leaf>): void {
  const getRank = (leaf: Leaf | undefined) => leaf?.field.node.origin.rank ?? 0;
  const ranks = new Map<string, number>();
  for (const [name, leaf] of leaves) {
    const list = findListName(name);
    if (list !== name) ranks.set(list, Math.max(ranks.get(list) ?? getRank(leaves.get(list)), getRank(leaf)));
  }

  for (const [name, leaf] of leaves) {
    if (isNull(leaf.field.node) || getRank(leaf) < (ranks.get(findListName(name)) ?? 0)) leaves.delete(name);
  }
}

function writeLines([name, { field }]: readonly [string, Leaf]): string[] {
  const key = (field.origin.format === 'properties' && field.key) || escapeText(name, /[\\ =:#!]/g);
  return [...listComments(field, 'properties'), `${key}=${writeValue(field.node as ScalarNode)}`];
}

function writeValue(scalar: ScalarNode): string {
  return findSpelling(scalar, 'properties') ?? escapeText(scalar.text, /\\|^ /g);
}

/** The result is ASCII, so it does not matter whether a program reads it as UTF-8 or as ISO 8859-1. */
function escapeText(text: string, special: RegExp): string {
  return text.replace(special, '\\$&').replace(/[^ -~]/g, escapeAsUtf16);
}
