import type { ConfigFormat } from '@muster/contract';
import { ConfigMistake } from './mistake.ts';

/** Returns the content of a file with this value. Throws a `ConfigMistake` if the format cannot hold it. */
export function writeConfig(format: ConfigFormat, json: string): string {
  if (format !== 'json') throw new ConfigMistake(`${format} cannot be written yet`);
  return json;
}
