/**
 * What a member and a restore must both derive from the flags. Ids are as etcd computes them
 * (docs/internals/etcd-behaviour.md#members), so that an operator's notes stay true.
 */
import { createHash } from 'node:crypto';

/** The first 8 bytes (big-endian) of SHA-1 over the sorted peer URLs and `token`: the cluster token, or a time. */
export function computeMemberId(peerUrls: readonly string[], token: string): bigint {
  return sha1Prefix([...peerUrls].sort().join('') + token);
}

/** First 8 bytes of SHA-1 over the sorted member ids, 8 bytes big-endian each. */
export function computeClusterId(memberIds: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * memberIds.length);
  const sorted = [...memberIds].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  for (const [i, id] of sorted.entries()) bytes.writeBigUInt64BE(id, 8 * i);
  return sha1Prefix(bytes);
}

function sha1Prefix(data: string | Uint8Array): bigint {
  return createHash('sha1').update(data).digest().readBigUInt64BE(0);
}
