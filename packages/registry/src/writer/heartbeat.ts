/** The renewal of a registration by its owner, which may also report its health and its load. */

import { type Heartbeat, leaseIdFromHex } from '@muster/contract';
import type { KeyValue, RangeRequest } from '@muster/kv';
import { checkWellFormed, decodeStored, type StoredInstance } from '@muster/services';
import { diffHeartbeat, updateDocument } from '../store/instances.ts';
import { awaitNextAttempt, type InstanceWrite, putIf, readInstance } from './compare-and-set.ts';
import { removeIfMisleading } from './deregister.ts';
import { expired, takenOver, takesNoLease } from './errors.ts';
import { renewIfLate } from './leases.ts';
import type { Registered } from './register.ts';

/** See `Registry.heartbeat`. At the leader, a heartbeat that reports nothing is one local read, which also renews the lease. */
export async function heartbeat(change: InstanceWrite, beat: Heartbeat): Promise<Registered> {
  const { context, writer, name, key, call } = change;
  checkWellFormed(beat);
  const own = beat.leaseId === undefined ? undefined : leaseIdFromHex(beat.leaseId);
  const hasReport = (beat.health ?? beat.load) !== undefined;
  // Lease 0 belongs to nobody, but would stand for any lease in the read.
  const read = writer.isMember && own !== 0n ? { key, keysOnly: !hasReport, renewLease: own ?? 0n } : { key };

  for (let attempt = 0; ; await awaitNextAttempt(change, attempt++)) {
    const { header, kvs, renewedSeconds } = await renewIfLate(change, own, readAndRenew(change, read));
    const kv = kvs[0];
    if (!kv) throw expired(name);
    if (kv.lease === 0n) throw (await isPermanent(change)) ? takesNoLease(name) : expired(name);
    if (own !== undefined && own !== kv.lease) throw takenOver(name, kv.lease);

    const ttlSeconds =
      renewedSeconds ?? (await context.api.leaseKeepAlive({ id: kv.lease }, call)).ttlSeconds;
    if (ttlSeconds <= 0) throw expired(name);

    const registered = { header, created: false, lease: kv.lease, ttlSeconds, modRevision: kv.modRevision };
    const outcome = hasReport ? await storeReport(change, beat, kv) : undefined;
    if (outcome === undefined) return registered;
    if (typeof outcome !== 'string')
      return { ...registered, header: outcome.header, modRevision: outcome.revision };
  }
}

/**
 * Reads the instance's key linearizably, unless this member's own copy has been enough to renew its lease. A refusal must not
 * go by that copy. Nor must a report, which is dropped if the document has it already.
 */
async function readAndRenew({ context, writer, call }: InstanceWrite, read: RangeRequest) {
  if (read.keysOnly) {
    await writer.heartbeats.join();
    const local = await context.api.range({ ...read, serializable: true }, call).catch(() => undefined);
    if (local?.renewedSeconds) return local;
  }
  return await context.api.range(read, call);
}

async function isPermanent(change: InstanceWrite): Promise<boolean> {
  const { kv } = await readInstance(change);
  await change.context.yieldToParse(kv, change.call);
  return kv?.lease === 0n && decodeStored(kv.value)?.permanent === true;
}

/** Resolves as `putIf` does, or with `undefined` if the report is not worth a write. Only the current document shows that. */
async function storeReport(change: InstanceWrite, beat: Heartbeat, kv: KeyValue) {
  const { context, call } = change;
  await context.yieldToParse(kv, call);
  const before = decodeStored(kv.value);
  const news = before && diffHeartbeat(beat, before, context.clock);
  if (before === undefined || news === undefined) return undefined;

  const value = updateDocument(kv.value, before, news, context.clock);
  return putIf(change, kv, { value, ignoreLease: true }).catch((error) =>
    removeIfMisleading(change, error, kv, { ...before, ...news } as StoredInstance),
  );
}
