import { constants } from 'node:os';
import type { Signal } from '@muster/supervisor';

/** Takes `SIGINT`, `INT` or `2`, as Docker does. */
export function parseSignal(text: string): Signal | undefined {
  const word = text.toUpperCase();
  const found = Object.entries(constants.signals).find(([name, number]) =>
    [name, name.slice('SIG'.length), `${number}`].includes(word),
  );
  return found?.[0] as Signal | undefined;
}
