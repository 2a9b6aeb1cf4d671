/** The writers keep to a small part of each format, on which all its readers agree. Libraries would round numbers. */
import { orElse } from '@muster/base';
import type { ConfigFormat } from '@muster/contract';
import { mergeLayers } from './layers.ts';
import { ConfigMistake } from './mistake.ts';
import { checkWellFormed } from './strings.ts';
import { type Members, readTree } from './tree.ts';
import { writeEnv } from './write-env.ts';
import { writeProperties } from './write-properties.ts';
import { writeToml } from './write-toml.ts';
import { writeYaml } from './write-yaml.ts';

/** A layer as it was written, and its value. */
type Spelling = { readonly format: ConfigFormat | undefined; readonly source: string; readonly json: string };

/**
 * Returns the content of a file if that depends on how its layers are spelled: a single layer in the file's format stays as it is,
 * and the names of `.env` layers stay in a merged `.env`. Otherwise `writeConfig` writes the file, or says why it cannot.
 */
export function writeAsSpelled(format: ConfigFormat, layers: readonly Spelling[]): string | undefined {
  const alike = layers.filter((layer) => layer.format === format);
  if (layers.length === 1) return alike[0]?.source;
  if (format !== 'env' || alike.length === 0) return undefined;

  const merged = readTree(mergeLayers(layers.map(({ json }) => json)));
  const keptNames = new Set(alike.flatMap(({ json }) => [...(readTree(json) as Members).keys()]));
  return orElse(() => joinLines(writeEnv(merged, keptNames)), undefined);
}

/**
 * Returns the content of a file with this value. A string, such as the value of a text, is the content itself.
 * Throws a `ConfigMistake` if the format cannot hold the value.
 */
export function writeConfig(format: ConfigFormat, json: string): string {
  const tree = readTree(json);
  if (typeof tree === 'string') return checkWellFormed('', tree);
  if (format === 'json') return json;
  if (format === 'yaml') return writeYaml(tree);
  if (format === 'text')
    throw new ConfigMistake(
      'the value is not a text, so the name of its file must end in .json, .yaml, .toml, .properties or .env',
    );
  if (!(tree instanceof Map))
    throw new ConfigMistake(`the value is not an object, which a .${format} file needs`);

  const lines = { toml: writeToml, properties: writeProperties, env: writeEnv }[format](tree);
  return joinLines(lines);
}

function joinLines(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
