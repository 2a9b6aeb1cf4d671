import { readDurationMs } from '@muster/base';
import { MusterError } from './errors.ts';

/** A time with its unit, such as `'500ms'`, `'15s'`, `'2m'` or `'1h'`. Only 0 needs no unit. */
export type Duration = `${number}${'ms' | 's' | 'm' | 'h'}` | 0;

/**
 * Converts a duration to milliseconds. An invalid value throws `BAD_REQUEST` with the name of the option. So does a bare
 * number, which JavaScript reads as milliseconds and REST as seconds.
 */
export function durationMs(value: Duration, option: string): number {
  const ms = value === 0 ? 0 : readDurationMs(value);
  if (ms !== undefined) return ms;
  const count = /^[\d.]+$/.test(value as string) ? value : 15;
  throw new MusterError(
    'BAD_REQUEST',
    `${option}: expected a time with its unit, such as '${count}ms' or '${count}s'; got ${value}`,
  );
}

/** Prepares a duration for REST, which would take a bare number for seconds. Text is left to REST's own checks. */
export const formatDuration = (value: Duration | undefined, option: string): string | undefined =>
  typeof value === 'number' ? `${durationMs(value, option)}ms` : value;
