/** Changes single fields of a text. */
import { type ConfigFormat, extendPath } from '@muster/contract';
import { toCapitals } from './formats/assignments.ts';
import { type EditableFormat, isFileFormat, openText } from './formats/formats.ts';
import { parseConfig } from './parse.ts';
import { findListName } from './syntax/flat.ts';
import { checkTextSize, DEPTH_MAX, TOO_DEEP } from './syntax/limits.ts';
import { ConfigTextError, describeField } from './syntax/mistake.ts';
import {
  type CollectionNode,
  isNull,
  type PathStep,
  type SyntaxField,
  type SyntaxNode,
  toNode,
} from './syntax/syntax.ts';
import { readTree } from './syntax/tree.ts';

export type FieldEdit = {
  /** Such as `limits.rate`, `hosts[0]` or `labels["app.kubernetes.io"]`. */
  readonly path: string;
  /** The value as the text's format spells it, or else a string without quotes. Without it, the field is removed if it exists. */
  readonly value?: string | undefined;
  /** The value is JSON, whatever the text's format. */
  readonly isJson?: boolean | undefined;
};

const STEP = /(?:^|(?<!^)\.)([^.[\]]+)|\[(\d+)\]|\[("(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*")\]/guy;

/** A value in a `.env` that shells and the dotenv libraries read alike. */
const ENV_SPELLING = /^(?:"[^"]*"|'[^']*'|(?:[\w.,:/@%+-]|\$\{\w+\})*)$/;

/** Returns the text with the edits, which may begin as an empty one. All else stays as it was written. Rejects with a `ConfigTextError`. */
export async function patchText(
  format: ConfigFormat,
  source: string,
  edits: readonly FieldEdit[],
): Promise<string> {
  if (format !== 'json' && !isFileFormat(format))
    throw new ConfigTextError(
      `a ${format === 'text' ? 'plain text' : 'binary file'} has no fields: publish it as a whole`,
    );

  const opened = await openText(format, format === 'json' && source.trim() === '' ? '{}\n' : source, 0);
  const [{ node: original }, ...others] = opened.documents;
  if (others.length > 0)
    throw new ConfigTextError(
      'the text has several documents, so a path names no one field: publish it as a whole',
    );

  let root = original;
  for (const edit of edits) {
    const steps = parsePath(edit.path);
    // A value lies above the text as a layer does, but an item of a flat list must not replace the others.
    const isItem = format === 'properties' && steps.some((step) => typeof step === 'number');
    const value = await readValue(format, edit, isItem ? 0 : 1);
    const isFlat = format === 'properties' || format === 'env';
    root = isFlat ? setFlat(root as CollectionNode, steps, value) : setNested(root, '', steps, value);
  }
  return root === original ? source : opened.rewrite(root, [original]);
}

function parsePath(path: string): PathStep[] {
  const matches = [...path.matchAll(STEP)];
  if (path === '' || matches.map(([written]) => written).join('') !== path)
    throw new ConfigTextError('expected a path such as limits.rate, hosts[0] or labels["a.b"]');
  if (matches.length > DEPTH_MAX) throw new ConfigTextError(TOO_DEEP);
  return matches.map(([, name, index, quoted]) => name ?? (quoted ? JSON.parse(quoted) : Number(index)));
}

async function readValue(
  format: EditableFormat,
  { path, value, isJson }: FieldEdit,
  rank: number,
): Promise<SyntaxNode | undefined> {
  if (value === undefined) return undefined;
  checkTextSize(value);

  const origin = { format: 'json', rank } as const;
  const readJson = async () => toNode(readTree(await parseConfig('json', value)), origin);
  if (isJson) return readJson();
  if (format === 'properties' || (format === 'env' && !ENV_SPELLING.test(value)))
    return toNode(value, origin);

  const spelled = await (format === 'json' ? readJson() : readSpelled(format, value, rank)).catch((error) => {
    if (!(error instanceof ConfigTextError)) throw error;
  });
  if (spelled) return spelled;
  if (!/^[[{]/.test(value)) return toNode(value, origin);
  throw new ConfigTextError(
    `the value for ${describeField(path)} is no list or object in ${format.toUpperCase()}: mend it, or put it in quotes`,
  );
}

/** Returns `undefined` unless all of the text is one value. So `#fff` is a string, and no comment. */
async function readSpelled(
  format: EditableFormat,
  value: string,
  rank: number,
): Promise<SyntaxNode | undefined> {
  const line = `v${format === 'yaml' ? ': ' : '='}${value}`;
  await parseConfig(format, line);
  const { text, documents } = await openText(format, line, rank);
  const { node, place } = (documents[0].node as CollectionNode).fields.get('v') as SyntaxField;
  const isWhole = place?.end === text.length && value === value.trim() && !/^[|>&]/.test(value);
  return isWhole ? node : undefined;
}

function setFlat(
  root: CollectionNode,
  steps: readonly PathStep[],
  value: SyntaxNode | undefined,
): CollectionNode {
  const written = steps
    .map((step, at) => (typeof step === 'number' ? `[${step}]` : at > 0 ? `.${step}` : step))
    .join('');
  const isNewVariable = root.origin.format === 'env' && !root.fields.has(written) && !/^\w+$/.test(written);
  const name = isNewVariable ? toCapitals(written) : written;

  const isWithin = (other: string) =>
    other !== name &&
    (findListName(other) === name ||
      (value === undefined && (other.startsWith(`${name}.`) || other.startsWith(`${name}[`))));
  const fields = new Map([...root.fields].filter(([other]) => !isWithin(String(other))));
  return replaceField({ ...root, fields }, name, value);
}

function setNested(
  node: SyntaxNode,
  path: string,
  steps: readonly PathStep[],
  value: SyntaxNode | undefined,
): SyntaxNode {
  const { step, rest } = chooseStep(node, steps);
  const inner = node.kind === 'scalar' ? undefined : node.fields.get(step)?.node;
  if (value === undefined && inner === undefined) return node;

  const kind = typeof step === 'number' ? 'list' : 'map';
  const parent: SyntaxNode = isNull(node) ? { kind, origin: node.origin, fields: new Map() } : node;
  if (parent.kind !== kind)
    throw new ConfigTextError(
      `${describeField(path)} is no ${kind === 'map' ? 'object' : 'list'}, so nothing can be set within it`,
    );
  if (typeof step === 'number' && step > parent.fields.size)
    throw new ConfigTextError(
      `${describeField(path)} has ${parent.fields.size} items, so the next is [${parent.fields.size}]`,
    );

  const child = inner ?? toNode(null, node.origin);
  const changed = rest.length === 0 ? value : setNested(child, extendPath(path, step), rest, value);
  return changed === inner ? node : replaceField(parent, step, changed);
}

/** A text may spell several steps as one name, as in `logging.level.root: INFO`. The name that it has is used. */
function chooseStep(
  node: SyntaxNode,
  steps: readonly PathStep[],
): { step: PathStep; rest: readonly PathStep[] } {
  const choices = steps.map((step, at) => ({
    step: at === 0 ? step : steps.slice(0, at + 1).join('.'),
    rest: steps.slice(at + 1),
  }));
  const known = choices.filter(({ step }) => node.kind !== 'scalar' && node.fields.has(step));
  const leadsOn = ({ step, rest }: (typeof choices)[number]) =>
    hasPath((node as CollectionNode).fields.get(step)?.node as SyntaxNode, rest);
  return (
    (known.length > 1 ? known.find(leadsOn) : undefined) ??
    known.at(-1) ??
    (choices[0] as (typeof choices)[number])
  );
}

function hasPath(node: SyntaxNode | undefined, [step, ...rest]: readonly PathStep[]): boolean {
  if (node === undefined || step === undefined) return node !== undefined;
  return node.kind !== 'scalar' && hasPath(node.fields.get(step)?.node, rest);
}

function replaceField(parent: CollectionNode, step: PathStep, node: SyntaxNode | undefined): CollectionNode {
  const fields = new Map(parent.fields);
  if (node) fields.set(step, { origin: parent.origin, ...fields.get(step), node });
  else fields.delete(step);
  return { ...parent, fields: parent.kind === 'list' ? new Map([...fields.values()].entries()) : fields };
}
