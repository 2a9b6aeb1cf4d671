import { prefixEnd, rawBytes } from '@muster/base';
import { badArgs } from '../process/failure.ts';

const FROM_HERE = Uint8Array.of(0);

export type RequestRange = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

/** Builds a range from the arguments as etcdctl does. With --prefix or --from-key, an empty key means all keys. */
export function parseKeyRange(
  args: readonly string[],
  flags: { readonly prefix: boolean; readonly 'from-key': boolean },
): RequestRange {
  if (flags.prefix && flags['from-key']) {
    throw badArgs('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  }
  const [first = '', end] = args;
  if (end !== undefined && (flags.prefix || flags['from-key'])) {
    throw badArgs('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  }
  if (flags.prefix) return prefixRange(first);
  const key = rawBytes(first);
  if (flags['from-key']) return { key: key.length === 0 ? FROM_HERE : key, rangeEnd: FROM_HERE };
  return end === undefined ? { key } : { key, rangeEnd: rawBytes(end) };
}

/** The empty prefix selects all keys. */
export function prefixRange(prefix: string): Required<RequestRange> {
  const key = rawBytes(prefix);
  return { key: key.length === 0 ? FROM_HERE : key, rangeEnd: prefixEnd(key) };
}
