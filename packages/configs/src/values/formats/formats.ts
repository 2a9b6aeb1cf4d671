/** Each format reads a text into the syntax tree, and rewrites that text so that it has another tree. */

import { applySplices, normalizeText } from '../syntax/splices.ts';
import type { LayerOrigin, SyntaxNode, SyntaxTree } from '../syntax/syntax.ts';
import { readEnv } from './read-env.ts';
import { readProperties } from './read-properties.ts';
import { type FileFormat, requireMap } from './write.ts';
import { editEnv } from './write-env.ts';
import { editProperties } from './write-properties.ts';

export type EditableFormat = FileFormat | 'json';

/** A text that can be rewritten. */
export type OpenText = SyntaxTree & {
  /** Returns the text with the value `wanted`, which was merged from `layers`. What that shares with the text stays byte for byte. */
  rewrite(wanted: SyntaxNode, layers: readonly SyntaxNode[]): string;
};

/** A library is loaded with the first text in its format. */
const OPENERS: Record<EditableFormat, (original: string, origin: LayerOrigin) => Promise<OpenText>> = {
  async json(original, origin) {
    const { readJson, editJson } = await import('./edit-json.ts');
    const source = readJson(normalizeText(original), origin);
    return { ...source, rewrite: (wanted) => applySplices(original, source.text, editJson(source, wanted)) };
  },

  async yaml(original, origin) {
    const { readYaml } = await import('./read-yaml.ts');
    const { rewriteYaml } = await import('./edit-yaml.ts');
    const source = readYaml(normalizeText(original), origin);
    return { ...source, rewrite: (wanted) => rewriteYaml(original, source, wanted) };
  },

  async toml(original, origin) {
    const { readToml } = await import('./read-toml.ts');
    const { editToml } = await import('./edit-toml.ts');
    const source = readToml(normalizeText(original), origin);
    const edit = (wanted: SyntaxNode) => editToml(source, requireMap('toml', wanted));
    return { ...source, rewrite: (wanted) => applySplices(original, source.text, edit(wanted)) };
  },

  async properties(original, origin) {
    const source = readProperties(normalizeText(original), origin);
    const edit = (wanted: SyntaxNode) => editProperties(source, requireMap('properties', wanted));
    return { ...source, rewrite: (wanted) => applySplices(original, source.text, edit(wanted)) };
  },

  async env(original, origin) {
    const source = readEnv(normalizeText(original), origin);
    const edit = (wanted: SyntaxNode, layers: readonly SyntaxNode[]) =>
      editEnv(source, requireMap('env', wanted), layers);
    return {
      ...source,
      rewrite: (wanted, layers) => applySplices(original, source.text, edit(wanted, layers)),
    };
  },
};

/** JSON must be valid. Any other text rejects with a `ConfigTextError` if it is not. */
export function openText(format: EditableFormat, original: string, rank: number): Promise<OpenText> {
  return OPENERS[format](original, { format, rank });
}

export function isFileFormat(format: string): format is FileFormat {
  return format !== 'json' && Object.hasOwn(OPENERS, format);
}
