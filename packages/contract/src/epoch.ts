import { idToHex } from './json/json-codec.ts';

/**
 * Returns the id of the store that a revision belongs to. Revisions, cursors and ETags are meaningless in another
 * store, which reuses the same numbers. etcd has no epoch, so its cluster id is used instead, although a cluster that
 * is recreated with the same flags gets the same id.
 */
export function formatEpoch({
  epoch,
  clusterId,
}: {
  readonly epoch?: string | undefined;
  readonly clusterId: bigint;
}): string {
  return epoch ?? idToHex(clusterId);
}

/**
 * Muster's own metadata, which etcd's clients do not send and other servers ignore. A client that sends it gets the
 * store's epoch (`formatEpoch`) back under the same name. If its value is an epoch, only that store accepts the call.
 */
export const EPOCH_METADATA = 'muster-epoch';
/** A client that has sent `EPOCH_METADATA` finds here, percent-encoded, why its login or permission was refused, or why the member is not capable. */
export const DETAIL_METADATA = 'muster-detail';
export const ANY_EPOCH = '?';
