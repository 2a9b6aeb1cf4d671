import { extendPath } from '@muster/contract';
import { editBrackets } from '../syntax/edit-brackets.ts';
import {
  findIndent,
  insertAt,
  insertComments,
  insertLines,
  joinLines,
  removeSpan,
  type Splice,
} from '../syntax/splices.ts';
import {
  type CollectionNode,
  compareFields,
  type FieldSpan,
  isNull,
  listComments,
  type PathStep,
  type SyntaxField,
  type SyntaxNode,
  type SyntaxTree,
  type TextSpan,
} from '../syntax/syntax.ts';
import type { TomlTable } from './read-toml.ts';
import { listMembers, writeInline, writeKey, writePair } from './write-toml.ts';

/** A table's path for messages, and its keys for a header. */
type Address = { readonly path: string; readonly keys: readonly string[] };

export function editToml({ text, documents }: SyntaxTree, wanted: CollectionNode): Splice[] {
  return editTable(text, documents[0].node as TomlTable, wanted, { path: '', keys: [] });
}

/** Edits a table or a list of tables that has no braces. */
function editTable(text: string, old: TomlTable, now: CollectionNode, { path, keys }: Address): Splice[] {
  const splices: Splice[][] = [];
  const kept = new Set<PathStep>();
  for (const [step, was] of old.fields) {
    const is = now.fields.get(step);
    const inner = {
      path: extendPath(path, step),
      keys: typeof step === 'number' ? keys : [...keys, writeKey(path, step)],
    };
    const edits = is && editField(text, was, is, inner);
    if (edits) kept.add(step);

    const spans = was.place ? [was.place] : (was.node as TomlTable).statements;
    splices.push(edits ?? spans.map((span) => removeSpan(text, span)));
  }

  const added = listMembers(now).filter(([name]) => !kept.has(name));
  const lines = added.flatMap(([name, field]) => writeLines(path, old.last?.keys ?? [], name, field));
  return [...splices.flat(), ...addLines(text, old, keys, lines)];
}

/** Returns `undefined` if the field's lines have to go. */
function editField(text: string, old: SyntaxField, now: SyntaxField, address: Address): Splice[] | undefined {
  if (old.node === now.node) return [];
  if (isNull(now.node)) return undefined;
  if (old.place)
    return [
      ...insertComments(text, old, listComments(now, 'toml')),
      ...editInline(text, old, now.node, address.path),
    ];

  return isEditable(old.node, now.node)
    ? editTable(text, old.node as TomlTable, now.node as CollectionNode, address)
    : undefined;
}

/** A table without a header of its own exists only through its members. An item cannot be written by itself. */
function isEditable(old: SyntaxNode, now: SyntaxNode): boolean {
  const { common = [] } = compareFields(old, now) ?? {};
  if (old.kind === 'map') return common.some(([, , { node }]) => !isNull(node));
  return (
    common.length > 0 && common.every(([, was, is]) => was.node === is.node || isEditable(was.node, is.node))
  );
}

function editInline(text: string, old: SyntaxField, now: SyntaxNode, path: string): Splice[] {
  if (old.node === now) return [];

  const changes = compareFields(old.node, now);
  const isPlain = changes?.common.every(([, was, is]) => was.place && !isNull(is.node));
  if (!changes || !isPlain || !changes.removed.every(({ place }) => place)) {
    const { valueStart, end } = old.place as FieldSpan;
    return [{ start: valueStart, end, text: writeInline(path, now) }];
  }

  const added = changes.added.filter(([, { node }]) => !isNull(node));
  const pairs = added.map(([name, { node }]) => writePair(path, name, node));
  return [
    ...changes.common.flatMap(([step, was, is]) => editInline(text, was, is.node, extendPath(path, step))),
    ...editBrackets(text, old.node as CollectionNode, changes.removed, pairs),
  ];
}

/** A new table gets dotted keys, which need no header and so fit anywhere. */
function writeLines(parent: string, keys: readonly string[], name: PathStep, field: SyntaxField): string[] {
  const { node } = field;
  const members = node.kind === 'map' ? listMembers(node) : [];
  const innerKeys = [...keys, writeKey(parent, name)];
  const lines =
    members.length === 0
      ? [[...keys, writePair(parent, name, node)].join('.')]
      : members.flatMap(([inner, member]) => writeLines(extendPath(parent, name), innerKeys, inner, member));
  return [...listComments(field, 'toml'), ...lines];
}

function addLines(
  text: string,
  table: TomlTable,
  keys: readonly string[],
  lines: readonly string[],
): Splice[] {
  if (lines.length === 0) return [];
  if (table.last) return insertLines(text, table.last.end, lines);
  if (table.statements.length === 0) return insertLines(text, text.length, lines);
  if (keys.length === 0) return [insertAt(0, joinLines([...lines, '']))];

  // So far the table has only been named by the headers of those within it.
  const { start } = table.statements[0] as TextSpan;
  const lineStart = start - (findIndent(text, start) as string).length;
  return [insertAt(lineStart, joinLines([`[${keys.join('.')}]`, ...lines, '']))];
}
