import { MusterError } from './errors.ts';

/** A time with its unit, such as `'500ms'`, `'15s'`, `'2m'` or `'1h'`. Only 0 needs no unit. */
export type Duration = `${number}${'ms' | 's' | 'm' | 'h'}` | 0;

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/**
 * Converts a duration to milliseconds. A bare number, which plain JavaScript can pass, counts milliseconds. An invalid value
 * throws `BAD_REQUEST` with the name of the option.
 */
export function durationMs(value: Duration | number, option: string): number {
  if (typeof value === 'number') {
    if (Number.isFinite(value) && value >= 0) return value;
  } else {
    const match = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(value);
    if (match) return Number(match[1]) * (UNIT_MS[match[2] as string] as number);
  }
  throw new MusterError(
    'BAD_REQUEST',
    `${option}: expected milliseconds or text such as 500ms, 15s or 2m; got ${JSON.stringify(value)}`,
  );
}

/** Writes a number of milliseconds as text, because REST would take it for seconds. */
export const formatDuration = <T>(value: T | number): T | string =>
  typeof value === 'number' ? `${Math.ceil(value)}ms` : value;
