/** Catches mistakes in options that the registry could not detect. */
import { type Duration, durationMs } from '../../core/duration.ts';
import { MusterError } from '../../core/errors.ts';
import type { InstanceDescription } from '../../services/services.ts';

/** A smaller number was almost certainly meant as seconds. */
const NUMBER_MIN_MS = 100;

/**
 * Converts a fixed setting to milliseconds, and rejects numbers that look like seconds. 0 and strings such as `5ms` are
 * accepted. Do not use it for computed timeouts, which can be small.
 */
export function settingMs(value: Duration, option: string): number {
  const ms = durationMs(value, option);
  if (typeof value !== 'number' || value === 0 || value >= NUMBER_MIN_MS) return ms;
  const expected = `expected at least ${NUMBER_MIN_MS}, as numbers are milliseconds`;
  throw new MusterError('BAD_REQUEST', `${option}: ${expected}, got ${value}: for seconds write '${value}s'`);
}

/** Works like `settingMs`, but also rejects 0. */
export function intervalMs(value: Duration, option: string): number {
  const ms = settingMs(value, option);
  if (ms >= 1) return ms;
  throw new MusterError(
    'BAD_REQUEST',
    `${option}: expected a time such as '5s', got ${JSON.stringify(value)}`,
  );
}

export function checkDescription(call: string, { tags, metadata }: InstanceDescription): void {
  const isList = tags === undefined || Array.isArray(tags);
  if (isList && (metadata === undefined || (typeof metadata === 'object' && !Array.isArray(metadata))))
    return;
  const [option, example, got] = isList
    ? ['metadata', "{ team: 'blue' }", metadata]
    : ['tags', "['blue']", tags];
  const text = `${call}: ${option}: expected a value such as ${example}, got ${JSON.stringify(got)}`;
  throw new MusterError('BAD_REQUEST', text);
}

/** The registry checks names and ids, but never sees these: they vanish from the path of a URL. */
export function checkSegment(option: string, text: string | undefined): void {
  if (text !== '' && text !== '.' && text !== '..') return;
  throw new MusterError(
    'BAD_REQUEST',
    `${option}: expected text that begins with a letter or a digit; got "${text}"`,
  );
}
