import { KvError } from '@muster/contract';
import {
  checkLease,
  checkRead,
  checkTxn,
  type EtcdApi,
  isReadOnlyTxn,
  isSerializableTxn,
  type KeyValue,
  needsDryRun,
  type Principal,
  type RangeRequest,
  type RangeResult,
  validateDeleteRange,
  validatePut,
  validateRange,
  validateTxnSteps,
  type WithHeader,
} from '@muster/kv';
import type { Member } from '../main-loop/member.ts';
import type { Calls, PermissionCheck } from './calls.ts';

/** etcd's KV service. Reads check permissions here; for writes `Calls.write` does, with kv's `checkCommand`. */
export function kvService(calls: Calls) {
  const { member } = calls;
  return {
    async range(request, options = {}) {
      validateRange(request);
      const { key, rangeEnd, serializable = false } = request;
      calls.admit(options, serializable);
      const check: PermissionCheck = (auth, origin) => checkRead(auth, origin, key, rangeEnd);
      const isShort = !rangeEnd?.length || (request.countOnly && request.uncounted);
      return await calls.permitRead(options, serializable, check, (origin) =>
        isShort
          ? readShort(member, request, origin)
          : calls.inSlices(options, (machine) => machine.rangeSteps(request)),
      );
    },

    /** Needs write access to the key and to all keys of its lease, and read access for `prevKv`. */
    async put(put, options = {}) {
      validatePut(put);
      const result = await calls.write({ type: 'put', put }, options, 'put');
      return calls.withHeader(result.put);
    },

    /** Needs write access to the range, and read access for `prevKv`. */
    async deleteRange(deleteRange, options = {}) {
      validateDeleteRange(deleteRange);
      const result = await calls.write({ type: 'deleteRange', deleteRange }, options, 'deleteRange');
      return calls.withHeader(result.deleteRange);
    },

    /** Needs the permissions for every compare and for every operation of both branches. */
    async txn(txn, options = {}) {
      const validated = calls.compute(options, validateTxnSteps(txn, member.limits.txnOpsMax));
      if (validated instanceof Promise) await validated;
      const check: PermissionCheck = (auth, origin) => checkTxn(auth, origin, member.machine.leases, txn);
      if (isReadOnlyTxn(txn)) {
        calls.admit(options);
        return calls.permitRead(options, isSerializableTxn(txn), check, () =>
          calls.inSlices(options, (machine) => machine.readTxnSteps(txn)),
        );
      }
      if (needsDryRun(txn)) {
        calls.admit(options);
        await calls.permitRead(options, true, check, () =>
          calls.inSlices(options, (machine) => machine.dryRunTxn(txn)),
        );
      }
      const result = await calls.write({ type: 'txn', txn }, options, 'txn');
      return calls.withHeader(result.txn);
    },

    /** Needs the role root. */
    async compact({ revision, physical = false }, options = {}) {
      await calls.write({ type: 'compact', revision, physical }, options, 'compact');
      if (physical) {
        await new Promise<void>((resolve) => member.compactions.whenDone(resolve));
        await new Promise<void>((resolve, reject) =>
          member.engine.flush((error) => (error ? reject(KvError.from(error)) : resolve())),
        );
      }
      return calls.withHeader({});
    },
  } satisfies Partial<EtcdApi>;
}

/** Answers a range that takes one step. */
function readShort(member: Member, request: RangeRequest, origin: Principal): WithHeader<RangeResult> {
  const { revision, kvs, more, count } = member.machine.range(request);
  const header = member.header(revision);
  const renewedSeconds = kvs[0] && renewWithRead(member, request, kvs[0], origin);
  return renewedSeconds
    ? { revision, kvs, more, count, header, renewedSeconds }
    : { revision, kvs, more, count, header };
}

/**
 * Follows `renewLease`, and returns the lease's TTL, or 0 if it was not renewed. A renewal needs a leader that a majority has
 * confirmed. A linearizable read has its read index for that. A serializable one needs a recent confirmation, and must see all
 * that is committed.
 */
function renewWithRead(
  member: Member,
  request: RangeRequest,
  { lease }: KeyValue,
  origin: Principal,
): number {
  const { renewLease, serializable, revision } = request;
  if (renewLease === undefined || revision || !member.lessor.primary) return 0;
  if (serializable && member.reads.recentIndex !== member.applied) return 0;
  if (lease === 0n || (renewLease !== 0n && renewLease !== lease)) return 0;
  try {
    checkLease(member.machine.auth, origin, member.machine.leases, lease);
  } catch {
    // The caller's own renewal reports the refusal.
    return 0;
  }
  return member.lessor.renewWithoutWrite(lease);
}
