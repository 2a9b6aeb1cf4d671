/**
 * Permission checks (docs/internals/etcd-behaviour.md#permissions), run when a request arrives and again when it is
 * applied.
 */

import { hex, IntegerMap, mark, type Steps, utf8Text, utf8TextOrUndefined } from '@muster/base';
import { idToHex, KvError, suggestAccessLine } from '@muster/contract';
import type { Identity, Principal } from '../api/call.ts';
import type { LeaseTxnRequest, PutRequest, RequestOp, TxnRequest } from '../api/types.ts';
import type { Command } from '../commands/commands.ts';
import type { LeaseTable } from '../lease/lease-table.ts';
import { toTxn } from '../txn/lease-txn.ts';
import type { AuthStore } from './auth-store.ts';
import { ALL_PERMISSIONS, type KeyPermissions } from './key-permissions.ts';

/** The check of a lease reads this many keys in a row before it skips ahead, since a seek costs as much as several. */
const LEASE_BATCH = 8;
const LOWEST_KEY = new Uint8Array(1);

/** Returns `undefined` if nothing is restricted. Throws `USER_EMPTY`, `AUTH_OLD_REVISION` or `PERMISSION_DENIED`. */
function permissionsOf(auth: AuthStore, origin: Principal): KeyPermissions | undefined {
  if (!auth.enabled || origin === 'internal') return undefined;
  if (origin === 'anonymous') throw new KvError('USER_EMPTY');
  if (origin.authRevision !== auth.revision) {
    mark('kv: permissions-changed-since-a-caller-was-known');
    throw new KvError('AUTH_OLD_REVISION');
  }
  const permissions = auth.permissionsOf(origin.username);
  if (permissions === undefined) throw denied('there is no such user any more');
  return permissions;
}

/** Throws if authentication is on and the origin is not a valid user; see `permissionsOf`. */
export function checkUser(auth: AuthStore, origin: Principal): void {
  permissionsOf(auth, origin);
}

/** Throws unless the origin holds the role root. */
export function checkRoot(auth: AuthStore, origin: Principal): void {
  if (permissionsOf(auth, origin) === undefined) return;
  if (!auth.isRoot((origin as Identity).username)) throw denied('this requires the root role');
}

export function checkRead(auth: AuthStore, origin: Principal, key: Uint8Array, rangeEnd?: Uint8Array): void {
  requireRead(permissionsOf(auth, origin), key, rangeEnd);
}

type Batches = (keyBytes: number) => Iterable<readonly Uint8Array[]>;

/**
 * Requires read permission on every key, as granted at the time of the call. Each batch is a step, and `batches` may cut
 * each key to the given number of bytes.
 */
export function checkReadAll(auth: AuthStore, origin: Principal, batches: Batches): Steps<void> {
  return requireReadAll(permissionsOf(auth, origin), batches);
}

function* requireReadAll(permissions: KeyPermissions | undefined, batches: Batches): Steps<void> {
  if (permissions === undefined || permissions === ALL_PERMISSIONS) return;
  let isFirst = true;
  for (const keys of batches(permissions.keyBytes)) {
    if (!isFirst) yield;
    isFirst = false;
    for (const key of keys) {
      // The message must not reveal the key.
      if (
        !permissions.mayRead(key.length > permissions.keyBytes ? key.subarray(0, permissions.keyBytes) : key)
      )
        throw denied('there are keys on leases that this user may not read');
    }
  }
}

/** Requires write permission on all keys of a lease, in order to renew it, revoke it or attach another key. */
export function checkLease(auth: AuthStore, origin: Principal, leases: LeaseTable, id: bigint): void {
  const permissions = permissionsOf(auth, origin);
  if (permissions !== undefined) requireLease(permissions, leases, id);
}

export function checkTxn(auth: AuthStore, origin: Principal, leases: LeaseTable, txn: TxnRequest): void {
  const permissions = permissionsOf(auth, origin);
  if (permissions !== undefined) requireTxn(permissions, leases, txn);
}

/** The lease that a lease transaction grants has no keys yet, and the one that it releases has none left, so neither needs a permission. */
function checkLeaseTxn(
  auth: AuthStore,
  origin: Principal,
  leases: LeaseTable,
  leaseTxn: LeaseTxnRequest,
): void {
  const permissions = permissionsOf(auth, origin);
  if (permissions === undefined) return;

  const checked = new IntegerMap<bigint, true>();
  if (leaseTxn.grant) checked.set(leaseTxn.grant.id, true);
  requireTxn(permissions, leases, toTxn(leaseTxn), checked);
}

/** Throws if the origin is not permitted to run the command. Any kind that is not listed requires the root role. */
export function checkCommand(auth: AuthStore, origin: Principal, leases: LeaseTable, command: Command): void {
  if (!auth.enabled || origin === 'internal') return;
  switch (command.type) {
    case 'put':
    case 'deleteRange': {
      const permissions = permissionsOf(auth, origin);
      return permissions && requireOp(permissions, leases, command);
    }
    case 'txn':
      return checkTxn(auth, origin, leases, command.txn);
    case 'leaseTxn':
      return checkLeaseTxn(auth, origin, leases, command.leaseTxn);
    case 'leaseRevoke':
    case 'leaseRevokeUnused':
      return checkLease(auth, origin, leases, command.id);
    case 'leaseGrant':
    case 'noop':
      return checkUser(auth, origin);
    case 'authenticate':
      // The proposing member has verified the password.
      return;
    default:
      return checkRoot(auth, origin);
  }
}

/** `checked` holds the leases that earlier puts of the same transaction have passed. */
function requirePut(
  permissions: KeyPermissions,
  leases: LeaseTable,
  { key, lease = 0n, prevKv }: PutRequest,
  checked?: IntegerMap<bigint, true>,
): void {
  requireWrite(permissions, key);
  if (lease !== 0n && !checked?.has(lease)) {
    requireLease(permissions, leases, lease);
    checked?.set(lease, true);
  }
  if (prevKv) requireRead(permissions, key);
}

/** Checks all compares and both branches at any depth. Otherwise a denial would reveal which branch was chosen. */
function requireTxn(
  permissions: KeyPermissions,
  leases: LeaseTable,
  txn: TxnRequest,
  checked = new IntegerMap<bigint, true>(),
): void {
  for (const { key, rangeEnd } of txn.compare) requireRead(permissions, key, rangeEnd);
  for (const op of txn.success) requireOp(permissions, leases, op, checked);
  for (const op of txn.failure) requireOp(permissions, leases, op, checked);
}

function requireOp(
  permissions: KeyPermissions,
  leases: LeaseTable,
  op: RequestOp,
  checked?: IntegerMap<bigint, true>,
): void {
  switch (op.type) {
    case 'range':
      return requireRead(permissions, op.range.key, op.range.rangeEnd);
    case 'put':
      return requirePut(permissions, leases, op.put, checked);
    case 'deleteRange': {
      const { key, rangeEnd, prevKv } = op.deleteRange;
      requireWrite(permissions, key, rangeEnd);
      if (prevKv) requireRead(permissions, key, rangeEnd);
      return;
    }
    case 'txn':
      return requireTxn(permissions, leases, op.txn, checked);
    case 'none':
      return;
  }
}

type Access = {
  readonly type: 'read' | 'write';
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
};

/** Lists the permissions on keys that `requireOp` asks for, to explain a refusal. */
export function listAccesses(op: RequestOp | Extract<Command, { readonly type: 'leaseTxn' }>): Access[] {
  if (op.type === 'leaseTxn') return listAccesses({ type: 'txn', txn: toTxn(op.leaseTxn) });
  if (op.type === 'none') return [];
  if (op.type === 'range') return [{ ...op.range, type: 'read' }];
  if (op.type === 'txn') {
    const { compare, success, failure } = op.txn;
    const reads = compare.map(({ key, rangeEnd }) => ({ type: 'read', key, rangeEnd }) as const);
    return [...reads, ...[...success, ...failure].flatMap(listAccesses)];
  }
  const write = op.type === 'put' ? op.put : op.deleteRange;
  return (write.prevKv ? (['write', 'read'] as const) : (['write'] as const)).map((type) => ({
    ...write,
    type,
  }));
}

/** Skips the ranges that the user may write, so the cost depends on the user's permissions and not on the lease's size. */
function requireLease(permissions: KeyPermissions, leases: LeaseTable, id: bigint): void {
  for (let from = permissions.nextUnwritable(LOWEST_KEY); from !== undefined;) {
    const { keys, next } = leases.keyBatch(id, LEASE_BATCH, from, permissions.keyBytes);
    from = next && permissions.nextUnwritable(next);
    if (keys.every((key) => permissions.mayWrite(key))) continue;
    // The message must not reveal the keys or their owners.
    throw denied(
      `lease ${idToHex(id)} has keys on it that this user may not write: expected another lease id, or none, or a role ` +
        'that may write all of its keys',
    );
  }
}

function requireRead(permissions: KeyPermissions | undefined, key: Uint8Array, rangeEnd?: Uint8Array): void {
  if (permissions !== undefined && !permissions.mayRead(key, rangeEnd))
    throw deniedKeys('read', key, rangeEnd);
}

function requireWrite(permissions: KeyPermissions, key: Uint8Array, rangeEnd?: Uint8Array): void {
  if (!permissions.mayWrite(key, rangeEnd)) throw deniedKeys('write', key, rangeEnd);
}

/** The message may show these keys, because the caller supplied them. */
function deniedKeys(what: 'read' | 'write', key: Uint8Array, rangeEnd: Uint8Array | undefined): KvError {
  const keys =
    rangeEnd === undefined ? keyText(key) : `all keys from ${keyText(key)} to ${keyText(rangeEnd)}`;
  const line = suggestAccessLine(what, utf8Text(key.subarray(0, 2 * SHOWN_BYTES)));
  return denied(
    `this user may not ${what} ${keys}: ask root to grant a role with that permission, or to add to the access file ${line}`,
  );
}

const SHOWN_BYTES = 100;

function keyText(key: Uint8Array): string {
  return JSON.stringify(
    utf8TextOrUndefined(key.subarray(0, SHOWN_BYTES)) ?? hex(key.subarray(0, SHOWN_BYTES)),
  );
}

function denied(detail: string): KvError {
  return new KvError('PERMISSION_DENIED', { detail });
}
