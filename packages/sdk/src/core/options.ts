import { nearest } from '@muster/base';
import { MusterError } from './errors.ts';
import { SELECTION_BYTES_MAX } from './limits.ts';

/** Lists the options of a call. The compiler reports any that are missing. */
type Names<T> = { readonly [name in keyof Required<T>]: 1 };

/** Throws on an unknown option, which plain JavaScript would otherwise ignore silently. */
export function checkOptions<T extends object>(call: string, options: T, names: Names<T>): void {
  for (const name of Object.keys(options)) checkName(`${call} has no option`, name, Object.keys(names));
}

/** Throws on an unknown event, whose listener would never be called. */
export function checkEvent(emitter: string, event: string, ...known: readonly string[]): void {
  checkName(`${emitter} has no event`, event, known);
}

function checkName(lacks: string, name: string, known: readonly string[]): void {
  if (known.includes(name)) return;
  const near = nearest(name, known);
  throw new MusterError('BAD_REQUEST', `${lacks} ${name}${near ? `: did you mean ${near}?` : ''}`);
}

/** Leaves out the members that are `undefined`, which would otherwise override defaults and show up in comparisons. */
export function omitUndefined<T extends object>(members: T): Defined<T> {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined)) as Defined<T>;
}

type Defined<T> = { [K in keyof T]?: Exclude<T[K], undefined> };

/** Throws `BAD_REQUEST` if the selection's JSON exceeds `SELECTION_BYTES_MAX`, which would stop the client's other watches. */
export function checkWatchable(...selection: readonly unknown[]): void {
  if (new Blob([JSON.stringify(selection)]).size > SELECTION_BYTES_MAX)
    throw new MusterError('BAD_REQUEST', 'expected a name or key under 60 kB to watch');
}
