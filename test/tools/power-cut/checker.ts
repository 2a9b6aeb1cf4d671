/** What must be found after a cut, and what must not. */
import type { Claims } from './claims.ts';
import type { Outcome, Recovered } from './recovery.ts';
import type { Reference } from './reference.ts';
import type { StoreModel } from './store-model.ts';

export type Fault = 'refused' | 'lost' | 'torn';
export type Finding = { readonly fault: Fault; readonly text: string };

export type Truth = Reference & Pick<StoreModel, 'keysAt' | 'revoked'>;

/** What is wrong with what was found, or `undefined`. */
export function check(outcome: Outcome, claims: Claims, truth: Truth): Finding | undefined {
  if ('refused' in outcome) return { fault: 'refused', text: outcome.refused };
  const lost = lossOf(outcome, claims, truth);
  if (lost !== undefined) return { fault: 'lost', text: lost };
  const torn = tearOf(outcome, truth);
  return torn === undefined ? undefined : { fault: 'torn', text: torn };
}

function lossOf(found: Recovered, claims: Claims, { revoked }: Truth): string | undefined {
  const { applied, hardState } = found;
  if (applied.revision < claims.revision)
    return `revision ${claims.revision} was acknowledged, ${applied.revision} is the newest`;
  if (Math.max(found.lastIndex, applied.index) < claims.index)
    return `entry ${claims.index} was acknowledged, the log ends at ${found.lastIndex}`;
  if (hardState.term < claims.term) return `term ${claims.term} was spoken of, it is ${hardState.term}`;
  if (hardState.term === claims.term && claims.vote !== '0' && hardState.vote !== claims.vote)
    return `the vote of term ${claims.term} was for ${claims.vote}, it is for ${hardState.vote}`;
  const promised = claims.revision > 0 || claims.index > 0 || claims.term > 0;
  if (promised && !found.hasIdentity) return 'the member does not know who it is';
  const leases = new Set(applied.leases);
  for (const id of claims.leases) {
    const gone = (revoked.get(id) ?? Number.POSITIVE_INFINITY) <= applied.revision;
    if (!gone && !leases.has(id)) return `lease ${id} was granted and is not there`;
  }
  for (const id of applied.leases) {
    const at = revoked.get(id);
    if (at !== undefined && at <= applied.revision)
      return `lease ${id} was revoked at revision ${at} and is there at ${applied.revision}`;
  }
  return undefined;
}

function tearOf(found: Recovered, truth: Truth): string | undefined {
  const { stored, applied } = found;
  for (const { what, point } of [
    { what: 'LMDB', point: stored },
    { what: 'the state', point: applied },
  ]) {
    const expected = truth.hashes.get(point.index);
    if (point.index === 0 && truth.beginnings.includes(point.hash)) continue;
    if (expected === undefined) return `${what} stands at index ${point.index}, which was never written`;
    if (point.hash !== expected)
      return `${what} at index ${point.index} is not what ${point.index} entries make`;
  }
  for (const [index, term, hash] of found.entries) {
    const entry = truth.entries.get(index);
    if (!entry) return `entry ${index} was never written`;
    if (entry.term === term && entry.hash !== hash) return `entry ${index} is another one`;
  }
  const keys = truth.keysAt.get(applied.revision);
  if (keys === undefined) return `nobody was ever told of revision ${applied.revision}`;
  if (keys !== applied.keys)
    return `at revision ${applied.revision} clients see something else than was written`;
  return undefined;
}
