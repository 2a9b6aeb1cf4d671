import { mark } from '@muster/base';
import type { HashKvResult } from '@muster/kv';
import type { NodeId } from '@muster/raft';

/** The hash that one member reported. */
export type MemberHash = { readonly member: NodeId; readonly result: HashKvResult };

/**
 * Returns the members whose hash differs from that of the cluster's majority. Without a majority it is unknown whose data
 * is correct, and as in etcd the result is member 0.
 */
export function mismatchedMembers(answers: readonly MemberHash[], clusterSize: number): readonly NodeId[] {
  const counts = new Map<number, number>();
  for (const { result } of answers) counts.set(result.hash, (counts.get(result.hash) ?? 0) + 1);
  if (counts.size < 2) return [];
  const [hash, count] = [...counts].sort((a, b) => b[1] - a[1])[0] as [number, number];
  if (count <= clusterSize / 2) {
    mark('member: nobody-can-say-whose-data-is-correct');
    return [0n];
  }
  return answers.filter(({ result }) => result.hash !== hash).map(({ member }) => member);
}
