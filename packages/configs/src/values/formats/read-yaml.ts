/** Builds the syntax tree of YAML. The parser's events say where scalars are, and a cursor finds the punctuation between them. */
import {
  composeDocuments,
  EVENT_ID,
  type Event,
  parseYamlSyntax,
  SCALAR_STYLE,
  type YamlSyntax,
} from '@muster/files/yaml';
import { readComments, skip } from '../syntax/splices.ts';
import {
  type CollectionNode,
  type LayerOrigin,
  type PathStep,
  type ScalarNode,
  type SyntaxField,
  type SyntaxNode,
  type SyntaxTree,
  type TextSpan,
  toNode,
} from '../syntax/syntax.ts';
import { explainMistakes, resolveScalar } from './parse-yaml.ts';

type EventOf<Name extends keyof typeof EVENT_ID> = Extract<Event, { type: (typeof EVENT_ID)[Name] }>;

export type YamlSource = SyntaxTree & {
  /** The header of a block scalar whose last line ends the text without a line feed. */
  readonly openBlock: TextSpan | undefined;
};

/** The parser's offset for a part that a node lacks. */
const ABSENT = -1;

const BLANKS = /(?:[ \t\n]+|#[^\n]*)*/y;
const BLANKS_AND_COMMAS = /(?:[ \t\n,]+|#[^\n]*)*/y;
const DOCUMENT_MARKERS = /(?:(?:[ \t]*(?:#[^\n]*)?\n)*(?:%[^\n]*|(?:---|\.\.\.)(?![^ \t\n])))*/y;
const BLOCK_HEADER = /[|>][-+\d]*/y;

/** Throws a `ConfigTextError`. */
export function readYaml(text: string, origin: LayerOrigin): YamlSource {
  return explainMistakes(() => new YamlReader(parseYamlSyntax(text), origin).readSource());
}

class YamlReader {
  readonly #text: string;
  readonly #events: readonly Event[];
  readonly #origin: LayerOrigin;
  /** What the scalars mean, in the order of their events. */
  readonly #meanings: Pick<ScalarNode, 'text' | 'value'>[] = [];
  readonly #anchors = new Map<string, SyntaxNode>();
  #directives: EventOf<'DOCUMENT'>['directives'] = [];
  #nextEvent = 0;
  #nextMeaning = 0;
  /** The offset after all that has been read. */
  #cursor = 0;
  #openBlock: TextSpan | undefined;

  constructor(syntax: YamlSyntax, origin: LayerOrigin) {
    this.#text = syntax.source.text;
    this.#events = syntax.events;
    this.#origin = origin;
    composeDocuments(syntax, {
      resolve: (scalar, refuse) =>
        this.#meanings.push({ text: scalar.text, value: resolveScalar(scalar, refuse) }),
    });
  }

  readSource(): YamlSource {
    const documents: SyntaxField[] = [];
    while (this.#nextEvent < this.#events.length) {
      this.#directives = (this.#events[this.#nextEvent++] as EventOf<'DOCUMENT'>).directives;
      const start = skip(DOCUMENT_MARKERS, this.#text, this.#cursor);
      this.#cursor = start;
      const document = this.#readValue(start, start);
      if (this.#cursor > start) documents.push(document);
      this.#takeEnd();
    }

    const [first = { node: toNode(new Map(), this.#origin), origin: this.#origin }, ...others] = documents;
    return { text: this.#text, documents: [first, ...others], openBlock: this.#openBlock };
  }

  /** Reads the value of a field that begins at `start`, after something that ends at `previousEnd`. */
  #readValue(previousEnd: number, start: number, key?: string): SyntaxField {
    const valueStart = this.#cursor;
    const isAlias = this.#events[this.#nextEvent]?.type === EVENT_ID.ALIAS;
    const node = this.#readNode();
    const place = { start, valueStart, end: this.#cursor };

    // A comment after a block belongs to the last field in it.
    const isBlock = !isAlias && node.kind !== 'scalar' && !node.isBracketed;
    const comments = readComments(this.#text, previousEnd, isBlock ? { start, end: start } : place);
    return { node, origin: this.#origin, key, comments, place, isAlias };
  }

  #readNode(): SyntaxNode {
    const event = this.#events[this.#nextEvent++] as EventOf<'ALIAS' | 'SCALAR' | 'MAPPING' | 'SEQUENCE'>;
    const anchor = this.#take(event.anchorStart, event.anchorEnd);
    if (event.type === EVENT_ID.ALIAS) return this.#anchors.get(anchor as string) as SyntaxNode;

    const tag = this.#resolveTag(this.#take(event.tagStart, event.tagEnd));
    // An anchor of the same name within the node is the later one.
    if (anchor) this.#anchors.delete(anchor);
    const node =
      event.type === EVENT_ID.SCALAR
        ? this.#readScalar(event, tag)
        : this.#readCollection(event.type === EVENT_ID.MAPPING ? 'map' : 'list', event.start, tag);
    if (anchor && !this.#anchors.has(anchor)) this.#anchors.set(anchor, node);
    return node;
  }

  /** A handle such as `!e!` means nothing in another text. */
  #resolveTag(tag: string | undefined): string | undefined {
    const [, handle, suffix] = /^(!(?:[\w-]*!)?)([^<].*)$/.exec(tag ?? '') ?? [];
    const declared = this.#directives.find((known) => known.kind === 'tag' && known.handle === handle);
    return declared?.kind === 'tag' ? `!<${declared.prefix}${suffix}>` : tag;
  }

  #readScalar(event: EventOf<'SCALAR'>, tag: string | undefined): ScalarNode {
    const { text, value } = this.#meanings[this.#nextMeaning++] as ScalarNode;
    const scalar = { kind: 'scalar', origin: this.#origin, text, value, tag, spelling: undefined } as const;
    if (event.style === SCALAR_STYLE.LITERAL_BLOCK || event.style === SCALAR_STYLE.FOLDED_BLOCK) {
      const content = this.#takeBlock(event, text);
      return { ...scalar, text: content, value: typeof value === 'string' ? content : value };
    }

    const isPlain = event.style === SCALAR_STYLE.PLAIN;
    const quotes = isPlain ? 0 : 1;
    const source = this.#take(event.valueStart - quotes, event.valueEnd + quotes) ?? '';
    const spelling = isPlain ? text : source;
    // The directive does not move with the scalar, so its meaning has to.
    const isOld = this.#directives.some((known) => known.kind === 'yaml' && known.version === '1.1');
    const isMovable = !spelling.includes('\n') && !(isOld && typeof value !== 'string');
    return isMovable ? { ...scalar, spelling } : scalar;
  }

  /** Returns the content. Unlike js-yaml, the parsers of Python, Java and Go add no line feed at the end of a text. */
  #takeBlock({ valueStart, valueEnd }: EventOf<'SCALAR'>, content: string): string {
    const start = skip(BLANKS, this.#text, this.#cursor);
    const header = { start, end: skip(BLOCK_HEADER, this.#text, start) };
    const body = this.#text.slice(valueStart, valueEnd);
    const keepsLines = this.#text.slice(header.start, header.end).includes('+');
    const length = keepsLines ? body.replace(/\n$/, '').length : body.trimEnd().length;
    this.#cursor = length === 0 ? header.end : valueStart + length;

    const lastLine = body.slice(body.lastIndexOf('\n') + 1);
    if (valueEnd < this.#text.length || lastLine.trim() === '') return content;
    this.#openBlock = header;
    return content.replace(/\n$/, '');
  }

  #readCollection(kind: CollectionNode['kind'], start: number, tag: string | undefined): CollectionNode {
    const isBracketed = this.#text[start] === (kind === 'map' ? '{' : '[');
    if (isBracketed) this.#cursor = start + 1;

    const fields = new Map<PathStep, SyntaxField>();
    const entries: SyntaxField[] = [];
    while (!this.#takeEnd()) {
      const previousEnd = this.#cursor;
      const entryStart = skip(BLANKS_AND_COMMAS, this.#text, previousEnd);
      this.#cursor = kind === 'list' && !isBracketed ? entryStart + 1 : entryStart;

      const key = kind === 'map' ? this.#readKey() : undefined;
      const entry = this.#readValue(previousEnd, entryStart, key && spellKey(key));
      entries.push(entry);
      if (key?.spelling === '<<') inherit(fields, entry.node as CollectionNode);
      else fields.set(key?.text ?? fields.size, entry);
    }

    if (isBracketed) this.#cursor = skip(BLANKS_AND_COMMAS, this.#text, this.#cursor) + 1;
    return { kind, origin: this.#origin, fields, tag, entries, isBracketed };
  }

  #readKey(): ScalarNode {
    const key = this.#readNode() as ScalarNode;
    const colon = skip(BLANKS, this.#text, this.#cursor);
    if (this.#text[colon] === ':') this.#cursor = colon + 1;
    return key;
  }

  #takeEnd(): boolean {
    const isEnd = this.#events[this.#nextEvent]?.type === EVENT_ID.POP;
    if (isEnd) this.#nextEvent++;
    return isEnd;
  }

  #take(start: number, end: number): string | undefined {
    if (start <= ABSENT) return undefined;
    this.#cursor = Math.max(this.#cursor, end);
    return this.#text.slice(start, end);
  }
}

function spellKey({ tag, spelling }: ScalarNode): string | undefined {
  return tag && spelling ? `${tag} ${spelling}` : spelling || undefined;
}

/** Adds what a merge key brings. Among its sources, the first wins. */
function inherit(fields: Map<PathStep, SyntaxField>, merged: CollectionNode): void {
  const sources = merged.kind === 'list' ? Array.from(merged.fields.values(), ({ node }) => node) : [merged];
  for (const source of sources as CollectionNode[]) {
    for (const [name, field] of source.fields) if (!fields.has(name)) fields.set(name, field);
  }
}
