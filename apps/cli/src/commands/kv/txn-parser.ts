import { rawBytes, rawText } from '@muster/base';
import type { Compare, CompareResult, RequestOp } from '@muster/kv';
import type { FlagValues } from '../../flags/flag.ts';
import { parseDecimal, parseHex } from '../../flags/numbers.ts';
import { parseLine } from '../../parser/parse.ts';
import { SHORT_ESCAPES } from '../../print/go-text.ts';
import { CommandFailure, Exit } from '../../process/failure.ts';
import { DEL_FLAGS, GET_FLAGS, PUT_FLAGS } from './flags.ts';
import { deleteRequest, getRequest, putRequest } from './kv.ts';

type Target = NonNullable<Compare['operand']>['kind'];

const TARGETS: ReadonlyMap<string, Target> = new Map([
  ['ver', 'version'],
  ['version', 'version'],
  ['c', 'create'],
  ['create', 'create'],
  ['m', 'mod'],
  ['mod', 'mod'],
  ['val', 'value'],
  ['value', 'value'],
  ['lease', 'lease'],
]);
const RESULTS: ReadonlyMap<string, CompareResult> = new Map([
  ['=', 'equal'],
  ['!=', 'notEqual'],
  ['<', 'less'],
  ['>', 'greater'],
]);

/** `mod("key") > "0"`: target, quoted key, one of = != < >, quoted operand. */
export function parseCompare(line: string): Compare {
  const malformed = (detail = '') =>
    new CommandFailure(`malformed comparison: ${line}${detail}`, Exit.INVALID_INPUT);
  const match = /^\s*(\w+)\(\s*("(?:[^"\\]|\\.)*")\s*\)\s*([^\s"\w]+)\s*("(?:[^"\\]|\\.)*")\s*$/.exec(line);
  if (!match) throw malformed('; expected target("key") operator "operand"');
  const [, name = '', quotedKey = '', operator = '', quotedOperand = ''] = match;
  const target = TARGETS.get(name);
  if (!target) throw malformed(` (unknown target ${name})`);
  const result = RESULTS.get(operator);
  if (result === undefined) throw malformed(` (unknown operator ${operator}, expected =, !=, < or >)`);
  const key = unquote(quotedKey);
  const operand = unquote(quotedOperand);
  if (!key || !operand) throw malformed(' (bad escape in a quoted text)');
  return { key, target, result, operand: parseOperand(target, operand, line) };
}

function parseOperand(target: Target, operand: Uint8Array, line: string): NonNullable<Compare['operand']> {
  if (target === 'value') return { kind: 'value', bytes: operand };
  const text = Buffer.from(operand).toString();
  const invalid = () => new CommandFailure(`invalid txn compare request: ${line}`, Exit.INVALID_INPUT);
  if (target === 'lease') return { kind: 'lease', id: parseHex(text, 'ParseInt', invalid) };
  return { kind: target, number: parseDecimal(text, invalid) };
}

const OPERATIONS = { put: PUT_FLAGS, get: GET_FLAGS, del: DEL_FLAGS };

/** A deletion is confirmed if its line has `--all`. */
export type TxnOperation = RequestOp & { readonly isConfirmed?: true };

/** `put k v`, `get k`, `del k` with the flags that these commands have. */
export function parseOperation(line: string): TxnOperation {
  const words = splitWords(line);
  const invalid = (reason: string) =>
    new CommandFailure(`invalid txn request: ${line} (${reason})`, Exit.INVALID_INPUT);
  if (!words) throw invalid('unbalanced quotes');
  const verb = words[0];
  if (verb !== 'put' && verb !== 'get' && verb !== 'del') throw invalid('expected put, get or del');
  const { args, values } = parseWords(verb, words.slice(1), invalid);
  if (verb === 'put') return { type: 'put', put: putRequest(args, values as FlagValues<typeof PUT_FLAGS>) };
  if (verb === 'get') {
    return { type: 'range', range: getRequest(args, values as FlagValues<typeof GET_FLAGS>) };
  }
  const flags = values as FlagValues<typeof DEL_FLAGS>;
  return {
    type: 'deleteRange',
    deleteRange: deleteRequest(args, flags),
    ...(flags.all && { isConfirmed: true }),
  };
}

function parseWords(
  name: keyof typeof OPERATIONS,
  words: readonly string[],
  invalid: (reason: string) => CommandFailure,
) {
  try {
    return parseLine({ name, summary: '' }, OPERATIONS[name], words);
  } catch (error) {
    if (error instanceof CommandFailure) throw invalid(error.message.split('\n')[0] as string);
    throw error;
  }
}

/** Splits a line into words. "Double quotes" take Go's escapes, 'single quotes' none. Undefined if unbalanced. */
export function splitWords(line: string): string[] | undefined {
  const words: string[] = [];
  const pattern = /\s*(?:("(?:[^"\\]|\\.)*")|'([^']*)'|([^\s'"]\S*))/y;
  while (pattern.lastIndex < line.trimEnd().length) {
    const match = pattern.exec(line);
    if (!match) return undefined;
    if (match[1] !== undefined) {
      const bytes = unquote(match[1]);
      if (!bytes) return undefined;
      words.push(rawText(bytes));
    } else words.push(match[2] ?? (match[3] as string));
  }
  return words;
}

/** Maps each short escape to its byte. Go writes none for a single quote, but one is read here. */
const ESCAPES = new Map(
  Object.entries({ ...SHORT_ESCAPES, 39: "\\'" }).map(([byte, text]) => [text, Number(byte)]),
);

/** The bytes of a text in Go's double quotes; undefined for an escape that Go does not know. */
function unquote(quoted: string): Uint8Array | undefined {
  const parts: Uint8Array[] = [];
  const body = quoted.slice(1, -1);
  const pattern =
    /\\x([0-9a-fA-F]{2})|\\u([0-9a-fA-F]{4})|\\U([0-9a-fA-F]{8})|\\([0-7]{3})|\\(.)|([^\\]+)/gsu;
  for (const match of body.matchAll(pattern)) {
    const [, byte, short, long, octal, letter, text] = match;
    if (text !== undefined) parts.push(rawBytes(text));
    else if (byte !== undefined) parts.push(Uint8Array.of(Number.parseInt(byte, 16)));
    else if (octal !== undefined) parts.push(Uint8Array.of(Number.parseInt(octal, 8) & 0xff));
    else if (short !== undefined || long !== undefined) {
      const point = Number.parseInt((short ?? long) as string, 16);
      if (point > 0x10ffff) return undefined;
      parts.push(rawBytes(String.fromCodePoint(point)));
    } else {
      const escaped = ESCAPES.get(`\\${letter}`);
      if (escaped === undefined) return undefined;
      parts.push(Uint8Array.of(escaped));
    }
  }
  return Uint8Array.from(Buffer.concat(parts));
}
