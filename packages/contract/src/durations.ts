import { readDurationMs } from '@muster/base';

/** A duration in a request or a stored document has at most twelve digits and three decimals. */
const TOO_MANY_DIGITS = /\d{13}|\.\d{4}/;

/** Milliseconds of `500ms`, `30s`, `1.5m`, `1h`; `undefined` for anything else. Rounded up to a whole number. */
export function parseDurationMs(text: string): number | undefined {
  const ms = readDurationMs(text);
  return ms === undefined || TOO_MANY_DIGITS.test(text) ? undefined : Math.ceil(ms);
}

/** Parses a duration or a count of seconds into whole seconds, rounded up. Returns `undefined` if invalid. */
export function parseSeconds(value: string | number): number | undefined {
  if (typeof value === 'string' && /^[0-9]{1,10}$/.test(value)) return Number(value);
  if (typeof value === 'number') return Number.isSafeInteger(value) && value >= 0 ? value : undefined;
  const ms = parseDurationMs(value);
  return ms === undefined ? undefined : Math.ceil(ms / 1000);
}
