import { utf8 } from '@muster/base';
import { JsonText } from '@muster/contract';
import { ConfigTextError } from './mistake.ts';
import type { Tree } from './tree.ts';

const MIB = 1024 * 1024;

/** The most bytes of a text. */
export const CONFIG_BYTES_MAX = MIB;

/** The most bytes of a value as JSON, which adds quotes and escapes. It still fits into one request to the store. */
export const VALUE_BYTES_MAX = 1.25 * MIB;

/** The most characters of a merged file or a list of variables, in which indentation, names and comments are repeated. */
const DELIVERY_CHARS_MAX = 16 * MIB;

/** The deepest nesting of objects and lists. */
export const DEPTH_MAX = 100;

/** The most values, among which objects and lists count too. */
export const VALUES_MAX = 200_000;

/** Differences and flat formats repeat a name for each value beneath it. This bounds the paths of all values together. */
const PATH_CHARS_MAX = 32 * MIB;

export const TOO_DEEP = `a configuration may have ${DEPTH_MAX} levels of nesting, and this one has more`;
export const TOO_MANY_VALUES = `a configuration may have ${VALUES_MAX} values, and this one has more`;
const TOO_LARGE = `a configuration may have ${VALUE_BYTES_MAX} bytes once it is written as JSON, and this one has more`;
const TOO_LONG_PATHS = `a configuration may have ${PATH_CHARS_MAX} characters in the paths of all its values, and this one has more`;

export function checkTextSize(text: string): void {
  const bytes = utf8(text).length;
  if (bytes > CONFIG_BYTES_MAX)
    throw new ConfigTextError(
      `a configuration may have ${CONFIG_BYTES_MAX} bytes, and this one has ${bytes}`,
    );
}

export function checkValueSize(json: string): void {
  if (utf8(json).length > VALUE_BYTES_MAX) throw new ConfigTextError(TOO_LARGE);
}

/** Returns the JSON of a merged file or a list of variables. */
export function encodeDelivery(delivery: unknown): string {
  const json = JSON.stringify(delivery);
  if (json.length <= DELIVERY_CHARS_MAX) return json;
  throw new ConfigTextError(
    `a merged file, or all variables, may have ${DELIVERY_CHARS_MAX} characters: deliver it as JSON`,
  );
}

/** Stops at the first limit, so it ends soon even if YAML's aliases have put the same branch into the tree a billion times. */
export function checkTree(root: Tree, charsMax = VALUE_BYTES_MAX): void {
  let values = 0;
  let chars = 0;
  let allPathChars = 0;

  const visit = (tree: Tree, depth: number, pathChars: number): void => {
    values += 1;
    allPathChars += pathChars;
    if (typeof tree === 'string') chars += tree.length;
    if (tree instanceof JsonText) chars += tree.text.length;

    if (values > VALUES_MAX) throw new ConfigTextError(TOO_MANY_VALUES);
    if (chars > charsMax) throw new ConfigTextError(TOO_LARGE);
    if (allPathChars > PATH_CHARS_MAX) throw new ConfigTextError(TOO_LONG_PATHS);
    if (!(tree instanceof Map || Array.isArray(tree))) return;
    if (depth === DEPTH_MAX) throw new ConfigTextError(TOO_DEEP);

    for (const [step, inner] of tree.entries()) {
      if (typeof step === 'string') chars += step.length;
      visit(inner, depth + 1, pathChars + String(step).length + 1);
    }
  };
  visit(root, 0, 0);
}
