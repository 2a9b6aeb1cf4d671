/**
 * JSON whose numbers keep their digits. JavaScript rounds a number of twenty digits, and writes 1e400 as null. What must stay
 * as it was written is a `JsonText`. `JSON.rawJSON` cannot replace it, because that takes no object or array.
 */

/** A JSON value as it was written, which `writeJson` inserts verbatim. */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  toJSON(): string {
    return `${getMark().prefix}${inserted.push(this.text) - 1}`;
  }
}

/** The texts that the running `writeJson` has met. */
let inserted: string[] = [];
let mark: { readonly prefix: string; readonly placeholders: RegExp } | undefined;

/** A string with this prefix stands for a `JsonText` inside `JSON.stringify`. It is random, so that clients cannot forge it. */
function getMark(): NonNullable<typeof mark> {
  if (mark) return mark;
  const prefix = `json ${crypto.getRandomValues(new Uint32Array(4)).join('-')} `;
  mark = { prefix, placeholders: new RegExp(`"${prefix}(\\d+)"`, 'g') };
  return mark;
}

/** Works like `JSON.stringify`, for a value that may contain `JsonText`. */
export function writeJson(value: unknown): string {
  inserted = [];
  const written = JSON.stringify(value);
  const texts = inserted;
  inserted = [];
  if (texts.length === 0) return written;
  return written.replaceAll(getMark().placeholders, (_, index) => texts[Number(index)] as string);
}

/** Parses JSON in which each number that JavaScript would write differently becomes a `JsonText`. Throws `SyntaxError`. */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text, (_, value, { source }) =>
    typeof value === 'number' && source !== String(value) ? new JsonText(source as string) : value,
  );
}

/** In valid JSON this matches every string, with the colon that makes it a member name, and every number. */
const STRING_OR_NUMBER = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|-?\d[\d.eE+-]*/g;

/** Replaces the numbers in valid JSON. `name` is that of the member that began last, in quotes. */
function replaceNumbers(text: string, replace: (number: string, name: string) => string): string {
  let name = '""';
  return text.replace(STRING_OR_NUMBER, (token, quoted?: string, colon?: string) => {
    if (quoted && colon) name = quoted;
    return quoted ? token : replace(token, name);
  });
}

/** JavaScript keeps every number that has at most 15 digits and an exponent of at most two. */
const LONG_NUMBER = /(?:^|[\s:,[-])(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/;

const getSignificantDigits = (number: string) =>
  /^[^1-9e]*([1-9](?:\d*[1-9])?)/i.exec(number.replace('.', ''))?.[1];
const isRounded = (number: string) =>
  getSignificantDigits(number) !== getSignificantDigits(String(Number(number)));

/** Lists the numbers in valid JSON that have another value once JavaScript has read and written them. */
export function findRoundedNumbers(text: string): string[] {
  const rounded: string[] = [];
  if (!LONG_NUMBER.test(text)) return rounded;
  replaceNumbers(text, (number) => {
    if (isRounded(number)) rounded.push(number);
    return '';
  });
  return rounded;
}

/** JavaScript writes a number beyond 2^53 with at least 16 digits, or with a positive exponent. */
const LARGE_NUMBER = /\d{16}|e\+/;

/** Lists the numbers in valid JSON that are so large that JavaScript cannot tell them from the next integer. */
export function findUnsafeIntegers(text: string): number[] {
  const unsafe: number[] = [];
  if (!LARGE_NUMBER.test(text)) return unsafe;
  replaceNumbers(text, (number) => {
    if (Math.abs(Number(number)) > Number.MAX_SAFE_INTEGER) unsafe.push(Number(number));
    return '';
  });
  return unsafe;
}

/**
 * Gives the numbers in `written` the digits that they had in `source`, before JavaScript rounded them. A number is recognised
 * by its value and its member's name, and a long one that has moved by its value alone. Positions in arrays are no help,
 * because elements move. `refuse` gets a number that cannot be told from another, or that has become `null`.
 */
export function restoreNumbers(written: string, source: string, refuse: (number: string) => never): string {
  const infinite = findRoundedNumbers(source).find((number) => !Number.isFinite(Number(number)));
  if (infinite && written.includes('null')) refuse(infinite);

  const identify = (number: string, name?: string) =>
    `${Number(number)}${name ? `:${JSON.parse(name)}` : ''}`;
  // A rounded number is preferred among those that share an identity.
  const originals = new Map<string, { readonly number: string; readonly isAmbiguous: boolean }>();
  replaceNumbers(source, (number, name) => {
    for (const id of [identify(number, name), identify(number)]) {
      const known = originals.get(id);
      if (!known) originals.set(id, { number, isAmbiguous: false });
      else if (known.number !== number)
        originals.set(id, { number: isRounded(known.number) ? known.number : number, isAmbiguous: true });
    }
    return '';
  });

  return replaceNumbers(written, (number, name) => {
    const moved = /[\d.]{15}/.test(number) ? originals.get(identify(number)) : undefined;
    const original = originals.get(identify(number, name)) ?? moved;
    if (!original || !isRounded(original.number)) return number;
    return original.isAmbiguous ? refuse(original.number) : original.number;
  });
}
