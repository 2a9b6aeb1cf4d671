/** Writes whole files. The writers keep to a small part of each format, on which all its readers agree. Libraries would round numbers. */
import type { ConfigFormat } from '@muster/contract';
import { ConfigTextError } from '../syntax/mistake.ts';
import { checkWellFormed } from '../syntax/strings.ts';
import { type CollectionNode, type SyntaxNode, toNode } from '../syntax/syntax.ts';
import { readTree } from '../syntax/tree.ts';
import { writeEnv } from './write-env.ts';
import { writeProperties } from './write-properties.ts';
import { writeToml } from './write-toml.ts';
import { writeYaml } from './write-yaml.ts';

/** The formats in which a file keeps the spelling of its layers. */
export type FileFormat = 'yaml' | 'toml' | 'properties' | 'env';

/**
 * Returns the content of a file with this value. A string, such as a text or a file that `deliver` has made, is the content itself.
 * Throws a `ConfigTextError` if the format cannot hold the value.
 */
export function writeConfig(format: ConfigFormat, json: string): string {
  if (/^\s*"/.test(json)) return checkWellFormed('', JSON.parse(json));
  if (format === 'json') return json;
  if (format === 'yaml' || format === 'toml' || format === 'properties' || format === 'env')
    return writeFile(format, toNode(readTree(json), { format: 'json', rank: 0 }), []);

  throw new ConfigTextError(
    'the value is not a text, so the name of its file must end in .json, .yaml, .toml, .properties or .env',
  );
}

/** `layers` are those from which `root` was merged. */
export function writeFile(format: FileFormat, root: SyntaxNode, layers: readonly SyntaxNode[]): string {
  if (format === 'yaml') return writeYaml(root);
  return { toml: writeToml, properties: writeProperties, env: writeEnv }[format](
    requireMap(format, root),
    layers,
  );
}

export function requireMap(format: ConfigFormat, root: SyntaxNode): CollectionNode {
  if (root.kind === 'map') return root;
  throw new ConfigTextError(`the value is not an object, which a .${format} file needs`);
}
