/** Tells who has written a layer, so that an `apply` can keep to its own. */
import type { LayerId } from './layer-id.ts';
import type { LayerVersion } from './records.ts';
import { type ConfigTable, findCandidate } from './table.ts';

/** Where the text of a layer has come from. */
export type Provenance = {
  /** The version of the layer's open change, or else the promoted one. It may be a deletion. */
  readonly latest: LayerVersion;
  /** An `apply` has written the layer, and none has deleted it since. */
  readonly isApplied: boolean;
  /** The owner that this `apply` has named, if any. */
  readonly owner: string | undefined;
  /** `latest` is not what that `apply` has written, or no `apply` has written the layer. */
  readonly isByHand: boolean;
};

/** Returns `undefined` for a layer that has never had a value. */
export function findProvenance(table: ConfigTable, id: LayerId): Provenance | undefined {
  const open = table.findOpen(id);
  const candidate = open && findCandidate(open, id);
  const latest = candidate ?? table.getPromoted(id);
  if (!latest) return undefined;
  if (candidate?.applied) return { latest, isApplied: true, owner: candidate.owner, isByHand: false };

  const head = table.getHead(id);
  const isApplied = head?.applied !== undefined;
  const isByHand = !latest.applied && latest.sourceHash !== head?.applied;
  return { latest, isApplied, owner: isApplied ? head?.owner : undefined, isByHand };
}

const isLocalPath = (owner: string): boolean => owner.startsWith('file:');
const getLastSegment = (owner: string): string => owner.slice(owner.lastIndexOf('/') + 1);

/** Returns whether two owners are known to be different folders. A local path may be a copy of any folder that has its last segment. */
export function areOtherOwners(a: string | undefined, b: string | undefined): boolean {
  if (a === undefined || b === undefined || a === b) return false;

  const mayBeCopy = (isLocalPath(a) || isLocalPath(b)) && getLastSegment(a) === getLastSegment(b);
  return !mayBeCopy;
}
