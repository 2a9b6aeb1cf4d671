/**
 * The keys that a cluster's servers keep for themselves, which no copy reads or writes. Events are ordered by the revisions of
 * their own store, and the destination records its own. The source's gateways do not serve the destination.
 */
import { EVENTS_SPAN, GATEWAYS_SPAN } from '@muster/services';

const SPANS = [EVENTS_SPAN, GATEWAYS_SPAN];

export const isCopied = (key: Uint8Array): boolean =>
  !SPANS.some((span) => Buffer.compare(span.key, key) <= 0 && Buffer.compare(key, span.rangeEnd) < 0);
