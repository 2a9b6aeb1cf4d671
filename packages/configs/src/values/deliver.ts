/** Makes what a reader gets from a stack of layers: one value, a file, or variables. */
import { type ConfigFormat, dropByteOrderMark } from '@muster/contract';
import { isFileFormat, type OpenText, openText } from './formats/formats.ts';
import { listVariables } from './formats/variables.ts';
import { type FileFormat, writeFile } from './formats/write.ts';
import { isContinued } from './formats/write-properties.ts';
import { mergeLayers, mergeNodes } from './layers.ts';
import { encodeDelivery } from './syntax/limits.ts';
import { ConfigTextError } from './syntax/mistake.ts';
import { normalizeText } from './syntax/splices.ts';
import { type SyntaxNode, toNode } from './syntax/syntax.ts';
import { readTree } from './syntax/tree.ts';

/** A stored text. */
export type LayerSource = {
  readonly format: ConfigFormat;
  /** The text as it was written. */
  readonly source: string;
  /** What `parseConfig` made of it when it was published. */
  readonly json: string;
};

/** Without one, a reader gets JSON. */
export type DeliveryFormat = FileFormat | 'variables';

/** A layer that has been read. JSON and plain texts have only their values. */
type ReadLayer = LayerSource & {
  readonly roots: readonly [SyntaxNode, ...SyntaxNode[]];
  readonly opened?: OpenText;
};

/** In Spring Boot, a document with such a name holds only for a profile or a platform. */
const CONDITION = 'spring.config.activate.';

export const SEVERAL_DOCUMENTS =
  'a layer has several documents, so there is no one value and there are no variables: deliver it as a .yaml or .properties file, or read its source';

/** Whether a layer has several documents, and so no one value. */
export function hasDocuments({ format, source, json }: LayerSource): boolean {
  const mayHave = (format === 'yaml' || format === 'properties') && json.startsWith('"');
  return mayHave && /[\r\n]/.test(source) && json === JSON.stringify(source);
}

/**
 * Returns JSON: the merged value, a string with a file's content, or the list of variables. There must be at least one layer, and the
 * lowest comes first. Rejects with a `ConfigTextError` if the layers cannot be had in this way.
 */
export async function deliver(stack: readonly LayerSource[], target?: DeliveryFormat): Promise<string> {
  const layers = dropCovered(stack);
  const top = layers.at(-1) as LayerSource;
  if (top.format === 'binary' && target === 'variables')
    throw new ConfigTextError('a binary file has no variables: deliver it as a file');
  if (top.format === 'binary') return top.json;
  if (layers.length === 1 && top.format === target) return JSON.stringify(top.source);

  const holdsDocuments = target === 'yaml' || target === 'properties';
  if (!holdsDocuments && layers.some(hasDocuments)) throw new ConfigTextError(SEVERAL_DOCUMENTS);
  if (target === undefined) return mergeLayers(layers.map(({ json }) => json));
  if (target !== 'variables' && /^\s*"/.test(top.json) && !hasDocuments(top)) return top.json;

  const read = await Promise.all(layers.map((layer, rank) => readLayer(layer, rank, holdsDocuments)));
  const roots = read.flatMap((layer) => layer.roots);
  if (holdsDocuments && (roots.length > read.length || roots.some((root) => isConditional(root))))
    return encodeDelivery(await (target === 'yaml' ? joinYaml : joinProperties)(listTexts(read, target)));

  const merged = mergeNodes(roots);
  if (target === 'variables') return encodeDelivery(listVariables(merged, roots));

  const base = read.find(({ format }) => format === target)?.opened;
  return encodeDelivery(base ? base.rewrite(merged, roots) : writeFile(target, merged, roots));
}

/** A binary file, or a value that is no object, replaces all beneath it, and any layer above replaces it. */
function dropCovered(layers: readonly LayerSource[]): readonly LayerSource[] {
  const last = layers.findLastIndex(
    (layer) => layer.format === 'binary' || (!/^\s*\{/.test(layer.json) && !hasDocuments(layer)),
  );
  return layers.slice(Math.min(last + 1, layers.length - 1));
}

async function readLayer(layer: LayerSource, rank: number, holdsDocuments: boolean): Promise<ReadLayer> {
  const { format, source, json } = layer;
  const opened = isFileFormat(format) ? await openText(format, source, rank) : undefined;
  // 1.0.0-rc.3 has stored one value for a `.properties` with several documents.
  if (!opened || (opened.documents.length > 1 && !holdsDocuments))
    return { ...layer, roots: [toNode(readTree(json), { format: 'json', rank })] };

  const [first, ...others] = opened.documents;
  return { ...layer, roots: [first.node, ...others.map(({ node }) => node)], opened };
}

function isConditional(node: SyntaxNode, name = ''): boolean {
  if (name.startsWith(CONDITION)) return true;
  if (node.kind !== 'map' || !CONDITION.startsWith(name)) return false;
  return [...node.fields].some(([step, field]) => isConditional(field.node, `${name}${step}.`));
}

/** A layer in the file's format stays as it was written. Each document of another layer becomes a text of its own. */
function listTexts(layers: readonly ReadLayer[], target: FileFormat): string[] {
  const hasContent = ({ roots }: ReadLayer) =>
    roots.some((root) => root.kind !== 'map' || root.fields.size > 0);
  return layers
    .filter(hasContent)
    .flatMap(({ format, source, roots }) =>
      format === target ? dropByteOrderMark(source) : roots.map((root) => writeFile(target, root, [])),
    );
}

const endLine = (text: string) => (/[\r\n]$/.test(text) ? text : `${text}\n`);

async function joinYaml(texts: readonly string[]): Promise<string> {
  const { closeYaml } = await import('./formats/edit-yaml.ts');
  const parts = texts.map((text, at) => {
    const start = normalizeText(text).replace(/^(?:[ \t]*(?:#[^\n]*)?\n)*/, '');
    const marker = start.startsWith('%') ? '...\n' : /^---\s/.test(start) ? '' : '---\n';
    return (at === 0 ? '' : marker) + endLine(closeYaml(text));
  });
  return parts.join('');
}

/** Spring overlooks a separator before any comment, or after one that begins with the same character. */
function joinProperties(texts: readonly string[]): string {
  return texts.reduce((before, text) => {
    const [comments = ''] = /^(?:[ \t\f]*(?:[#!][^\r\n]*)?[\r\n])*/.exec(text) ?? [];
    const head = endLine(before) + (isContinued(before) ? '\n' : '') + comments;
    const lastLine = head.split(/[\r\n]/).findLast((line) => !/^(?:[#!]---)?\s*$/.test(line)) ?? '';
    return `${head}${lastLine.trimStart().startsWith('#') ? '!' : '#'}---\n${text.slice(comments.length)}`;
  });
}
