/**
 * An incremental JSON scanner over UTF-8. It finds where values end, so that a request body can be a sequence of
 * values. It reports the first syntax error in the words of Go's decoder, which etcd passes on to its clients.
 */
import type { Steps } from '@muster/base';

/** Go's JSON decoder has the same limit. */
export const MAX_JSON_DEPTH = 10_000;
/** Go's error for a value that nests too deeply. */
export const TOO_DEEP = 'exceeded max depth';
const STEP_BYTES = 32 * 1024;

type ScanResult =
  /** All bytes were consumed and no value ended. */
  | { readonly type: 'more' }
  /** A value ended; `end` is the offset after its last byte. Scanning may go on from there. */
  | { readonly type: 'value'; readonly end: number }
  | { readonly type: 'error'; readonly text: string };

const MORE: ScanResult = { type: 'more' };
const fail = (text: string): ScanResult => ({ type: 'error', text });

const QUOTE = 0x22;
const SPACE = 0x20;
const BLANKS = ' \n\r\t';
const DIGITS = '0123456789';

/**
 * The scanner is a table from a state and a byte to the next state, which is several times as fast as a function for
 * each state. Nesting needs a stack, so the table can also name one of these actions.
 */
const FAIL = 0;
const OPEN_OBJECT = 1;
const OPEN_ARRAY = 2;
const CLOSE = 3;
/** The outermost value ended before this byte. */
const END = 4;
const FIRST_STATE = 5;

/** It has one row of 256 bytes for each state. */
const TABLE = new Uint8Array(128 * 256);
/** For each state, how Go's error for an invalid byte goes on. */
const CONTEXTS: string[] = new Array(FIRST_STATE).fill('');
/** For each state in which a value can begin, the state that follows the value. */
const AFTER = new Uint8Array(128);

/** Adds a state in which every byte leads to `otherwise` until `on` says something else. */
function state(context: string, otherwise = FAIL): number {
  const added = CONTEXTS.push(context) - 1;
  TABLE.fill(otherwise, added << 8, (added + 1) << 8);
  return added;
}

/** Adds a state between two tokens, which skips white space. */
function between(context: string): number {
  const added = state(context);
  on([added], BLANKS, added);
  return added;
}

function copyState(original: number): number {
  const added = state(CONTEXTS[original] as string);
  TABLE.copyWithin(added << 8, original << 8, (original + 1) << 8);
  return added;
}

function on(states: readonly number[], characters: string, next: number): void {
  for (const from of states) for (const c of characters) TABLE[(from << 8) | c.charCodeAt(0)] = next;
}

/** Lets any value begin in the states `starts` and lead to `after`, whose own row must be complete. */
function addValues(starts: readonly number[], after: number): void {
  for (const start of starts) AFTER[start] = after;
  on(starts, '{', OPEN_OBJECT);
  on(starts, '[', OPEN_ARRAY);
  addStrings(starts, after);
  addNumbers(starts, after);
  for (const word of ['true', 'false', 'null']) {
    let next = after;
    for (const letter of [...word.slice(1)].reverse()) {
      const expecting = state(`in literal ${word} (expecting '${letter}')`);
      on([expecting], letter, next);
      next = expecting;
    }
    on(starts, word.charAt(0), next);
  }
}

function addStrings(starts: readonly number[], after: number): void {
  const plain = state('in string literal');
  TABLE.fill(plain, (plain << 8) | SPACE, (plain + 1) << 8);
  const escaped = state('in string escape code');
  on(starts, '"', plain);
  on([plain], '"', after);
  on([plain], '\\', escaped);
  on([escaped], 'bfnrt\\/"', plain);
  let next = plain;
  for (let i = 0; i < 4; i++) {
    const digit = state('in \\u hexadecimal character escape');
    on([digit], `${DIGITS}abcdefABCDEF`, next);
    next = digit;
  }
  on([escaped], 'u', next);
}

function addNumbers(starts: readonly number[], after: number): void {
  const minus = state('in numeric literal');
  const point = state('after decimal point in numeric literal');
  const letter = state('in exponent of numeric literal');
  const sign = state('in exponent of numeric literal');
  // In these states the number is complete, so whatever may follow a value may follow.
  const zero = copyState(after);
  const whole = copyState(after);
  const fraction = copyState(after);
  const exponent = copyState(after);
  on(starts, '-', minus);
  on([...starts, minus, whole], DIGITS, whole);
  on([...starts, minus], '0', zero);
  on([zero, whole], '.', point);
  on([point, fraction], DIGITS, fraction);
  on([zero, whole, fraction], 'eE', letter);
  on([letter], '+-', sign);
  on([letter, sign, exponent], DIGITS, exponent);
}

/** Returns the state that follows `[`. */
function addArrays(): number {
  const first = between('looking for beginning of value');
  const later = between('looking for beginning of value');
  const after = between('after array element');
  on([first, after], ']', CLOSE);
  on([after], ',', later);
  addValues([first, later], after);
  return first;
}

/** Returns the state that follows `{`. */
function addObjects(): number {
  const first = between('looking for beginning of object key string');
  const later = between('looking for beginning of object key string');
  const afterKey = between('after object key');
  const value = between('looking for beginning of value');
  const after = between('after object key:value pair');
  addStrings([first, later], afterKey);
  on([afterKey], ':', value);
  on([first, after], '}', CLOSE);
  on([after], ',', later);
  addValues([value], after);
  return first;
}

const IN_ARRAY = addArrays();
const IN_OBJECT = addObjects();
const OUTSIDE = between('looking for beginning of value');
addValues([OUTSIDE], state('', END));

const ONE_SPACE = Uint8Array.of(SPACE);

export class JsonScanner {
  readonly #depthMax: number;
  /** For each open array or object, the state that follows it. */
  readonly #parents: number[] = [];
  #state = OUTSIDE;

  constructor(depthMax = MAX_JSON_DEPTH) {
    this.#depthMax = depthMax;
  }

  /** True between the first character of a value and its end. */
  get inside(): boolean {
    return this.#state !== OUTSIDE;
  }

  /** Scans `bytes` from `at` until a value ends, a syntax error occurs or the bytes run out. */
  scan(bytes: Uint8Array, at: number): ScanResult {
    const table = TABLE;
    const parents = this.#parents;
    let current = this.#state;
    for (let i = at; i < bytes.length; i++) {
      const c = bytes[i] as number;
      const next = table[(current << 8) | c] as number;
      // Inside a string the state stays. Not assigning it lets the processor look several bytes up at a time.
      if (next === current) continue;
      if (next >= FIRST_STATE) current = next;
      else if (next === CLOSE) {
        current = parents.pop() as number;
        if (parents.length === 0) return this.#ended(i + 1);
      } else if (next === END) return this.#ended(i);
      else if (next === FAIL) return fail(`invalid character ${quoteCharacter(c)} ${CONTEXTS[current]}`);
      else if (parents.push(AFTER[current] as number) > this.#depthMax) return fail(TOO_DEEP);
      else current = next === OPEN_OBJECT ? IN_OBJECT : IN_ARRAY;
    }
    this.#state = current;
    return MORE;
  }

  /** Like `scan` from the start of `bytes`, in steps. */
  *scanInSteps(bytes: Uint8Array): Steps<ScanResult> {
    for (let at = 0; ; yield) {
      const found = this.scan(
        at + STEP_BYTES < bytes.length ? bytes.subarray(0, at + STEP_BYTES) : bytes,
        at,
      );
      at += STEP_BYTES;
      if (found !== MORE || at >= bytes.length) return found;
    }
  }

  /** Signals the end of the input. Only then is a trailing number known to be complete. */
  finish(): 'value' | 'nothing' | 'truncated' {
    if (!this.inside) return 'nothing';
    return this.scan(ONE_SPACE, 0).type === 'value' ? 'value' : 'truncated';
  }

  #ended(end: number): ScanResult {
    this.#state = OUTSIDE;
    return { type: 'value', end };
  }
}

/** Quotes one character as Go's error messages do. */
function quoteCharacter(c: number): string {
  if (c === 0x27) return "'\\''";
  if (c === QUOTE) return "'\"'";
  const named = { 7: 'a', 8: 'b', 9: 't', 10: 'n', 11: 'v', 12: 'f', 13: 'r', 92: '\\' }[c];
  if (named !== undefined) return `'\\${named}'`;
  if (c < 0x20 || c === 0x7f) return `'\\x${c.toString(16).padStart(2, '0')}'`;
  // Go also quotes only the first byte of a multi-byte character.
  return `'${String.fromCharCode(c)}'`;
}
