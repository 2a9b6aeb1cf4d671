/** Consul's filter expressions, without regular expressions. */
import { abridged } from '@muster/base';
import { KvError } from '@muster/contract';

/** The part of a health entry that a filter can look at. */
type Subject = {
  readonly ID: string;
  readonly Service: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags: readonly string[];
  readonly Meta: Readonly<Record<string, string | undefined>>;
};

type Test = (service: Subject, status: string) => boolean;

/** Filters with the same text pass the same instances. */
export type Filter = { readonly text: string; readonly passes: Test };

/** `read` returns `undefined` for an entry that the metadata lacks. */
type Selector = {
  readonly name: string;
  readonly isList: boolean;
  read(service: Subject, status: string): string | readonly string[] | undefined;
};

/** These bound the depth of the parser's recursion, and the work for each instance. */
const CHARS_MAX = 4096;
const TOKENS_MAX = 256;
const STRING = /"(?:[^"\\]|\\.)*"|`[^`]*`/.source;
/** The last alternative takes any other character, so that the parser gets to refuse it. */
const TOKEN = new RegExp(`${STRING}|[=!]=|[\\w./:-]+(?:\\[\\s*(?:${STRING})\\s*\\])?|\\S`, 'gs');
/** Each endpoint spells the fields in its own way, and some releases of Prometheus send one filter to two endpoints. */
const TAGS = /^(?:Service\.?)?Tags$/;
const META = /^(?:Service\.?)?Meta(?:\.(.+)|\[(.+)\])?$/s;
const TEXTS = new Map<string, Selector['read']>([
  ...spell(['Service.Service', 'ServiceName', 'Service'], ({ Service }) => Service),
  ...spell(['Service.ID', 'ServiceID'], ({ ID }) => ID),
  ...spell(['Service.Address', 'ServiceAddress'], ({ Address }) => Address),
  ...spell(['Service.Port', 'ServicePort', 'Port'], ({ Port }) => String(Port)),
  ...spell(['Checks.Status', 'Status'], (_, status) => status),
]);

function spell(names: readonly string[], read: Selector['read']) {
  return names.map((name) => [name, read] as const);
}

/**
 * Compiles an expression. Throws BAD_REQUEST, which says what was expected.
 *
 * @example
 * parseFilter('"metrics" in ServiceTags and ServiceMeta.team != "red"');
 */
export function parseFilter(text: string): Filter {
  const tokens = text.length <= CHARS_MAX ? (text.match(TOKEN) ?? []) : undefined;
  if (tokens === undefined || tokens.length > TOKENS_MAX)
    throw refuse(`at most ${CHARS_MAX} characters and ${TOKENS_MAX} words and signs`, text);
  const passes = parseOr(tokens);
  if (tokens.length > 0) throw refuse('and, or, or the end', tokens[0]);
  return { text, passes };
}

function refuse(expected: string, got: string | undefined): KvError {
  const detail = `filter: expected ${expected}, got ${got === undefined ? 'the end' : abridged(got, 60)}`;
  return new KvError('BAD_REQUEST', { detail });
}

/** Removes the next token if it is `word`. Like this, each function below removes the tokens that it has parsed. */
const take = (tokens: string[], word: string): boolean => tokens[0] === word && tokens.shift() === word;

function parseOr(tokens: string[]): Test {
  const tests = [parseAnd(tokens)];
  while (take(tokens, 'or')) tests.push(parseAnd(tokens));
  return (service, status) => tests.some((test) => test(service, status));
}

function parseAnd(tokens: string[]): Test {
  const tests = [parseOperand(tokens)];
  while (take(tokens, 'and')) tests.push(parseOperand(tokens));
  return (service, status) => tests.every((test) => test(service, status));
}

function negateIf(isNegated: boolean, test: Test): Test {
  return isNegated ? (service, status) => !test(service, status) : test;
}

function parseOperand(tokens: string[]): Test {
  if (take(tokens, 'not')) return negateIf(true, parseOperand(tokens));
  if (!take(tokens, '(')) return parseMatch(tokens);
  const test = parseOr(tokens);
  if (take(tokens, ')')) return test;
  throw refuse('and, or, or )', tokens[0]);
}

function parseMatch(tokens: string[]): Test {
  const left = tokens.shift();
  if (tokens[0] === '==' || tokens[0] === '!=') {
    const { name, isList, read } = parseSelector(left);
    if (isList) throw refuse(`"VALUE" in ${name}, because that has several values`, tokens[0]);
    const sign = tokens.shift();
    const value = parseValue(tokens.shift());
    return negateIf(sign === '!=', (service, status) => read(service, status) === value);
  }
  if (take(tokens, 'is')) {
    const { read } = parseSelector(left);
    const isNegated = take(tokens, 'not');
    if (!take(tokens, 'empty')) throw refuse('empty', tokens[0]);
    return negateIf(isNegated, (service, status) => !read(service, status)?.length);
  }
  const isNegated = take(tokens, 'not');
  const operator = tokens.shift();
  const right = tokens.shift();
  if (operator !== 'in' && operator !== 'contains')
    throw refuse('==, !=, in, contains or is empty', operator);
  const [whole, part] = operator === 'in' ? [right, left] : [left, right];
  const { read } = parseSelector(whole);
  const value = parseValue(part);
  return negateIf(isNegated, (service, status) => read(service, status)?.includes(value) === true);
}

function parseSelector(token: string | undefined): Selector {
  const name = token ?? '';
  const read = TEXTS.get(name);
  if (read !== undefined) return { name, isList: false, read };
  if (TAGS.test(name)) return { name, isList: true, read: ({ Tags }) => Tags };
  const [meta, dotted, indexed] = META.exec(name) ?? [];
  if (meta === undefined || dotted?.includes('['))
    throw refuse('a field such as Service.Tags or Service.Meta.NAME', token);
  const key = indexed === undefined ? dotted : parseValue(indexed.trim());
  if (key !== undefined)
    return { name, isList: false, read: ({ Meta }) => (Object.hasOwn(Meta, key) ? Meta[key] : undefined) };
  return {
    name,
    isList: true,
    read: ({ Meta }) => Object.keys(Meta).filter((metaKey) => Meta[metaKey] !== undefined),
  };
}

function parseValue(token: string | undefined): string {
  if (token !== undefined && /^[\w./:-]+$/.test(token)) return token;
  if (token !== undefined && /^`.*`$/s.test(token)) return token.slice(1, -1);
  try {
    return JSON.parse(token ?? '');
  } catch {
    throw refuse('a value in double quotes', token);
  }
}
