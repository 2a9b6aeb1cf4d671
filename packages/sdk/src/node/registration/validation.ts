/** Catches mistakes in options before anything is sent. */
import { FieldError } from '@muster/contract';
import { type Duration, durationMs } from '../../core/duration.ts';
import { MusterError } from '../../core/errors.ts';

/** A smaller number was almost certainly meant as seconds. */
const NUMBER_MIN_MS = 100;

/**
 * Converts a fixed setting to milliseconds, and rejects numbers that look like seconds. 0 and strings such as `5ms` are
 * accepted. Do not use it for computed timeouts, which can be small.
 */
export function settingMs(value: Duration | number, option: string): number {
  const ms = durationMs(value, option);
  if (typeof value !== 'number' || value === 0 || value >= NUMBER_MIN_MS) return ms;
  const expected = `expected at least ${NUMBER_MIN_MS}, as numbers are milliseconds`;
  throw new MusterError('BAD_REQUEST', `${option}: ${expected}, got ${value}: for seconds write '${value}s'`);
}

/** Works like `settingMs`, but also rejects 0. */
export function intervalMs(value: Duration | number, option: string): number {
  const ms = settingMs(value, option);
  if (ms >= 1) return ms;
  throw new MusterError(
    'BAD_REQUEST',
    `${option}: expected a time such as '5s', got ${JSON.stringify(value)}`,
  );
}

/** Runs a check of the contract's schema, and throws its sentence as the SDK's BAD_REQUEST. */
export function validate<T>(check: () => T): T {
  try {
    return check();
  } catch (error) {
    throw error instanceof FieldError ? new MusterError('BAD_REQUEST', error.message) : error;
  }
}
