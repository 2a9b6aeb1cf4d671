/** Builds the value of a YAML text from the parser's events. */
import {
  type AliasEvent,
  type DocumentEvent,
  EVENT_ID,
  type Event,
  getScalarValue,
  type MappingEvent,
  SCALAR_STYLE,
  type ScalarEvent,
  type SequenceEvent,
} from 'js-yaml';
import { describeRepeatedName, type SourceText, type TextMistake } from '../source-text.ts';
import { type Dialect, IMPLICIT_TYPES, type YamlScalar } from './dialects.ts';
import { DEPTH_MAX, parseYamlSyntax, TOO_DEEP, type YamlSyntax } from './syntax.ts';

/** `T` is the type of the scalars. An alias is the same object as its anchor. */
export type YamlValue<T> = T | YamlValue<T>[] | Map<string, YamlValue<T>>;

export type YamlDocument<T> = {
  /** A text with nothing but comments and `---` has no root. */
  readonly root: YamlValue<T> | undefined;
  /** What a lenient dialect has let pass. */
  readonly warnings: readonly TextMistake[];
  /** Gives a problem the line of the last key or item on `path` that the document has. */
  describeAt(path: readonly string[], problem: string): TextMistake;
};

type NodeEvent = ScalarEvent | SequenceEvent | MappingEvent;

type YamlNode<T> = {
  readonly value: YamlValue<T>;
  /** A scalar's text, which is its name if it is a key. */
  readonly name?: string;
  /** About how many bytes the value takes once each alias in it has become a copy. */
  readonly bytes: number;
  /** The levels of mappings and lists in the value, also those that come from aliases. */
  readonly depth: number;
};

/** The library's offset for a part that a node lacks. */
const ABSENT = -1;

/** What a node takes beside its text. */
const NODE_BYTES = 16;
/** All aliases together may copy this much, and more in a longer text. So readers, which walk through the copies, take linear time. */
const COPIED_BYTES_BASE = 16 * 1024 * 1024;
const COPIED_BYTES_PER_CHAR = 32;

const STANDARD_TAG = /^(?:!!|!<tag:yaml\.org,2002:)(\w+)>?$/;

/** Other programs replace a value with such a tag by one from elsewhere. Without the tag it would be wrong. */
const LOOKUP_TAG = /^!(?:include\w*|import\w*|secret|vault|env(?:_var)?|ref|reference|sub|getatt)$/i;

/** YAML takes a no-break space for a letter. As indentation, or beside a colon, a dash or a comment, it silently gives another value. */
const MISPLACED_SPACE = /^-?\u00a0|:\u00a0|\u00a0#|\u00a0$/;
/** A name with one of these at an end looks like another name. */
const MISLEADING_NAME = /^[\s\u200b\u2060]|[\s\u200b\u2060]$/;

/** A text of such lines is one string, although its author has meant a mapping. */
const MISTYPED_FIELD = /^[\w.-]+(?::(?!\/\/|#)| ?=)/;

/** Throws a `TextMistake`. */
export function parseYaml<T>(text: string, dialect: Dialect<T>): YamlDocument<T> {
  return new Composer(parseYamlSyntax(text), dialect).composeFirst();
}

/** Returns the values of all documents that have content. Throws a `TextMistake`. */
export function composeDocuments<T>(syntax: YamlSyntax, dialect: Dialect<T>): YamlValue<T>[] {
  return new Composer(syntax, dialect).composeAll();
}

/** Turns mappings into objects, and aliases into copies. */
export function toPlainValue(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toPlainValue);
  if (!(value instanceof Map)) return value;
  return Object.fromEntries(Array.from(value, ([name, member]) => [name, toPlainValue(member)]));
}

class Composer<T> {
  readonly #source: SourceText;
  readonly #events: readonly Event[];
  readonly #dialect: Dialect<T>;
  /** An anchor has no node until that is complete. */
  readonly #anchors = new Map<string, YamlNode<T> | undefined>();
  /** Where each key of a mapping, and each item of a list, is written. */
  readonly #offsets = new Map<unknown, Map<string, number> | number[]>();
  readonly #warnings: TextMistake[] = [];
  /** The index of the next event. */
  #next = 0;
  /** Where the latest node that is not empty begins. */
  #offset = 0;
  /** What the aliases and merge keys so far stand for. */
  #copiedBytes = 0;
  /** Whether a directive has given `!!` another meaning. */
  #hasOwnTypes = false;
  /** The version that a directive has named for the current document. */
  #version: string | undefined;
  readonly #hasDirectives: boolean;

  constructor({ source, events }: YamlSyntax, dialect: Dialect<T>) {
    this.#source = source;
    this.#events = events;
    this.#dialect = dialect;
    this.#hasDirectives = /^%/m.test(source.text);
  }

  composeAll(): YamlValue<T>[] {
    const roots: YamlValue<T>[] = [];
    while (this.#next < this.#events.length) {
      const hasContent = this.#beginDocument();
      const root = this.#composeRoot();
      if (hasContent) roots.push(root);
    }
    return roots;
  }

  composeFirst(): YamlDocument<T> {
    let root: YamlValue<T> | undefined;
    while (this.#next < this.#events.length) {
      const hasContent = this.#beginDocument();
      if (root !== undefined && hasContent) {
        this.#tolerate('a second document begins here, but only one is read: remove the --- before it');
        break;
      }

      const value = this.#composeRoot();
      if (hasContent) root = value;
    }

    return {
      root,
      warnings: this.#warnings,
      describeAt: (path, problem) => this.#source.describe(this.#findOffsetOf(root, path), problem),
    };
  }

  /** Returns whether the document has content. */
  #beginDocument(): boolean {
    const { directives } = this.#events[this.#next++] as DocumentEvent;
    this.#hasOwnTypes = directives.some((directive) => directive.kind === 'tag' && directive.handle === '!!');
    this.#version = directives.find((directive) => directive.kind === 'yaml')?.version;
    this.#anchors.clear();

    const offset = findOffset(this.#events[this.#next] as NodeEvent | AliasEvent);
    this.#offset = Math.max(this.#offset, offset);
    return this.#hasDirectives || offset !== ABSENT;
  }

  #composeRoot(): YamlValue<T> {
    const isPlain = isPlainScalar(this.#events[this.#next] as NodeEvent | AliasEvent);
    const { value, name = '' } = this.#composeNode();
    if (isPlain && MISTYPED_FIELD.test(name))
      this.#refuse('expected NAME: VALUE, with a space after the colon, or a string in quotes');

    this.#takeEnd();
    return value;
  }

  #composeNode(isItem = false): YamlNode<T> {
    const event = this.#events[this.#next++] as NodeEvent | AliasEvent;
    this.#offset = Math.max(this.#offset, findOffset(event));

    const anchor = this.#slice(event.anchorStart, event.anchorEnd);
    if (event.type === EVENT_ID.ALIAS) return this.#resolveAlias(anchor);

    const tag = this.#slice(event.tagStart, event.tagEnd);
    if (LOOKUP_TAG.test(tag)) this.#refuse('a tag asks for a value from elsewhere: write the value itself');

    if (anchor) this.#anchors.set(anchor, undefined);
    const node = this.#composeContent(event, tag, isItem);
    if (node.depth > DEPTH_MAX) this.#refuse(TOO_DEEP);
    if (anchor) this.#anchors.set(anchor, this.#anchors.get(anchor) ?? node);
    return node;
  }

  #composeContent(event: NodeEvent, tag: string, isItem: boolean): YamlNode<T> {
    if (event.type === EVENT_ID.MAPPING) return this.#composeMapping();
    if (event.type === EVENT_ID.SEQUENCE) return this.#composeSequence();

    const scalar = this.#readScalar(event, tag, isItem);
    const value = this.#dialect.resolve(scalar, (problem) => this.#refuse(problem));
    return { value, name: scalar.text, bytes: NODE_BYTES + scalar.text.length, depth: 0 };
  }

  #readScalar(event: ScalarEvent, tag: string, isItem: boolean): YamlScalar {
    const text = getScalarValue(this.#source.text, event);
    const isPlain = isPlainScalar(event);
    if (isPlain && MISPLACED_SPACE.test(text)) {
      this.#offset = this.#source.text.indexOf('\u00a0', event.valueStart);
      this.#refuse('expected an ordinary space, or quotes around the value');
    }
    if (isPlain && text === '' && /^![^!<]/.test(tag))
      this.#refuse('a tag has no value: put a value that begins with ! in quotes');

    const type = this.#hasOwnTypes ? undefined : STANDARD_TAG.exec(tag)?.[1];
    return {
      text,
      type,
      isItem,
      version: this.#version,
      isImplicit: tag ? IMPLICIT_TYPES.has(type) : isPlain,
    };
  }

  #resolveAlias(anchor: string): YamlNode<T> {
    if (!this.#anchors.has(anchor))
      this.#refuse('an alias has no anchor before it: put a value that begins with * in quotes');

    const node = this.#anchors.get(anchor);
    if (!node) this.#refuse('an alias is inside its own anchor, and a value cannot hold such a cycle');

    this.#countCopy(node);
    return node;
  }

  #countCopy({ bytes }: YamlNode<T>): void {
    this.#copiedBytes += bytes;
    if (this.#copiedBytes > COPIED_BYTES_BASE + COPIED_BYTES_PER_CHAR * this.#source.text.length)
      this.#refuse('the aliases up to here repeat too much, because each counts as a copy of its anchor');
  }

  #composeSequence(): YamlNode<T> {
    const items: YamlValue<T>[] = [];
    const offsets: number[] = [];
    let [bytes, depth] = [NODE_BYTES, 1];
    while (!this.#takeEnd()) {
      offsets.push(Math.max(this.#offset, findOffset(this.#events[this.#next] as NodeEvent)));
      const item = this.#composeNode(true);
      items.push(item.value);
      bytes += item.bytes;
      depth = Math.max(depth, item.depth + 1);
    }

    this.#offsets.set(items, offsets);
    return { value: items, bytes, depth };
  }

  #composeMapping(): YamlNode<T> {
    const members = new Map<string, YamlValue<T>>();
    const offsets = new Map<string, number>();
    let [bytes, depth] = [NODE_BYTES, 1];
    while (!this.#takeEnd()) {
      const isPlain = isPlainScalar(this.#events[this.#next] as NodeEvent);
      const name = this.#composeKey(isPlain);
      const isMerge = isPlain && name === '<<';
      if (offsets.has(name) && !isMerge) this.#tolerate(describeRepeatedName(name));
      if (!isMerge) offsets.set(name, this.#offset);

      const isAlias = this.#events[this.#next]?.type === EVENT_ID.ALIAS;
      const member = this.#composeNode();
      // A merge copies its source, and a merge around it copies that again.
      if (isMerge && !isAlias) this.#countCopy(member);
      if (isMerge) this.#merge(members, member.value);
      else members.set(name, member.value);
      bytes += name.length + member.bytes;
      depth = Math.max(depth, isMerge ? member.depth : member.depth + 1);
    }

    this.#offsets.set(members, offsets);
    return { value: members, bytes, depth };
  }

  #composeKey(isPlain: boolean): string {
    const { name } = this.#composeNode();
    if (name === undefined)
      this.#refuse('a key is a list or a mapping: put a value such as {{name}} in quotes');
    if (isPlain && MISLEADING_NAME.test(name)) this.#refuse('a name has a character that cannot be seen');
    return name;
  }

  /** Among the sources of one merge key, the first wins. */
  #merge(members: Map<string, YamlValue<T>>, merged: YamlValue<T>): void {
    const { isLenient } = this.#dialect;
    const sources = Array.isArray(merged) ? merged : [merged];
    for (const source of isLenient ? sources.toReversed() : sources) {
      if (!(source instanceof Map)) this.#refuse('the merge key << needs a mapping, or a list of mappings');
      for (const [name, member] of source) if (isLenient || !members.has(name)) members.set(name, member);
    }
  }

  #findOffsetOf(root: unknown, path: readonly string[]): number {
    let value = root;
    let offset = 0;
    for (const step of path) {
      const offsets = this.#offsets.get(value);
      const found = Array.isArray(offsets) ? offsets[Number(step)] : offsets?.get(step);
      if (found === undefined) break;

      offset = found;
      value = value instanceof Map ? value.get(step) : (value as unknown[])[Number(step)];
    }
    return offset;
  }

  /** Skips the end of the current collection or document, if that comes next. */
  #takeEnd(): boolean {
    const isEnd = this.#events[this.#next]?.type === EVENT_ID.POP;
    if (isEnd) this.#next++;
    return isEnd;
  }

  #slice(start: number, end: number): string {
    return start === ABSENT ? '' : this.#source.text.slice(start, end);
  }

  #tolerate(problem: string): void {
    if (!this.#dialect.isLenient) this.#refuse(problem);
    this.#warnings.push(this.#source.describe(this.#offset, problem));
  }

  #refuse(problem: string): never {
    throw this.#source.describe(this.#offset, problem);
  }
}

function isPlainScalar(event: NodeEvent | AliasEvent): boolean {
  return event.type === EVENT_ID.SCALAR && event.style === SCALAR_STYLE.PLAIN;
}

function findOffset(event: NodeEvent | AliasEvent): number {
  if (event.type === EVENT_ID.ALIAS) return event.anchorStart;
  if (event.tagStart !== ABSENT) return event.tagStart;
  return Math.max(event.anchorStart, event.type === EVENT_ID.SCALAR ? event.valueStart : event.start);
}
