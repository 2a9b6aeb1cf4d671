/** This module computes what a majority of the voters has reached or decided. */
import type { NodeId } from './protocol/messages.ts';

type VoteResult = 'won' | 'lost' | 'pending';

export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

const scratch: number[] = [];

/** Returns the greatest value that a majority of `members` has reached. There must be at least one member. */
export function majorityValue<T>(members: readonly T[], value: (member: T) => number): number {
  const n = members.length;
  // Insertion sort, ascending: groups are small, and this runs for every acknowledgement.
  for (let i = 0; i < n; i++) {
    const v = value(members[i] as T);
    let at = i;
    for (; at > 0 && (scratch[at - 1] as number) > v; at--) scratch[at] = scratch[at - 1] as number;
    scratch[at] = v;
  }
  return scratch[n - majority(n)] as number;
}

export function voteResult(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  let yes = 0;
  let open = 0;
  for (const id of voters) {
    const vote = votes.get(id);
    if (vote === undefined) open++;
    else if (vote) yes++;
  }
  const needed = majority(voters.length);
  if (yes >= needed) return 'won';
  return yes + open >= needed ? 'pending' : 'lost';
}
