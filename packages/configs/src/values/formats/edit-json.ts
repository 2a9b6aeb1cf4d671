/** Only a patch edits JSON. Readers get a merged value without comments, because most of them could not read those. */
import { JsonText } from '@muster/contract';
import { type Node as JsonNode, parseTree } from 'jsonc-parser';
import { editBrackets } from '../syntax/edit-brackets.ts';
import type { Splice } from '../syntax/splices.ts';
import {
  type CollectionNode,
  compareFields,
  type FieldSpan,
  type LayerOrigin,
  type PathStep,
  type SyntaxField,
  type SyntaxNode,
  type SyntaxTree,
  toNode,
  toTree,
} from '../syntax/syntax.ts';
import { writeTree } from '../syntax/tree.ts';

/** The text must be valid. */
export function readJson(text: string, origin: LayerOrigin): SyntaxTree {
  const readField = (entry: JsonNode): SyntaxField => {
    const value = entry.type === 'property' ? (entry.children?.[1] as JsonNode) : entry;
    const place = { start: entry.offset, valueStart: value.offset, end: value.offset + value.length };
    return { node: readNode(value), origin, place };
  };

  const readNode = ({ type, value, children, offset, length }: JsonNode): SyntaxNode => {
    if (!children)
      return toNode(type === 'number' ? new JsonText(text.slice(offset, offset + length)) : value, origin);

    const entries = children.map(readField);
    const findStep = (at: number): PathStep => (type === 'array' ? at : children[at]?.children?.[0]?.value);
    const fields = new Map(entries.map((entry, at) => [findStep(at), entry]));
    return { kind: type === 'array' ? 'list' : 'map', origin, fields, entries, isBracketed: true };
  };

  return { text, documents: [readField(parseTree(text, [], { allowTrailingComma: true }) as JsonNode)] };
}

export function editJson({ text, documents }: SyntaxTree, wanted: SyntaxNode): Splice[] {
  const write = (node: SyntaxNode) => writeTree(toTree(node));
  const edit = (old: SyntaxField, now: SyntaxNode): Splice[] => {
    if (old.node === now) return [];

    const { valueStart, end } = old.place as FieldSpan;
    const changes = compareFields(old.node, now);
    if (!changes) return [{ start: valueStart, end, text: write(now) }];

    const added = changes.added.map(([name, { node }]) => `${JSON.stringify(name)}: ${write(node)}`);
    return [
      ...changes.common.flatMap(([, was, is]) => edit(was, is.node)),
      ...editBrackets(text, old.node as CollectionNode, changes.removed, added),
    ];
  };
  return edit(documents[0], wanted);
}
