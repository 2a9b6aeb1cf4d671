import { orElse } from '@muster/base';
import { extendPath, JsonText } from '@muster/contract';
import { editBrackets } from '../syntax/edit-brackets.ts';
import {
  applySplices,
  findIndent,
  insertAt,
  insertComments,
  insertLines,
  joinLines,
  normalizeText,
  removeSpan,
  type Splice,
  skip,
} from '../syntax/splices.ts';
import {
  type CollectionNode,
  compareFields,
  type FieldSpan,
  listComments,
  type SyntaxField,
  type SyntaxNode,
} from '../syntax/syntax.ts';
import { readYaml, type YamlSource } from './read-yaml.ts';
import { writeBlock, writeBlockEntry, writeFlow, writeFlowEntry, writeYaml } from './write-yaml.ts';

const COMMENT_LINES = /(?:[ \t]*(?:#[^\n]*)?\n)*/y;
const ANY_LAYER = { format: 'yaml', rank: 0 } as const;

/** Returns a text to which lines can be added. A block scalar that ends it without a line feed gets the header that says so. */
export function closeYaml(original: string): string {
  if (/[\r\n]$/.test(original) || !/[|>]/.test(original)) return original;

  const { text, openBlock } = readYaml(normalizeText(original), ANY_LAYER);
  if (!openBlock) return original;
  const header = `${text.slice(openBlock.start, openBlock.end).replace(/[-+]/, '')}-`;
  return applySplices(original, text, [{ ...openBlock, text: header }]);
}

/**
 * In YAML a line can change the meaning of its neighbours, as a blank one does after `|+`. So the result is read again, and a text
 * that cannot be edited in place is written anew, with the spellings of its values.
 */
export function rewriteYaml(original: string, source: YamlSource, wanted: SyntaxNode): string {
  const edited = applySplices(original, source.text, new YamlEditor(source).edit(wanted));
  const result = orElse(() => readYaml(normalizeText(edited), ANY_LAYER).documents, []);
  return result.length === 1 && areAlike(result[0].node, wanted) ? edited : writeYaml(wanted);
}

function areAlike(a: SyntaxNode, b: SyntaxNode): boolean {
  if (a.tag !== b.tag) return false;
  if (a.kind === 'scalar' && b.kind === 'scalar') {
    const toPrimitive = (value: unknown) => (value instanceof JsonText ? Number(value.text) : value);
    return a.text === b.text || toPrimitive(a.value) === toPrimitive(b.value);
  }
  if (a.kind === 'scalar' || b.kind !== a.kind || a.fields.size !== b.fields.size) return false;

  return [...a.fields].every(([step, { node }]) => {
    const other = b.fields.get(step);
    return other !== undefined && areAlike(node, other.node);
  });
}

/** Where a field stands. */
type Setting = {
  readonly path: string;
  /** The indentation of the field itself. A field between brackets has none. */
  readonly indent: string | undefined;
};

class YamlEditor {
  readonly #source: YamlSource;
  readonly #text: string;
  readonly #splices: Splice[][] = [];
  /** The nodes that no longer stand in the text as they did. An alias of one becomes a copy, so that its value stays. */
  readonly #changed = new Set<SyntaxNode>();

  constructor(source: YamlSource) {
    this.#source = source;
    this.#text = source.text;
  }

  edit(wanted: SyntaxNode): Splice[] {
    const [root] = this.#source.documents;
    if (!root.place) return insertLines(this.#text, this.#text.length, [writeYaml(wanted).slice(0, -1)]);
    if (root.node === wanted || this.#editEntries(root.node, wanted, { path: '', indent: '' }))
      return this.#splices.flat();

    const start = skip(COMMENT_LINES, this.#text, root.place.start);
    const gap = findIndent(this.#text, start) === undefined ? '\n' : '';
    return [{ start, end: root.place.end, text: gap + writeYaml(wanted).slice(0, -1) }];
  }

  #editField(old: SyntaxField, now: SyntaxField, setting: Setting): void {
    const isSame = old.node === now.node;
    if (isSame && (old.isAlias ? !this.#changed.has(old.node) : old.node.kind === 'scalar')) return;
    if (isSame && this.#changed.size === 0) return;

    if (!isSame && setting.indent !== undefined)
      this.#splices.push(insertComments(this.#text, old, listComments(now, 'yaml')));
    if (old.isAlias || !this.#editEntries(old.node, now.node, setting)) this.#replace(old, now.node, setting);
  }

  /** Returns false if the node has to be replaced as a whole. */
  #editEntries(old: SyntaxNode, now: SyntaxNode, { path, indent: outer }: Setting): boolean {
    const changes = compareFields(old, now);
    if (!changes) return old === now;

    const { entries = [], isBracketed, fields } = old as CollectionNode;
    const isBlock = outer !== undefined && !isBracketed;
    const names = new Map(changes.common.map((common) => [common[1], common]));
    const hasMergeKey = entries.some(({ key }) => key === '<<');
    const sharesLine = ({ place }: SyntaxField) =>
      findIndent(this.#text, (place as FieldSpan).start) === undefined;
    if (changes.removed.some((field) => hasMergeKey || (isBlock && sharesLine(field)))) return false;
    // A pair in a list, as in `[a: 1]`, has no braces.
    if (!isBlock && !isBracketed && old !== now) return false;

    if (old !== now) this.#changed.add(old);
    const indent = isBlock ? this.#measureIndent(entries[0] as SyntaxField) : undefined;
    for (const entry of entries) {
      const [step = '<<', , wanted = entry] = names.get(entry) ?? [];
      if (names.has(entry) || entry.key === '<<')
        this.#editField(entry, wanted, { path: extendPath(path, step), indent });
      else this.#noteGone(entry);
    }

    const own = new Set(hasMergeKey ? entries : fields.values());
    const overriding = changes.common.filter(([, was, is]) => !own.has(was) && was.node !== is.node);
    const added = [...overriding.map(([name, , field]) => [name, field] as const), ...changes.added];
    if (indent === undefined) {
      const written = added.map(([name, field]) => writeFlowEntry(path, name, field));
      this.#splices.push(editBrackets(this.#text, old as CollectionNode, changes.removed, written));
      return true;
    }

    const lines = added.map(([name, field]) => writeBlockEntry(path, name, field, indent));
    this.#splices.push(changes.removed.map(({ place }) => removeSpan(this.#text, place as FieldSpan)));
    this.#splices.push(this.#addLines(entries, lines));
    return true;
  }

  /** Parsers disagree about a block scalar that ends a text without a line feed, so such a one stays the last. */
  #addLines(entries: readonly SyntaxField[], lines: readonly string[]): Splice[] {
    const { start, end } = (entries.at(-1) as SyntaxField).place as FieldSpan;
    const isOpen = this.#source.openBlock !== undefined && this.#text.indexOf('\n', end) < 0;
    if (!isOpen) return insertLines(this.#text, end, lines);

    const previous = entries.at(-2)?.place;
    if (previous) return insertLines(this.#text, previous.end, lines);
    return [insertAt(this.#text.lastIndexOf('\n', start) + 1, joinLines(lines))];
  }

  #measureIndent({ place }: SyntaxField): string {
    const { start } = place as FieldSpan;
    return ' '.repeat(start === 0 ? 0 : start - this.#text.lastIndexOf('\n', start - 1) - 1);
  }

  #replace(old: SyntaxField, now: SyntaxNode, { path, indent }: Setting): void {
    const { start, valueStart, end } = old.place as FieldSpan;
    const wasBracketed = old.node.kind !== 'scalar' && old.node.isBracketed && !old.isAlias;
    const isFlow = indent === undefined || (wasBracketed && now.kind !== 'scalar' && now.isBracketed);
    const written = isFlow ? ` ${writeFlow(path, now)}` : writeBlock(path, now, `${indent}  `);

    const gap = this.#text.slice(valueStart, Math.min(end, skip(/[ \t]*(?=\S)/y, this.#text, valueStart)));
    const text = written.replace(/^ /, valueStart === start ? '' : gap || ' ');
    this.#splices.push([{ start: valueStart, end, text }]);
    this.#noteGone(old);
  }

  #noteGone({ node, isAlias }: SyntaxField): void {
    if (isAlias) return;

    this.#changed.add(node);
    if (node.kind !== 'scalar') for (const entry of node.entries ?? []) this.#noteGone(entry);
  }
}
