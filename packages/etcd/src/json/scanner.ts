/**
 * An incremental JSON scanner over UTF-8. It finds where values end, so that a request body can be a sequence of
 * values. It reports the first syntax error in the words of Go's decoder, which etcd passes on to its clients.
 */

/** Go's JSON decoder has the same limit. */
export const MAX_JSON_DEPTH = 10_000;

type ScanResult =
  /** All bytes were consumed and no value ended. */
  | { readonly type: 'more' }
  /** A value ended; `end` is the offset after its last byte. Scanning may go on from there. */
  | { readonly type: 'value'; readonly end: number }
  | { readonly type: 'error'; readonly text: string };

const MORE: ScanResult = { type: 'more' };

type Step = (scanner: JsonScanner, c: number) => StepResult;
type StepResult = 'go' | 'closed' | 'endBefore' | 'error';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const MINUS = 0x2d;
const isSpace = (c: number): boolean => c === 0x20 || c === 0x0a || c === 0x0d || c === 0x09;
const isDigit = (c: number): boolean => c >= 0x30 && c <= 0x39;
const isHex = (c: number): boolean => isDigit(c) || (c >= 0x61 && c <= 0x66) || (c >= 0x41 && c <= 0x46);

/** These states say where in its parent the current value is. */
const IN_KEY = 0;
const IN_VALUE = 1;
const IN_ARRAY = 2;

export class JsonScanner {
  step: Step = beginValue;
  readonly parents: number[] = [];
  error = '';
  /** True between the first character of a value and its end. */
  inside = false;

  /** Scans `bytes` from `at` until a value ends, a syntax error occurs or the bytes run out. */
  scan(bytes: Uint8Array, at: number): ScanResult {
    for (let i = at; i < bytes.length; i++) {
      if (this.step === inString) {
        i = skipPlain(bytes, i);
        if (i === bytes.length) break;
      }
      const c = bytes[i] as number;
      if (!this.inside && !isSpace(c)) this.inside = true;
      const result = this.step(this, c);
      if (result === 'go') continue;
      if (result === 'error') return { type: 'error', text: this.error };
      if (result === 'closed' && this.parents.length > 0) continue;
      this.#reset();
      return { type: 'value', end: result === 'closed' ? i + 1 : i };
    }
    return MORE;
  }

  /** Signals the end of the input. Only then is a trailing number known to be complete. */
  finish(): 'value' | 'nothing' | 'truncated' {
    if (!this.inside) return 'nothing';
    const ended = this.step(this, 0x20) === 'endBefore';
    if (ended) this.#reset();
    return ended ? 'value' : 'truncated';
  }

  fail(c: number, context: string): StepResult {
    this.error = `invalid character ${quoteCharacter(c)} ${context}`;
    return 'error';
  }

  push(parent: number): StepResult {
    if (this.parents.length >= MAX_JSON_DEPTH) {
      this.error = 'exceeded max depth';
      return 'error';
    }
    this.parents.push(parent);
    return 'go';
  }

  pop(): StepResult {
    this.parents.pop();
    this.step = afterValue;
    return 'closed';
  }

  #reset(): void {
    this.step = beginValue;
    this.parents.length = 0;
    this.inside = false;
  }
}

/** The offset of the next byte in a string that is not plain text. */
function skipPlain(bytes: Uint8Array, from: number): number {
  let i = from;
  for (; i < bytes.length; i++) {
    const c = bytes[i] as number;
    if (c === QUOTE || c === BACKSLASH || c < 0x20) break;
  }
  return i;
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

function beginValue(s: JsonScanner, c: number): StepResult {
  if (isSpace(c)) return 'go';
  switch (c) {
    case 0x7b:
      s.step = beginKeyOrEmpty;
      return s.push(IN_KEY);
    case 0x5b:
      s.step = beginElementOrEmpty;
      return s.push(IN_ARRAY);
    case QUOTE:
      s.step = inString;
      return 'go';
    case MINUS:
      s.step = afterMinus;
      return 'go';
    case 0x30:
      s.step = afterZero;
      return 'go';
    case 0x74:
      s.step = inTrue;
      return 'go';
    case 0x66:
      s.step = inFalse;
      return 'go';
    case 0x6e:
      s.step = inNull;
      return 'go';
  }
  if (isDigit(c)) {
    s.step = inDigits;
    return 'go';
  }
  return s.fail(c, 'looking for beginning of value');
}

function beginElementOrEmpty(s: JsonScanner, c: number): StepResult {
  if (isSpace(c)) return 'go';
  return c === 0x5d ? s.pop() : beginValue(s, c);
}

function beginKeyOrEmpty(s: JsonScanner, c: number): StepResult {
  if (isSpace(c)) return 'go';
  return c === 0x7d ? s.pop() : beginKey(s, c);
}

function beginKey(s: JsonScanner, c: number): StepResult {
  if (isSpace(c)) return 'go';
  if (c !== QUOTE) return s.fail(c, 'looking for beginning of object key string');
  s.step = inString;
  return 'go';
}

/** Handles the byte after a value. The enclosing array or object decides which bytes are valid. */
function afterValue(s: JsonScanner, c: number): StepResult {
  const top = s.parents.length - 1;
  if (top < 0) return 'endBefore';
  if (isSpace(c)) {
    s.step = afterValue;
    return 'go';
  }
  switch (s.parents[top]) {
    case IN_KEY:
      if (c !== 0x3a) return s.fail(c, 'after object key');
      s.parents[top] = IN_VALUE;
      s.step = beginValue;
      return 'go';
    case IN_VALUE:
      if (c === 0x7d) return s.pop();
      if (c !== 0x2c) return s.fail(c, 'after object key:value pair');
      s.parents[top] = IN_KEY;
      s.step = beginKey;
      return 'go';
    default:
      if (c === 0x5d) return s.pop();
      if (c !== 0x2c) return s.fail(c, 'after array element');
      s.step = beginValue;
      return 'go';
  }
}

function inString(s: JsonScanner, c: number): StepResult {
  if (c === QUOTE) s.step = afterValue;
  else if (c === BACKSLASH) s.step = inEscape;
  else if (c < 0x20) return s.fail(c, 'in string literal');
  return 'go';
}

function inEscape(s: JsonScanner, c: number): StepResult {
  if (c === 0x75) s.step = inUnicodeEscape(4);
  else if ('bfnrt\\/"'.includes(String.fromCharCode(c))) s.step = inString;
  else return s.fail(c, 'in string escape code');
  return 'go';
}

const UNICODE_STEPS: Step[] = [];
for (let left = 1; left <= 4; left++) {
  UNICODE_STEPS[left] = (s, c) => {
    if (!isHex(c)) return s.fail(c, 'in \\u hexadecimal character escape');
    s.step = left === 1 ? inString : inUnicodeEscape(left - 1);
    return 'go';
  };
}
function inUnicodeEscape(left: number): Step {
  return UNICODE_STEPS[left] as Step;
}

function afterMinus(s: JsonScanner, c: number): StepResult {
  if (!isDigit(c)) return s.fail(c, 'in numeric literal');
  s.step = c === 0x30 ? afterZero : inDigits;
  return 'go';
}

function inDigits(s: JsonScanner, c: number): StepResult {
  return isDigit(c) ? 'go' : afterZero(s, c);
}

function afterZero(s: JsonScanner, c: number): StepResult {
  if (c === 0x2e) s.step = afterPoint;
  else if (c === 0x65 || c === 0x45) s.step = afterExponent;
  else return afterValue(s, c);
  return 'go';
}

function afterPoint(s: JsonScanner, c: number): StepResult {
  if (!isDigit(c)) return s.fail(c, 'after decimal point in numeric literal');
  s.step = inFraction;
  return 'go';
}

function inFraction(s: JsonScanner, c: number): StepResult {
  if (isDigit(c)) return 'go';
  if (c !== 0x65 && c !== 0x45) return afterValue(s, c);
  s.step = afterExponent;
  return 'go';
}

function afterExponent(s: JsonScanner, c: number): StepResult {
  if (c === 0x2b || c === MINUS) {
    s.step = afterExponentSign;
    return 'go';
  }
  return afterExponentSign(s, c);
}

function afterExponentSign(s: JsonScanner, c: number): StepResult {
  if (!isDigit(c)) return s.fail(c, 'in exponent of numeric literal');
  s.step = inExponent;
  return 'go';
}

function inExponent(s: JsonScanner, c: number): StepResult {
  return isDigit(c) ? 'go' : afterValue(s, c);
}

/** Returns the step that expects the letter of `word` at `at`. */
function literal(word: string, at: number): Step {
  const next = at + 1 === word.length ? afterValue : literal(word, at + 1);
  return (s, c) => {
    if (c !== word.charCodeAt(at)) return s.fail(c, `in literal ${word} (expecting '${word[at]}')`);
    s.step = next;
    return 'go';
  };
}

const inTrue = literal('true', 1);
const inFalse = literal('false', 1);
const inNull = literal('null', 1);
