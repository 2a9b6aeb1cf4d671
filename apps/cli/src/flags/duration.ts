import { goDurationMs } from '@muster/base';

/** Go's durations: as flags read them and as results print them. */
export type GoDuration = { readonly text: string; readonly ms: number };

/** Parses `1h2m3.5s`, `100ms` or `0`. Returns `undefined` for anything that is not a duration. */
export function parseDuration(text: string): GoDuration | undefined {
  const ms = goDurationMs(text);
  return ms === undefined ? undefined : { text, ms };
}

/** As Go prints a duration: `1.951539ms`, `2.5s`, `1m3s`. */
export function formatDuration(nanoseconds: number): string {
  if (nanoseconds === 0) return '0s';
  if (nanoseconds < 1e3) return `${nanoseconds}ns`;
  if (nanoseconds < 1e6) return `${trimmed(nanoseconds / 1e3, 3)}µs`;
  if (nanoseconds < 1e9) return `${trimmed(nanoseconds / 1e6, 6)}ms`;
  const seconds = nanoseconds / 1e9;
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor((seconds % 3600) / 60);
  const rest = `${trimmed(seconds - hours * 3600 - minutes * 60, 9)}s`;
  if (hours > 0) return `${hours}h${minutes}m${rest}`;
  return minutes > 0 ? `${minutes}m${rest}` : rest;
}

function trimmed(value: number, digits: number): string {
  return value.toFixed(digits).replace(/\.?0+$/, '');
}
