import type { ConfigFormat } from '@muster/contract';
import { ConfigMistake } from './mistake.ts';

/** Returns the value of a text as JSON. Rejects with a `ConfigMistake`. */
export async function parseConfig(format: ConfigFormat, text: string): Promise<string> {
  if (format === 'text') return JSON.stringify(text);
  if (format !== 'json') throw new ConfigMistake(`${format} cannot be read yet`);
  return (await import('./parse-json.ts')).parseJson(text.replace(/^\uFEFF/, ''), false);
}
