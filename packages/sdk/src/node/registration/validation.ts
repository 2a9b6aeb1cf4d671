/** Catches mistakes in options before anything is sent. */
import { FieldError } from '@muster/services';
import { type Duration, durationMs } from '../../core/duration.ts';
import { MusterError } from '../../core/errors.ts';

/** Works like `durationMs`, but also rejects 0. */
export function intervalMs(value: Duration, option: string): number {
  const ms = durationMs(value, option);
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
