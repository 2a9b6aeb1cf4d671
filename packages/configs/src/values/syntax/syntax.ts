/**
 * The syntax tree that all formats share. Unlike a `Tree`, it knows how and where each value was written. Nodes never change, so a
 * merge or a patch shares all others with the text that it began with, and an editor finds its work by comparing them.
 */
import { type ConfigFormat, JsonText } from '@muster/contract';
import type { Tree } from './tree.ts';

/** The layer in which something was written. A higher `rank` wins. */
export type LayerOrigin = { readonly format: ConfigFormat; readonly rank: number };

/** A member's name, or an item's index. */
export type PathStep = string | number;

export type TextSpan = { readonly start: number; readonly end: number };

export type ScalarNode = {
  readonly kind: 'scalar';
  readonly origin: LayerOrigin;
  /** What a reader of JSON gets. */
  readonly value: null | boolean | string | JsonText;
  /** The content as it was written, without quotes and escapes: `0640`. */
  readonly text: string;
  /** The source, with its quotes, if it can be moved to another place in a text of the same format. */
  readonly spelling?: string | undefined;
  /** YAML's tag. */
  readonly tag?: string | undefined;
};

export type CollectionNode = {
  readonly kind: 'map' | 'list';
  readonly origin: LayerOrigin;
  /** The members or items. Those that YAML's merge keys bring are among them. */
  readonly fields: ReadonlyMap<PathStep, SyntaxField>;
  /** YAML's tag. */
  readonly tag?: string | undefined;
  /** The entries as the text has them, with merge keys and repeated names. */
  readonly entries?: readonly SyntaxField[];
  /** Whether the entries stand between brackets, with commas. */
  readonly isBracketed?: boolean;
};

export type SyntaxNode = ScalarNode | CollectionNode;

/** A place in a collection, or the whole of a document. */
export type SyntaxField = {
  readonly node: SyntaxNode;
  /** The lowest layer that has the field. Its spelling of the name stays. */
  readonly origin: LayerOrigin;
  /** The source of the name. */
  readonly key?: string | undefined;
  /** The comments above the field and after it, each with its `#`. */
  readonly comments?: readonly string[] | undefined;
  /** From the name to the end of the value, in the text that was read. */
  readonly place?: FieldSpan | undefined;
  /** The text has a YAML alias here, so `node` was written elsewhere. */
  readonly isAlias?: boolean;
};

export type FieldSpan = TextSpan & { readonly valueStart: number };

/** A text that has been read. */
export type SyntaxTree = {
  /** The text to which places refer. It has the lines of the original, which end in a line feed, and no byte order mark. */
  readonly text: string;
  /** The documents that have content, or else one empty map. */
  readonly documents: readonly [SyntaxField, ...SyntaxField[]];
};

/** Returns the nodes of a value that has no spelling of its own. */
export function toNode(tree: Tree, origin: LayerOrigin): SyntaxNode {
  if (!(tree instanceof Map || Array.isArray(tree))) {
    const text = tree instanceof JsonText ? tree.text : String(tree);
    return { kind: 'scalar', origin, value: tree, text };
  }

  const fields = new Map<PathStep, SyntaxField>();
  for (const [step, inner] of tree.entries()) fields.set(step, { node: toNode(inner, origin), origin });
  return { kind: tree instanceof Map ? 'map' : 'list', origin, fields };
}

export function toTree(node: SyntaxNode): Tree {
  if (node.kind === 'scalar') return node.value;
  if (node.kind === 'list') return Array.from(node.fields.values(), (item) => toTree(item.node));
  return new Map(Array.from(node.fields, ([name, member]) => [String(name), toTree(member.node)]));
}

export const isNull = (node: SyntaxNode): boolean => node.kind === 'scalar' && node.value === null;

/** Returns the spelling of a scalar if it was written in this format. */
export const findSpelling = ({ origin, spelling }: ScalarNode, format: ConfigFormat): string | undefined =>
  origin.format === format ? spelling : undefined;

/** Returns the comments of a field if it was written in this format. */
export const listComments = (
  { node, comments = [] }: SyntaxField,
  format: ConfigFormat,
): readonly string[] => (node.origin.format === format ? comments : []);

type Changes = {
  /** The fields that both have, whether or not their values differ. */
  readonly common: readonly (readonly [step: PathStep, old: SyntaxField, now: SyntaxField])[];
  readonly removed: readonly SyntaxField[];
  readonly added: readonly (readonly [PathStep, SyntaxField])[];
};

/** Returns what turns one collection into the other, or `undefined` if it has to be replaced as a whole. */
export function compareFields(old: SyntaxNode, now: SyntaxNode): Changes | undefined {
  if (old.kind === 'scalar' || now.kind !== old.kind || now.tag !== old.tag) return undefined;
  if (old.kind === 'list' && (now.origin !== old.origin || now.fields.size !== old.fields.size))
    return undefined;

  const common: [PathStep, SyntaxField, SyntaxField][] = [];
  const removed: SyntaxField[] = [];
  for (const [step, field] of old.fields) {
    const other = now.fields.get(step);
    if (other) common.push([step, field, other]);
    else removed.push(field);
  }

  const added = [...now.fields].filter(([step]) => !old.fields.has(step));
  return common.length > 0 ? { common, removed, added } : undefined;
}
