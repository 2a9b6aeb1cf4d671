/**
 * js-yaml parses the syntax into events, and this file composes the value by YAML 1.2's core schema. The library's own composer
 * would round numbers, and its messages would quote a password that looks like an alias or a tag.
 */
import {
  type AliasEvent,
  type DocumentEvent,
  EVENT_ID,
  type Event,
  getScalarValue,
  type MappingEvent,
  parseEvents,
  SCALAR_STYLE,
  type ScalarEvent,
  type SequenceEvent,
  YAMLException,
} from 'js-yaml';
import { DEPTH_MAX, TOO_DEEP, TOO_MANY_VALUES, VALUES_MAX } from './limits.ts';
import { describeRepeatedName, refuseAt } from './mistake.ts';
import { toJsonNumber } from './numbers.ts';
import { pauseIfLong } from './pause.ts';
import type { Members, Tree } from './tree.ts';

type NodeEvent = ScalarEvent | SequenceEvent | MappingEvent;

type YamlNode = {
  readonly tree: Tree;
  /** A scalar's text, which is its name if it is a key. */
  readonly name?: string;
};

/** The library's offset for a part that a node lacks. */
const ABSENT = -1;

const NULL = /^(?:|~|null|Null|NULL)$/;
const BOOLEAN = /^(?:true|True|TRUE|false|False|FALSE)$/;
const NUMBER =
  /^(?:0o[0-7]+|0x[\da-fA-F]+|[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?|[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/;

const TYPE_TAG = /^(?:!!|!<tag:yaml\.org,2002:)(null|bool|int|float)>?$/;
const TYPES: Readonly<Record<string, RegExp>> = { null: NULL, bool: BOOLEAN, int: NUMBER, float: NUMBER };

/** Other programs replace a value with such a tag by one from elsewhere. Without the tag it would be wrong. */
const LOOKUP_TAG = /^!(?:include\w*|import\w*|secret|vault|env(?:_var)?|ref|reference|sub|getatt)$/i;

/** YAML takes a no-break space for a letter. As indentation, or beside a colon, a dash or a comment, it silently gives another value. */
const MISPLACED_SPACE = /^-?\u00a0|:\u00a0|\u00a0#|\u00a0$/;

/** A file of such lines is one string, which as a layer would replace all values beneath it. */
const MISTYPED_FIELD = /^[\w.-]+(?::(?!\/\/|#)| ?=)/;

const SEVERAL_DOCUMENTS =
  'a second document begins here, but a configuration is one: put the values of each environment into a layer of its own';

export async function parseYaml(text: string): Promise<Tree> {
  const events = readEvents(text);
  await pauseIfLong(text);
  return new Composer(text, events).composeStream();
}

function readEvents(text: string): Event[] {
  try {
    return parseEvents(text, { maxDepth: DEPTH_MAX + 2 });
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    return refuseAt(text, error.mark?.position ?? 0, explain(error.reason));
  }
}

/** Only the library's reasons about tags quote the text. */
function explain(reason: string): string {
  if (reason.includes('maxDepth')) return TOO_DEEP;
  if (/\btag\b/.test(reason)) return 'a tag is malformed: put a value that begins with ! in quotes';
  if (reason.startsWith('end of the stream'))
    return 'this line does not continue the one before: check their colons and indentation';
  if (reason.startsWith('bad indentation'))
    return `${reason}, or a value with a colon or another special character that needs quotes`;
  return reason;
}

class Composer {
  readonly #text: string;
  readonly #events: readonly Event[];
  /** An anchor has no node until that is complete. */
  readonly #anchors = new Map<string, YamlNode | undefined>();
  /** The index of the next event. */
  #next = 0;
  /** Where the latest node that is not empty begins. */
  #offset = 0;
  /** The nodes so far, and the members that merge keys have copied. */
  #work = 0;
  /** Whether a directive has given `!!` another meaning. */
  #hasOwnTypes = false;

  constructor(text: string, events: readonly Event[]) {
    this.#text = text;
    this.#events = events;
  }

  /** A file with nothing but comments and `---` is an empty object, so that it changes nothing as a layer. */
  composeStream(): Tree {
    const hasDirectives = /^%/m.test(this.#text);
    let root: Tree | undefined;
    while (this.#next < this.#events.length) {
      const { directives } = this.#events[this.#next++] as DocumentEvent;
      this.#hasOwnTypes = directives.some(
        (directive) => directive.kind === 'tag' && directive.handle === '!!',
      );

      const event = this.#events[this.#next] as NodeEvent | AliasEvent;
      const isEmpty = !hasDirectives && findOffset(event) === ABSENT;
      if (root !== undefined && !isEmpty) refuseAt(this.#text, findOffset(event), SEVERAL_DOCUMENTS);

      const { tree, name = '' } = this.#composeNode();
      if (isPlainScalar(event) && MISTYPED_FIELD.test(name))
        this.#refuse('expected NAME: VALUE, with a space after the colon, or a string in quotes');

      if (!isEmpty) root = tree;
      this.#takeEnd();
    }
    return root === undefined ? new Map() : root;
  }

  #composeNode(): YamlNode {
    const event = this.#events[this.#next++] as NodeEvent | AliasEvent;
    this.#offset = Math.max(this.#offset, findOffset(event));
    this.#countWork(1);

    const anchor = this.#slice(event.anchorStart, event.anchorEnd);
    if (event.type === EVENT_ID.ALIAS) return this.#resolveAlias(anchor);

    const tag = this.#slice(event.tagStart, event.tagEnd);
    if (LOOKUP_TAG.test(tag))
      this.#refuse('a tag asks for a value from elsewhere: write the value itself, or use layers');

    if (anchor) this.#anchors.set(anchor, undefined);
    const node = this.#composeContent(event, tag);
    if (anchor) this.#anchors.set(anchor, this.#anchors.get(anchor) ?? node);
    return node;
  }

  #composeContent(event: NodeEvent, tag: string): YamlNode {
    if (event.type === EVENT_ID.MAPPING) return { tree: this.#composeMapping() };
    if (event.type === EVENT_ID.SEQUENCE) return { tree: this.#composeSequence() };

    const name = getScalarValue(this.#text, event);
    const isPlain = isPlainScalar(event);
    if (isPlain && MISPLACED_SPACE.test(name)) this.#refuseSpace(event);
    return { tree: this.#resolveScalar(name, tag, isPlain), name };
  }

  #resolveAlias(anchor: string): YamlNode {
    if (!this.#anchors.has(anchor))
      this.#refuse('an alias has no anchor before it: put a value that begins with * in quotes');
    return (
      this.#anchors.get(anchor) ??
      this.#refuse('an alias is inside its own anchor, and JSON cannot hold a cycle')
    );
  }

  #resolveScalar(content: string, tag: string, isPlain: boolean): Tree {
    if (isPlain && content === '' && /^![^!<]/.test(tag))
      this.#refuse('a tag has no value: put a value that begins with ! in quotes');

    const type = this.#hasOwnTypes ? undefined : TYPE_TAG.exec(tag)?.[1];
    if (type && !TYPES[type]?.test(content)) this.#refuse(`the value does not fit its tag !!${type}`);
    if (!type && (tag || !isPlain)) return content;

    if (NULL.test(content)) return null;
    if (BOOLEAN.test(content)) return content.toLowerCase() === 'true';
    return NUMBER.test(content) ? toJsonNumber(content, (cause) => this.#refuse(cause)) : content;
  }

  #composeSequence(): Tree[] {
    const items: Tree[] = [];
    while (!this.#takeEnd()) items.push(this.#composeNode().tree);
    return items;
  }

  #composeMapping(): Members {
    const members: Members = new Map();
    const ownNames = new Set<string>();
    while (!this.#takeEnd()) {
      const { style } = this.#events[this.#next] as Partial<NodeEvent>;
      const { name } = this.#composeNode();
      if (name === undefined)
        this.#refuse(
          'a key is a list or a mapping, which JSON cannot hold: put a value such as {{name}} in quotes',
        );

      if (name === '<<' && style === SCALAR_STYLE.PLAIN) {
        this.#merge(members, this.#composeNode().tree);
        continue;
      }

      if (ownNames.has(name)) this.#refuse(describeRepeatedName(name));
      ownNames.add(name);
      members.set(name, this.#composeNode().tree);
    }
    return members;
  }

  /** A mapping's own members win, and then those that were merged first. */
  #merge(members: Members, sources: Tree): void {
    for (const source of Array.isArray(sources) ? sources : [sources]) {
      if (!(source instanceof Map)) this.#refuse('the merge key << needs a mapping, or a list of mappings');

      this.#countWork(1 + source.size);
      for (const [name, member] of source) if (!members.has(name)) members.set(name, member);
    }
  }

  /** Skips the end of the current collection or document, if that comes next. */
  #takeEnd(): boolean {
    const isEnd = this.#events[this.#next]?.type === EVENT_ID.POP;
    if (isEnd) this.#next++;
    return isEnd;
  }

  /** Each value may have a key, which is a node too. */
  #countWork(nodes: number): void {
    this.#work += nodes;
    if (this.#work > 2 * VALUES_MAX) this.#refuse(TOO_MANY_VALUES);
  }

  #slice(start: number, end: number): string {
    return start === ABSENT ? '' : this.#text.slice(start, end);
  }

  #refuseSpace({ valueStart }: ScalarEvent): never {
    const offset = this.#text.indexOf('\u00a0', valueStart);
    return refuseAt(this.#text, offset, 'expected an ordinary space, or quotes around the value');
  }

  #refuse(cause: string): never {
    return refuseAt(this.#text, this.#offset, cause);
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
