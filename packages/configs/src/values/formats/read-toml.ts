/** smol-toml checks a text and decodes its strings. It has no syntax tree and rounds numbers, so the tree is built here, from valid TOML. */
import { parse, TomlError } from 'smol-toml';
import { DEPTH_MAX, TOO_DEEP, TOO_MANY_VALUES, VALUES_MAX } from '../syntax/limits.ts';
import { refuseAt } from '../syntax/mistake.ts';
import { toJsonNumber } from '../syntax/numbers.ts';
import { readComments, skip } from '../syntax/splices.ts';
import type {
  CollectionNode,
  LayerOrigin,
  PathStep,
  ScalarNode,
  SyntaxField,
  SyntaxNode,
  SyntaxTree,
  TextSpan,
} from '../syntax/syntax.ts';

/** A table may be spread over a whole text. */
export type TomlTable = CollectionNode & {
  readonly fields: Map<PathStep, SyntaxField>;
  readonly depth: number;
  /** The headers and pairs that name it or lie within it. */
  readonly statements: TextSpan[];
  /** The end of the last line that has added to it, and the keys that led from that line's header to it. */
  last?: { readonly end: number; readonly keys: readonly string[] };
};

const BLANKS = /(?:[ \t\n,]+|#[^\n]*)*/y;
const SPACES = /[ \t]*/y;
const LINE_STRING = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*'`;
const KEY = new RegExp(String.raw`${LINE_STRING}|[\w-]+`, 'y');
const STRING = new RegExp(
  String.raw`"""(?:[^"\\]+|\\.|"(?!""))*"{3,5}|'''(?:[^']+|'(?!''))*'{3,5}|${LINE_STRING}`,
  'sy',
);
const WORD = /(?:\d{4}-\d\d-\d\d (?=\d))?[\w.:+-]+/y;
const DATE_OR_TIME = /^(?:\d{4}-|\d\d:)/;

/** Throws a `ConfigTextError`. */
export function readToml(text: string, origin: LayerOrigin): SyntaxTree {
  checkSyntax(text);
  return { text, documents: [{ node: new TomlReader(text, origin).readRoot(), origin }] };
}

function checkSyntax(text: string): void {
  try {
    parse(text, { integersAsBigInt: 'asNeeded', maxDepth: DEPTH_MAX });
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;

    // The further lines of the message quote the text.
    const cause = (error.message.split('\n')[0] as string).replace('Invalid TOML document: ', '');
    const linesBefore = text.split('\n', error.line - 1);
    const lineStart = linesBefore.reduce((chars, line) => chars + line.length + 1, 0);
    refuseAt(text, lineStart + error.column - 1, explain(cause));
  }
}

function explain(cause: string): string {
  if (cause.startsWith('trying to redefine')) return 'a name or a table is repeated';
  if (cause.includes('excessively nested')) return TOO_DEEP;
  return cause === 'invalid value' ? 'expected a value: a string needs quotes' : cause;
}

class TomlReader {
  readonly #text: string;
  readonly #origin: LayerOrigin;
  #cursor = 0;
  #values = 0;

  constructor(text: string, origin: LayerOrigin) {
    this.#text = text;
    this.#origin = origin;
  }

  readRoot(): TomlTable {
    const root = this.#createTable('map', 1);
    let section = [root];
    for (let previousEnd = 0; this.#peek(BLANKS) !== undefined; previousEnd = this.#cursor) {
      if (this.#text[this.#cursor] === '[') section = this.#readHeader(root);
      else this.#readPair(section, previousEnd);
    }
    return root;
  }

  /** Returns the tables from the root to the one that the header opens. */
  #readHeader(root: TomlTable): TomlTable[] {
    const start = this.#cursor;
    const isItem = this.#text.startsWith('[[', start);
    const brackets = isItem ? 2 : 1;
    this.#cursor += brackets;
    const keys = this.#readKeys();
    this.#cursor += brackets;

    const tables = [root];
    for (const [at, key] of keys.entries()) {
      const addsItem = isItem && at === keys.length - 1;
      const table = this.#enter(tables.at(-1) as TomlTable, decode(key), addsItem ? 'list' : 'map');
      tables.push(table);
      if (table.kind === 'list')
        tables.push(this.#enter(table, table.fields.size - (addsItem ? 0 : 1), 'map'));
    }

    const span = { start, end: this.#cursor };
    for (const table of tables) table.statements.push(span);
    (tables.at(-1) as TomlTable).last = { end: this.#cursor, keys: [] };
    return tables;
  }

  #readPair(section: readonly TomlTable[], previousEnd: number): SyntaxField {
    const start = this.#cursor;
    const keys = this.#readKeys();
    const tables = [section.at(-1) as TomlTable];
    for (const key of keys.slice(0, -1))
      tables.push(this.#enter(tables.at(-1) as TomlTable, decode(key), 'map'));

    const owner = tables.at(-1) as TomlTable;
    this.#cursor = skip(SPACES, this.#text, this.#cursor + 1);
    const field = this.#readValue(previousEnd, start, owner.depth);
    owner.fields.set(decode(keys.at(-1) as string), field);

    for (const table of [...section, ...tables.slice(1)]) table.statements.push(field.place as TextSpan);
    for (const [at, table] of tables.entries()) table.last = { end: this.#cursor, keys: keys.slice(0, at) };
    return field;
  }

  #readKeys(): string[] {
    const keys: string[] = [];
    for (; ; this.#cursor++) {
      this.#peek(SPACES);
      keys.push(this.#take(KEY));
      if (this.#peek(SPACES) !== '.') return keys;
    }
  }

  #enter(parent: TomlTable, step: PathStep, kind: TomlTable['kind']): TomlTable {
    if (!parent.fields.has(step))
      parent.fields.set(step, { node: this.#createTable(kind, parent.depth + 1), origin: this.#origin });
    return parent.fields.get(step)?.node as TomlTable;
  }

  #createTable(kind: TomlTable['kind'], depth: number): TomlTable {
    if (depth > DEPTH_MAX) refuseAt(this.#text, this.#cursor, TOO_DEEP);
    this.#count();
    return { kind, origin: this.#origin, fields: new Map(), depth, statements: [] };
  }

  #count(): void {
    if (++this.#values > VALUES_MAX) refuseAt(this.#text, this.#cursor, TOO_MANY_VALUES);
  }

  #readValue(previousEnd: number, start: number, depth: number): SyntaxField {
    const valueStart = this.#cursor;
    const isBracketed = '[{'.includes(this.#text[valueStart] as string);
    const node = isBracketed ? this.#readBrackets(depth + 1) : this.#readScalar();
    const place = { start, valueStart, end: this.#cursor };
    return { node, origin: this.#origin, place, comments: readComments(this.#text, previousEnd, place) };
  }

  #readBrackets(depth: number): SyntaxNode {
    const table = this.#createTable(this.#text[this.#cursor++] === '[' ? 'list' : 'map', depth);
    const entries: SyntaxField[] = [];
    while (!']}'.includes(this.#peek(BLANKS) as string)) {
      const start = this.#cursor;
      const entry =
        table.kind === 'map' ? this.#readPair([table], start) : this.#readValue(start, start, depth);
      if (table.kind === 'list') table.fields.set(entries.length, entry);
      entries.push(entry);
    }

    this.#cursor++;
    return { ...table, entries, isBracketed: true };
  }

  #readScalar(): ScalarNode {
    this.#count();
    const offset = this.#cursor;
    const isString = `"'`.includes(this.#text[offset] as string);
    const spelling = this.#take(isString ? STRING : WORD);
    const text = isString ? decode(spelling) : spelling;
    const value = isString ? text : readWord(spelling, (cause) => refuseAt(this.#text, offset, cause));
    return { kind: 'scalar', origin: this.#origin, value, text, spelling };
  }

  /** Skips what the pattern matches, and returns the next character. */
  #peek(pattern: RegExp): string | undefined {
    this.#cursor = skip(pattern, this.#text, this.#cursor);
    return this.#text[this.#cursor];
  }

  #take(pattern: RegExp): string {
    const start = this.#cursor;
    this.#peek(pattern);
    return this.#text.slice(start, this.#cursor);
  }
}

/** Returns the content of a key or a string. */
function decode(spelling: string): string {
  if (!/^["']/.test(spelling)) return spelling;
  return /^"""|^'''|\\/.test(spelling) ? (parse(`v = ${spelling}`).v as string) : spelling.slice(1, -1);
}

/** For readers of JSON, a date or a time is a string as in RFC 3339, which has a `T` and seconds. */
function readWord(written: string, refuse: (cause: string) => never): ScalarNode['value'] {
  if (written === 'true' || written === 'false') return written === 'true';
  if (!DATE_OR_TIME.test(written)) return toJsonNumber(written.replaceAll('_', ''), refuse);

  // The library takes February 30 for a day in March.
  const day = /^\d{4}-\d\d-\d\d/.exec(written)?.[0];
  if (day && !new Date(day).toISOString().startsWith(day)) refuse('invalid date');

  const spelled = written.toUpperCase().replace(' ', 'T');
  return spelled.replace(/(?<=^|T)\d\d:\d\d(?!:)/, '$&:00');
}
