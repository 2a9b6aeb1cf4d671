/** The writers keep to a small part of each format, on which all its readers agree. Libraries would round numbers. */
import type { ConfigFormat } from '@muster/contract';
import { ConfigMistake } from './mistake.ts';
import { checkWellFormed } from './strings.ts';
import { readTree } from './tree.ts';
import { writeEnv } from './write-env.ts';
import { writeProperties } from './write-properties.ts';
import { writeToml } from './write-toml.ts';
import { writeYaml } from './write-yaml.ts';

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
  return lines.map((line) => `${line}\n`).join('');
}
