import { orElse } from '@muster/base';
import { type ConfigFormat, dropByteOrderMark } from '@muster/contract';
import { isFileFormat, openText } from './formats/formats.ts';
import { parseJson } from './formats/parse-json.ts';
import type { FileFormat } from './formats/write.ts';
import { checkTextSize, checkTree, checkValueSize } from './syntax/limits.ts';
import { ConfigTextError, refuseAt } from './syntax/mistake.ts';
import { normalizeText } from './syntax/splices.ts';
import { toTree } from './syntax/syntax.ts';
import { type Tree, writeTree } from './syntax/tree.ts';

/** The line between the two sides is left out, because it also underlines a heading. */
const CONFLICT_MARKER = /(?<![^\r\n\ufeff])(?:<{7}|>{7})(?: |\r|\n|$)/;

/**
 * Checks a new text, and returns its value as JSON. Plain JSON is returned as it is. A text with several documents has no one value,
 * and gives a string as a `text` does. Rejects with a `ConfigTextError`.
 */
export async function parseConfig(format: ConfigFormat, text: string): Promise<string> {
  checkText(text);
  const json = await convert(format, text);
  checkValueSize(json);
  return json;
}

function checkText(text: string): void {
  checkTextSize(text);
  if (!text.isWellFormed())
    refuseAt(text, text.search(/\p{Cs}/u), 'a character is only half of a surrogate pair');
  if (text.trim() === '')
    throw new ConfigTextError(
      'the text is empty, which would erase all its values: delete the layer if you mean that',
    );

  const marker = text.search(CONFLICT_MARKER);
  if (marker >= 0) refuseAt(text, marker, 'this line marks a merge conflict: resolve it');
}

async function convert(format: ConfigFormat, text: string): Promise<string> {
  if (format === 'json') return convertJson(dropByteOrderMark(text));
  if (!isFileFormat(format)) return JSON.stringify(text);

  // A text with nothing but comments is an empty object, so that it changes nothing as a layer.
  const [tree = new Map(), ...others] = await parseDocuments(format, text);
  checkTree(others.length === 0 ? tree : new Map([tree, ...others].map((root, at) => [String(at), root])));
  return others.length === 0 ? writeTree(tree) : JSON.stringify(text);
}

function convertJson(text: string): string {
  const tree = parseJson(normalizeText(text));
  checkTree(tree);
  return orElse(() => JSON.parse(text), undefined) === undefined ? writeTree(tree) : text;
}

async function parseDocuments(format: FileFormat, text: string): Promise<Tree[]> {
  // An alias is not copied before the limits have been checked.
  if (format === 'yaml') return (await import('./formats/parse-yaml.ts')).parseYaml(normalizeText(text));
  return (await openText(format, text, 0)).documents.map(({ node }) => toTree(node));
}

/** Checks what was written directly into a key, whose size the store has limited. Returns it without a byte order mark, or throws a `ConfigTextError`. */
export function checkPlainJson(text: string): string {
  const json = dropByteOrderMark(text);
  checkTree(parseJson(json, { isPlain: true }), Number.POSITIVE_INFINITY);
  return json;
}
