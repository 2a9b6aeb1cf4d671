/** Parses the syntax of YAML with js-yaml, and says in plain words what is wrong with it. */
import { EVENT_ID, type Event, parseEvents, YAMLException } from 'js-yaml';
import { SourceText, type TextMistake } from '../source-text.ts';

export type YamlSyntax = {
  /** The text to which the offsets of the events refer. It has the lines of the original. */
  readonly source: SourceText;
  /** The documents and their nodes, in the order of the text. */
  readonly events: readonly Event[];
};

/** The deepest nesting of mappings and lists. */
export const DEPTH_MAX = 100;
export const TOO_DEEP = `a text may have ${DEPTH_MAX} levels of nesting, and this one has more`;

const TAB = 'this line is indented with a tab: use spaces';
const UNCLOSED = 'a quote or a bracket is not closed, or the line that continues it needs more indentation';
const MISPLACED =
  'this line does not fit the lines before it: check its indentation, and the colon and space after each name';

/** The library's reasons, which may quote the text, and what they mean. The first match counts. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/maxDepth/, TOO_DEEP],
  [/directive/i, 'a line that begins with % is no valid directive: begin a comment with #'],
  [/\btag\b/, 'a tag is malformed: put a value that begins with ! in quotes'],
  [/alias|anchor/, 'an anchor or an alias is malformed: put a value that begins with & or * in quotes'],
  [/^tab /, TAB],
  [/printable|JSON character|null byte/, 'there is a control character: remove it'],
  [
    /escape|hexadecimal|code point/,
    'a backslash between double quotes begins no escape: double it, or use single quotes',
  ],
  [/deficient|unexpected end/, UNCLOSED],
  [
    /comma|found ','/,
    `expected one comma between the items in brackets: put an item such as \${NAME} in quotes`,
  ],
  [
    /line break|block scalar|repeat of/,
    'a text must begin in the line after | or >: put a value that begins so in quotes',
  ],
  [/whitespace character/, 'expected a space after the colon'],
];

/** The library often stumbles after the cause. These find it in a line, without its name, that the library has refused. */
const VALUE_CAUSES: readonly (readonly [RegExp, string])[] = [
  [
    /^(?:"(?:[^"\\]|\\.)*"|'[^']*') *[^\s#:]/,
    'text follows a closing quote: put the whole value between the other kind of quotes',
  ],
  [/^[@`%,\]}]|^- /, 'a value that begins with a special character needs quotes'],
  [/^[^"'[{#][^#]*:(?: |$)/, 'a value with a colon before a space, or at its end, needs quotes'],
];

/** Such a line is the cause wherever the library has stumbled. */
const FOREIGN_LINES: readonly (readonly [RegExp, string])[] = [
  [/^<{7} /m, 'a merge conflict begins here: resolve it'],
  [/^```/m, 'this line is the fence of a block in Markdown: remove it'],
];

const NAME_AND_VALUE = /^ *(?:- +)*[^\s:#]+: +(\S.*)/;
const LACKS_COLON = /^ *\w[\w.-]*(?::[^ \t]|\uff1a| *=| [^:]*$|$)/;
const CLOSING_LINE = /^ *[\]}]/gm;

/** Throws a `TextMistake`. */
export function parseYamlSyntax(written: string): YamlSyntax {
  const text = written.replace(/\r\n?/g, '\n');
  if (text.search(CLOSING_LINE) < 0) return parse(text);

  // People put a closing bracket right beneath the name that it belongs to. Most parsers accept that, but js-yaml needs one more space.
  // The first pass finds out which of these lines are part of a scalar, whose spaces must stay as they are.
  const firstPass = parse(text.replace(CLOSING_LINE, ' $&'));
  const inScalars = listContinuedLines(firstPass);
  const lines = text.split('\n');
  const isClosing = (line: string, index: number) =>
    line.search(CLOSING_LINE) === 0 && !inScalars.has(index + 1);
  return parse(lines.map((line, index) => (isClosing(line, index) ? ` ${line}` : line)).join('\n'));
}

function parse(text: string): YamlSyntax {
  const source = new SourceText(text);
  // js-yaml takes any tab in a line with brackets for indentation. A space has the same offsets, and scalars are read from the source.
  const spaced = text.includes('\t') ? text.replace(/\S.*/g, (rest) => rest.replaceAll('\t', ' ')) : text;
  try {
    return { source, events: parseEvents(spaced, { maxDepth: DEPTH_MAX + 2 }) };
  } catch (error) {
    throw error instanceof YAMLException ? explain(source, error) : error;
  }
}

/** Returns the lines that begin within a scalar. */
function listContinuedLines({ source, events }: YamlSyntax): Set<number> {
  const lines = new Set<number>();
  for (const event of events) {
    if (event.type !== EVENT_ID.SCALAR) continue;
    const last = source.findLine(event.valueEnd - 1);
    for (let line = source.findLine(event.valueStart - 1) + 1; line <= last; line++) lines.add(line);
  }
  return lines;
}

function explain(source: SourceText, { reason, mark }: YAMLException): TextMistake {
  for (const [pattern, cause] of FOREIGN_LINES) {
    const start = source.text.search(pattern);
    if (start >= 0) return source.describe(start, cause);
  }

  const offset = mark?.position ?? 0;
  const line = source.getLine(source.findLine(offset));
  const previous = findPreviousLine(source, offset);

  const [, known] = REASONS.find(([pattern]) => pattern.test(reason)) ?? [];
  if (/^ *\t/.test(line) && (!known || known === UNCLOSED)) return source.describe(offset, TAB);
  if (known) return source.describe(known === UNCLOSED ? previous.end : offset, known);

  const [, value = ''] = NAME_AND_VALUE.exec(line) ?? [];
  const [, cause] = VALUE_CAUSES.find(([pattern]) => pattern.test(value)) ?? [];
  if (cause) return source.describe(offset, cause);

  const lacksColon = 'expected NAME: VALUE, with a colon and a space after the name';
  if (LACKS_COLON.test(line)) return source.describe(offset, lacksColon);
  return LACKS_COLON.test(previous.text)
    ? source.describe(previous.end, lacksColon)
    : source.describe(offset, MISPLACED);
}

/** Returns the line of the last character before the line at `offset`, or before the end of the text, that is no space. */
function findPreviousLine(
  source: SourceText,
  offset: number,
): { readonly text: string; readonly end: number } {
  const start = offset < source.text.length ? source.text.lastIndexOf('\n', offset - 1) : offset;
  const end = Math.max(0, source.text.slice(0, Math.max(0, start)).trimEnd().length - 1);
  return { text: source.getLine(source.findLine(end)), end };
}
