/** Returns `20,000`. */
export const number = (value: number): string => value.toLocaleString('en-US');

/** Returns `1 service` or `20,000 services`. */
export const count = (value: number, noun: string): string =>
  `${number(value)} ${noun}${value === 1 ? '' : 's'}`;

/** Returns a span of time in its largest whole unit, such as `3 min`. */
export function duration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)} min`;
  return seconds < 2 * 86_400 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} days`;
}

/** Returns `1,234`, `12.3` or `0.12`. */
export const rounded = (value: number): string =>
  value.toLocaleString('en-US', { maximumFractionDigits: value < 10 ? 2 : value < 100 ? 1 : 0 });

export const milliseconds = (ms: number): string =>
  ms < 1000 ? `${rounded(ms)} ms` : `${rounded(ms / 1000)} s`;

/** Returns `31 %` or `0.04 %` for a share between 0 and 1. */
export const percent = (share: number): string =>
  `${(100 * share).toLocaleString('en-US', { maximumSignificantDigits: 2 })}\u00a0%`;

/** Returns `20:41:03` in the reader's time zone, for seconds since 1970. */
export const clockTime = (seconds: number): string => new Date(seconds * 1000).toLocaleTimeString('en-GB');

const NAMES_SHOWN = 3;
const LIST = new Intl.ListFormat('en-GB');

/** Returns `a, b, c and 5 more`. */
export function listSome(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN;
  return LIST.format(more > 1 ? [...names.slice(0, NAMES_SHOWN), `${more} more`] : names);
}
