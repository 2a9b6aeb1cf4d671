/**
 * The keys that a cluster's servers keep for themselves, which no copy reads or writes. Events are ordered by the revisions of
 * their own store, and the destination records its own. The source's gateways do not serve the destination.
 */
import { rawBytes } from '@muster/base';
import { EVENTS_SPAN, GATEWAYS_SPAN } from '@muster/registry';
import type { EtcdClient } from '../../client/connect.ts';
import { prefixRange } from '../../client/key-range.ts';
import type { KeyRange } from './source.ts';

const SPANS = [EVENTS_SPAN, GATEWAYS_SPAN];

const contains = (span: KeyRange, key: Uint8Array): boolean =>
  Buffer.compare(span.key, key) <= 0 && Buffer.compare(key, span.rangeEnd) < 0;

export const isCopied = (key: Uint8Array): boolean => !SPANS.some((span) => contains(span, key));

/** Counts the keys with a prefix for which `isCopied` holds. */
export async function countCopied(client: EtcdClient, text: string, signal: AbortSignal): Promise<number> {
  const prefix = rawBytes(text);
  if (!isCopied(prefix)) return 0;
  const read = (span: KeyRange, revision = 0) =>
    client.api.range({ ...span, revision, countOnly: true }, client.options(signal));
  let { count, header } = await read(prefixRange(text));
  for (const span of SPANS)
    if (Buffer.compare(span.key.subarray(0, prefix.length), prefix) === 0)
      count -= (await read(span, header.revision)).count;
  return count;
}
