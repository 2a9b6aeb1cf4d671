/** Imports the buckets of etcd's backend file into the tables of an engine. */
import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { concatBytes, crc32c, EMPTY_BYTES, hex, utf8Text } from '@muster/base';
import type { Engine, MemberInfo, Permission, TableRow } from '@muster/kv';
import {
  ALARM_TYPES,
  AUTH_META_KEY,
  alarmKey,
  attachmentKey,
  decodeHead,
  EPOCH_KEY,
  encodeAuthMeta,
  encodeAuthRole,
  encodeAuthUser,
  encodeChange,
  encodeEpochs,
  encodeHead,
  encodeLease,
  encodeMember,
  encodeStoreMeta,
  FIRST_REVISION,
  idKey,
  idOfKey,
  leaseOfAttachment,
  NEVER_COMPACTED,
  nextHead,
  PERMISSION_TYPES,
  type Revision,
  revisionKey,
  roleKey,
  SKIP_REVISIONS_KEY,
  STORE_META_KEY,
  userKey,
} from '@muster/kv/storage';
import { AlarmSchema, KeyValueSchema, LeaseSchema, RoleSchema, UserSchema } from './gen/backend_pb.js';

/** A larger revision or version means a damaged file. Further writes would also come close to unsafe integers. */
const COUNTER_MAX = 2 ** 52;
/** The buckets that identify a store's content. The others describe the member that wrote the file. */
const CONTENT: readonly string[] = ['key', 'lease', 'auth', 'authUsers', 'authRoles'];
/** Attachments collected before they are removed. */
const ORPHANS_AT_ONCE = 1000;

/** The bytes are not a valid etcd record. The message says what is wrong. */
export class BackendDamaged extends Error {
  override readonly name = 'BackendDamaged';
}

type ImportOptions = {
  /** Replaces the members listed in the file. */
  readonly members: readonly MemberInfo[];
  /** Added to the current revision, so that no revision means two things to those who watched the old cluster. */
  readonly bumpRevision?: number;
  /** Everything up to the current revision counts as compacted: watches that resume below it are told so. */
  readonly markCompacted?: boolean;
  /** The first leader chooses a revision that the old cluster cannot have reached, and compacts up to it. */
  readonly skipsRevisions?: boolean;
};

/**
 * Fills an empty engine. Buckets may come in any order, but each bucket's entries must be in key order. The caller may
 * commit between entries and must call `finish`. Throws `BackendDamaged` on content that etcd cannot have written.
 */
export class BackendImport {
  readonly #engine: Engine;
  #auth: TableRow[] = [];
  #last: Revision = { main: 0, sub: -1 };
  #finished = NEVER_COMPACTED;
  #scheduled = NEVER_COMPACTED;
  #checksum = 0;
  /** The number of entries added so far. */
  records = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  add(bucket: string, key: Uint8Array, value: Uint8Array): void {
    this.records++;
    if (CONTENT.includes(bucket)) this.#checksum = crc32c(value, crc32c(key, this.#checksum));
    switch (bucket) {
      case 'key':
        return this.#revision(parseRevisionKey(key), value);
      case 'lease':
        return this.#lease(value);
      case 'alarm':
        return this.#engine.put('alarms', alarmRecordKey(key), EMPTY_BYTES);
      case 'auth':
        this.#auth.push([key.slice(), value.slice()]);
        return;
      case 'authUsers':
        return this.#engine.put('auth', ...userRecord(value));
      case 'authRoles':
        return this.#engine.put('auth', ...roleRecord(value));
      case 'meta':
        return this.#meta(utf8Text(key), value);
      // Members and the cluster version are not imported: the new cluster has its own.
      default:
        return;
    }
  }

  /** Writes the remaining records and returns the store's current revision. */
  finish(options: ImportOptions): number {
    const state = authStateRecord(this.#auth);
    if (state) this.#engine.put('auth', ...state);
    for (const member of options.members) {
      this.#engine.put('members', idKey(member.id), encodeMember({ ...member, removed: false }));
    }
    this.#detachOrphans();
    const restored = Math.max(FIRST_REVISION, this.#last.main, this.#finished);
    const currentRevision = restored + (options.bumpRevision ?? 0);
    const scheduled = Math.max(this.#scheduled, this.#finished);
    const target = options.markCompacted ? currentRevision : scheduled;
    if (target > currentRevision) {
      throw new BackendDamaged(
        `compacted at revision ${target}, but the newest revision is ${currentRevision}`,
      );
    }
    if (currentRevision > COUNTER_MAX) {
      throw new BackendDamaged(`revision ${currentRevision} is too large`);
    }
    const isDone = target === this.#finished;
    const cursor = { main: Math.max(0, this.#finished), sub: 0 };
    this.#engine.put(
      'meta',
      STORE_META_KEY,
      encodeStoreMeta({
        putTotal: 0,
        currentRevision,
        compactRevision: target,
        finishedRevision: this.#finished,
        compaction: isDone ? undefined : { target, cursor },
      }),
    );
    if (options.skipsRevisions) this.#engine.put('meta', SKIP_REVISIONS_KEY, EMPTY_BYTES);
    // The restored store has no epoch yet. It gets a distinct former one, so that the original's members cannot join.
    const ids = options.members.map(({ id }) => id).sort((a, b) => (a < b ? -1 : 1));
    // Members that were restored from one file with the same flags agree on it without having met.
    const flags = concatBytes(
      ...ids.map(idKey),
      revisionKey(currentRevision, options.skipsRevisions ? 1 : 0),
    );
    const restoredAs = (BigInt(crc32c(flags)) << 32n) | BigInt(this.#checksum);
    this.#engine.put('meta', EPOCH_KEY, encodeEpochs([0n, restoredAs]));
    return currentRevision;
  }

  #revision(at: Revision & { readonly deleted: boolean }, value: Uint8Array): void {
    const last = this.#last;
    if (at.main < last.main || (at.main === last.main && at.sub <= last.sub)) {
      throw new BackendDamaged(`revision ${at.main}/${at.sub} comes after ${last.main}/${last.sub}`);
    }
    this.#last = { main: at.main, sub: at.sub };
    // An empty record only advances the revision: see `etcdBuckets`.
    if (value.length > 0) this.#change(at, value);
  }

  #change(at: Revision & { readonly deleted: boolean }, bytes: Uint8Array): void {
    const kv = parse(KeyValueSchema, bytes, 'a key-value');
    if (kv.key.length === 0) throw new BackendDamaged('a key-value without a key');
    const createRevision = safeInteger(kv.createRevision, 'a key-value');
    if (!at.deleted && Number(kv.modRevision) !== at.main) {
      throw new BackendDamaged(`the record of revision ${at.main} has mod revision ${kv.modRevision}`);
    }
    if (kv.version > COUNTER_MAX) {
      throw new BackendDamaged(
        `the record of revision ${at.main} has version ${kv.version}, which is too large`,
      );
    }
    const engine = this.#engine;
    const record = engine.get('keys', kv.key);
    const parent = record === undefined ? undefined : decodeHead(record);
    const version = Number(kv.version);
    const lease = at.deleted ? 0n : kv.lease;
    const state = at.deleted
      ? { deleted: true, createRevision: 0, version: 0, lease: 0n }
      : { deleted: false, createRevision, version, lease };
    const head = nextHead(parent, this.#last, state);
    engine.put('revisions', revisionKey(at.main, at.sub), encodeChange(head, parent, kv.key, kv.value));
    engine.put('keys', kv.key, encodeHead(head));
    this.#attach(kv.key, parent?.lease ?? 0n, lease);
  }

  #attach(key: Uint8Array, before: bigint, lease: bigint): void {
    if (before === lease) return;
    if (before !== 0n) this.#engine.delete('leaseKeys', attachmentKey(before, key));
    if (lease !== 0n) this.#engine.put('leaseKeys', attachmentKey(lease, key), EMPTY_BYTES);
  }

  /**
   * Detaches keys from leases that are not in the file. The keys stay, as in etcd, and a later lease with the same id
   * must not delete them.
   */
  #detachOrphans(): void {
    let from: Uint8Array | undefined = EMPTY_BYTES;
    while (from !== undefined) {
      const orphans: Uint8Array[] = [];
      for (const [key] of this.#engine.iterate('leaseKeys', { from })) {
        if (this.#engine.get('leases', leaseOfAttachment(key)) === undefined) orphans.push(key.slice());
        if (orphans.length === ORPHANS_AT_ONCE) break;
      }
      for (const key of orphans) this.#engine.delete('leaseKeys', key);
      from = orphans.length === ORPHANS_AT_ONCE ? orphans.at(-1) : undefined;
    }
  }

  #lease(value: Uint8Array): void {
    const lease = parse(LeaseSchema, value, 'a lease');
    if (lease.id === 0n) throw new BackendDamaged('a lease without an id');
    const ttlSeconds = safeInteger(lease.ttl, 'a lease');
    const remainingTtlSeconds = safeInteger(lease.remainingTtl, 'a lease');
    this.#engine.put('leases', idKey(lease.id), encodeLease({ ttlSeconds, remainingTtlSeconds }));
  }

  #meta(name: string, value: Uint8Array): void {
    if (name === 'finishedCompactRev') this.#finished = parseRevisionKey(value).main;
    if (name === 'scheduledCompactRev') this.#scheduled = parseRevisionKey(value).main;
  }
}

function parse<D extends DescMessage>(schema: D, bytes: Uint8Array, what: string): MessageShape<D> {
  try {
    return fromBinary(schema, bytes);
  } catch (cause) {
    throw new BackendDamaged(`${what} is damaged: ${(cause as Error).message}`, { cause });
  }
}

function safeInteger(value: bigint, what: string): number {
  if (value > Number.MAX_SAFE_INTEGER) throw new BackendDamaged(`${what} is damaged: a number above 2^53`);
  return Number(value);
}

/** The inverse of `etcdRevisionKey`. */
export function parseRevisionKey(key: Uint8Array): Revision & { readonly deleted: boolean } {
  const deleted = key.length === 18 && key[17] === 't'.charCodeAt(0);
  if ((key.length !== 17 && !deleted) || key[8] !== '_'.charCodeAt(0)) {
    throw new BackendDamaged(`"${hex(key)}" is not an etcd revision key`);
  }
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  const main = view.getUint32(0) * 2 ** 32 + view.getUint32(4);
  const sub = view.getUint32(9) * 2 ** 32 + view.getUint32(13);
  if (main > Number.MAX_SAFE_INTEGER || sub >= 2 ** 32) {
    throw new BackendDamaged(`revision "${hex(key)}" is too large`);
  }
  return { main, sub, deleted };
}

function alarmRecordKey(bytes: Uint8Array): Uint8Array {
  const { memberId, type } = parse(AlarmSchema, bytes, 'an alarm');
  const alarm = ALARM_TYPES[Number(type)];
  if (alarm === undefined) throw new BackendDamaged(`an alarm of unknown kind ${type}`);
  return alarmKey({ memberId, alarm });
}

/** Converts etcd's bucket `auth` to the global record of table `auth`. */
function authStateRecord(entries: Iterable<TableRow>): TableRow | undefined {
  let enabled = false;
  let revision = 0;
  for (const [key, value] of entries) {
    const name = utf8Text(key);
    if (name === 'authEnabled') enabled = value[0] === 1;
    if (name !== 'authRevision') continue;
    revision = value.length === 8 ? Number(idOfKey(value)) : Number.POSITIVE_INFINITY;
    if (revision > COUNTER_MAX) throw new BackendDamaged('the revision of authentication is damaged');
  }
  return revision === 0 && !enabled ? undefined : [AUTH_META_KEY, encodeAuthMeta({ enabled, revision })];
}

function userRecord(bytes: Uint8Array): TableRow {
  const user = parse(UserSchema, bytes, 'a user');
  const name = utf8Text(user.name);
  if (name === '') throw new BackendDamaged('a user without a name');
  const hashedPassword = utf8Text(user.password);
  const noPassword = user.options?.noPassword ?? false;
  const roles = user.roles.map(utf8Text).sort();
  return [userKey(name), encodeAuthUser({ name, hashedPassword, noPassword, roles, addedAt: 0 })];
}

function roleRecord(bytes: Uint8Array): TableRow {
  const role = parse(RoleSchema, bytes, 'a role');
  const name = utf8Text(role.name);
  if (name === '') throw new BackendDamaged('a role without a name');
  const permissions = role.permissions.map(({ type: kind, key, rangeEnd }): Permission => {
    const type = PERMISSION_TYPES[Number(kind)];
    if (type === undefined) throw new BackendDamaged(`a permission of unknown kind ${kind}`);
    return rangeEnd.length === 0 ? { type, key } : { type, key, rangeEnd };
  });
  return [roleKey(name), encodeAuthRole({ name, permissions })];
}
