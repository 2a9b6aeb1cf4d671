/** Keeps `del` and `txn` from deleting the whole registry by mistake. */
import { KvError } from '@muster/contract';
import { coversRegistry, REGISTRY_KEYS, REGISTRY_PREFIX } from '@muster/services';
import type { RequestRange } from '../../client/key-range.ts';
import type { VerbCall } from '../../parser/command.ts';
import { badArgs } from '../../process/failure.ts';

/** Throws a `CommandFailure` if deleting one of the ranges would take the whole registry. A store without a registry has nothing to protect. */
export async function refuseRegistryDeletion(call: VerbCall, ranges: readonly RequestRange[]): Promise<void> {
  if (ranges.some(coversRegistry) && (await hasRegistry(call)))
    throw badArgs(
      `this would delete the whole registry: give a range that does not cover ${REGISTRY_PREFIX}, or confirm with del --all`,
    );
}

/** The result is false for a user who may not read the registry, so that the store itself answers the deletion. */
async function hasRegistry(call: VerbCall): Promise<boolean> {
  try {
    const { count } = await call.send((api, options) =>
      api.range({ ...REGISTRY_KEYS, countOnly: true }, options),
    );
    return count > 0;
  } catch (error) {
    if (KvError.from(error).code === 'PERMISSION_DENIED') return false;
    throw error;
  }
}
