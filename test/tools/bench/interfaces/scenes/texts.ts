/** The texts of the scenes' configurations. */
import { numbered, times } from './requests.ts';

export const toField = (i: number) => numbered('FIELD_', i);
export const lastField = (size: number) => toField(size - 1);

type Fields = readonly (readonly [name: string, value: string])[];
const toLines = (separator: string) => (fields: Fields) =>
  fields.map(([name, value]) => `${name}${separator}"${value}"\n`).join('');

export const FORMATS = {
  yaml: toLines(': '),
  env: toLines('='),
  json: (fields: Fields) => JSON.stringify(Object.fromEntries(fields), null, 2),
  toml: toLines(' = '),
  properties: toLines('='),
  text: toLines(' '),
};
export type Format = keyof typeof FORMATS;

/** Each version changes every tenth field, which includes the last. */
export function writeText(format: Format, size: number, version: number): string {
  return FORMATS[format](times(size, (i) => [toField(i), `value ${i} ${i % 10 === 9 ? version : 0}`]));
}
