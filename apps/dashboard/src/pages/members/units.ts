import { rounded } from '../../ui/format.ts';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Returns `1.5 MiB`. */
export function bytes(value: number): string {
  const power = UNITS.findLastIndex((_, index) => index === 0 || value >= 1024 ** index);
  return `${rounded(value / 1024 ** power)} ${UNITS[power]}`;
}
