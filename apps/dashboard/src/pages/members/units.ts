const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Returns `1,234`, `12.3` or `0.12`. */
export const rounded = (value: number): string =>
  value.toLocaleString('en-US', { maximumFractionDigits: value < 10 ? 2 : value < 100 ? 1 : 0 });

export const milliseconds = (ms: number): string => `${rounded(ms)} ms`;

/** Returns `1.5 MiB`. */
export function bytes(value: number): string {
  const power = UNITS.findLastIndex((_, index) => index === 0 || value >= 1024 ** index);
  return `${rounded(value / 1024 ** power)} ${UNITS[power]}`;
}
