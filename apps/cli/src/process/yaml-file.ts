/** What the commands that apply a file share. */
import { TextMistake } from '@muster/files';
import { CORE_DIALECT, parseYaml, toPlainValue } from '@muster/files/yaml';
import { refuseFile } from './failure.ts';

/** Throws what `refuseFile` returns. */
export function parseYamlFile(text: string, file: string): unknown {
  try {
    return toPlainValue(parseYaml(text, CORE_DIALECT).root ?? null);
  } catch (error) {
    throw error instanceof TextMistake ? refuseFile(file, [error.message]) : error;
  }
}

export function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
