/**
 * The keys that a cluster's servers keep for themselves, which no copy reads or writes. Events and the versions of configurations name
 * revisions of their own store, and the destination's servers write their own. The source's gateways do not serve the destination.
 */
import { orElse, toSpan, utf8Text } from '@muster/base';
import { CONFIG_HEADS_PREFIX, CONFIG_STORE_PREFIX, isOnlyAdopted } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { EVENTS_SPAN, GATEWAYS_SPAN } from '@muster/services';

const SPANS = [EVENTS_SPAN, GATEWAYS_SPAN, toSpan(CONFIG_STORE_PREFIX)];

export const isCopied = (key: Uint8Array): boolean =>
  !SPANS.some((span) => Buffer.compare(span.key, key) <= 0 && Buffer.compare(key, span.rangeEnd) < 0);

/** Returns `NAMESPACE/NAME` if the key is the head of a layer. At most its value arrives, as a plain key under `config/`. */
export function findLostLayer({ key, value }: KeyValue): string | undefined {
  const text = utf8Text(key);
  if (!text.startsWith(CONFIG_HEADS_PREFIX)) return undefined;

  const head = orElse(() => JSON.parse(utf8Text(value)), undefined);
  const exists = head?.current && !head.current.deleted && !isOnlyAdopted(head.current, head);
  return exists ? text.slice(CONFIG_HEADS_PREFIX.length) : undefined;
}
