import { TextMistake } from '@muster/files';
import { composeDocuments, parseYamlSyntax, resolveCore, type YamlScalar } from '@muster/files/yaml';
import { ConfigTextError } from '../syntax/mistake.ts';
import { toJsonNumber } from '../syntax/numbers.ts';
import type { ScalarNode } from '../syntax/syntax.ts';
import type { Tree } from '../syntax/tree.ts';

type Refuse = (problem: string) => never;

/** These are the spellings of YAML 1.1 that 1.2 reads in another way. */
const OLD_TRUE = /^(?:y|Y|yes|Yes|YES|on|On|ON)$/;
const OLD_FALSE = /^(?:n|N|no|No|NO|off|Off|OFF)$/;
const OLD_OCTAL = /^0[0-7_]+$/;
const OLD_NUMBER =
  /^(?:0b[01][01_]*|0x[\da-fA-F][\da-fA-F_]*|0|[1-9][\d_]*|\d[\d_]*\.[\d_]*(?:[eE][-+]\d+)?)$/;
const OLD_BASE_60 = /^[1-9]\d{0,20}(?::[0-5]?\d){1,20}$/;

/** Returns the values of the documents that have content. */
export function parseYaml(text: string): Tree[] {
  return explainMistakes(() => composeDocuments(parseYamlSyntax(text), { resolve: resolveScalar }));
}

export function explainMistakes<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof TextMistake ? new ConfigTextError(error.problem, error.line) : error;
  }
}

/** Follows YAML 1.2, unless the document begins with `%YAML 1.1`. Numbers keep their digits. */
export function resolveScalar(scalar: YamlScalar, refuse: Refuse): ScalarNode['value'] {
  const isOld = scalar.version === '1.1' && scalar.isImplicit;
  return (isOld ? resolveOld(scalar.text, refuse) : undefined) ?? resolveCore(scalar, refuse, toJsonNumber);
}

function resolveOld(text: string, refuse: Refuse): ScalarNode['value'] | undefined {
  if (OLD_TRUE.test(text) || OLD_FALSE.test(text)) return OLD_TRUE.test(text);

  const digits = respellNumber(text.replace(/^[-+]/, ''));
  if (digits === undefined) return undefined;

  const magnitude = toJsonNumber(digits.replaceAll('_', ''), refuse);
  return text.startsWith('-') ? toJsonNumber(`-${magnitude.text}`, refuse) : magnitude;
}

function respellNumber(unsigned: string): string | undefined {
  if (OLD_OCTAL.test(unsigned)) return `0o${unsigned}`;
  if (OLD_NUMBER.test(unsigned)) return unsigned;
  if (!OLD_BASE_60.test(unsigned)) return undefined;
  return String(unsigned.split(':').reduce((sum, part) => sum * 60n + BigInt(part), 0n));
}
