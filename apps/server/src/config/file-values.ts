/** Spells the values of a member's file as flags. etcd reads the file as YAML 1.1, with Go's forms of numbers. */

import type { YamlScalar } from '@muster/files/yaml';
import { parseBoolean, parseDelay, parseDuration, parsePositiveDuration } from '@muster/process/flag-values';
import { FLAGS, type FlagName } from './flag-table.ts';

const TRUE = /^(?:y|yes|on)$/i;
const FALSE = /^(?:n|no|off)$/i;
const INTEGER = /^([-+]?)(0x[\da-f]+|0o?[0-7]+|0b[01]+|0|[1-9]\d*)$/i;
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i;

const DURATION_PARSERS: readonly unknown[] = [parseDuration, parsePositiveDuration, parseDelay];

/** For these, etcd takes 0 to mean the default. */
const DEFAULTED_BY_ZERO: readonly FlagName[] = [
  'auth-token-ttl',
  'self-signed-cert-validity',
  'snapshot-catchup-entries',
  'snapshot-count',
  'warning-unary-request-duration',
  'watch-progress-notify-interval',
];

/** What fits no rule stays as it is written, for the flag's parser to check. */
export function toFlagText(name: FlagName, { text, isImplicit }: YamlScalar): string {
  const { parse, fallback } = FLAGS[name];
  if (name === 'log-level') return text.toLowerCase().replace(/^warning$/, 'warn');
  if (parse === parseBoolean) return text.replace(TRUE, 'true').replace(FALSE, 'false');

  const number = isImplicit && typeof parse(fallback) === 'number' ? parseWholeNumber(text) : undefined;
  if (number === undefined) return text;
  if (number === 0n && DEFAULTED_BY_ZERO.includes(name)) return fallback;

  if (DURATION_PARSERS.includes(parse)) return `${number}ns`;

  // People write the largest integer to mean no limit.
  return String(Math.min(Number(number), Number.MAX_SAFE_INTEGER));
}

/** A leading zero means octal, and `8e9` is a whole number too. */
function parseWholeNumber(written: string): bigint | undefined {
  const text = written.replace(/(?!^)_/g, '');
  const [, sign, digits] = INTEGER.exec(text) ?? [];
  if (digits) return BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
  return FLOAT.test(text) && Number.isInteger(Number(text)) ? BigInt(Number(text)) : undefined;
}
