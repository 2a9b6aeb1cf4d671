/**
 * The replicated state as the buckets of etcd's backend file, which its own tools and servers read
 * (docs/internals/etcd-behaviour.md#54-snapshot-stream): records one by one, in the order of the file.
 */
import { compareBytes, utf8 } from '@muster/base';
import { authBuckets } from './etcd-auth.ts';
import { etcdAlarm, etcdKeyValue, etcdLease, etcdRevisionKey } from './mvcc/etcd-records.ts';
import type { EngineReader, Entry } from './storage/engine.ts';
import { decodeChange } from './storage/key-records.ts';
import { revisionMain, revisionSub } from './storage/revision.ts';
import {
  alarmOfKey,
  decodeLease,
  decodeMember,
  FIRST_REVISION,
  idOfKey,
  type MemberRecord,
  readStoreMeta,
} from './storage/state-records.ts';

/** Keys are in ascending order. Empty buckets are included, because etcd expects all of them. */
export type BackendBucket = { readonly name: string; readonly entries: Iterable<Entry> };

/** The metadata that the file needs beyond the contents of the tables. */
export type BackendStamp = {
  readonly index: number;
  readonly term: number;
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
  /** Such as `3.6.0`. */
  readonly clusterVersion: string;
  readonly storageVersion: string;
};

const NOTHING = new Uint8Array(0);

/** Returns all buckets sorted by name. If `reader` is a view, reading them may span event-loop turns. */
export function etcdBuckets(reader: EngineReader, stamp: BackendStamp): readonly BackendBucket[] {
  const auth = authBuckets(reader);
  return [
    { name: 'alarm', entries: alarms(reader) },
    { name: 'auth', entries: auth.auth },
    { name: 'authRoles', entries: auth.roles },
    { name: 'authUsers', entries: auth.users },
    { name: 'cluster', entries: [[utf8('clusterVersion'), utf8(stamp.clusterVersion)]] },
    { name: 'key', entries: revisions(reader) },
    { name: 'lease', entries: leases(reader) },
    { name: 'members', entries: members(reader, false) },
    { name: 'members_removed', entries: members(reader, true) },
    { name: 'meta', entries: meta(reader, stamp) },
  ];
}

function* revisions(reader: EngineReader): Generator<Entry> {
  let newest = 0;
  for (const [key, record] of reader.iterate('revisions')) {
    const main = revisionMain(key);
    const { deleted, kv } = decodeChange(main, record);
    newest = main;
    yield [etcdRevisionKey({ main, sub: revisionSub(key) }, deleted), etcdKeyValue(kv, deleted)];
  }
  // etcd takes the current revision from the newest record, so a revision bumped by a restore needs an empty one.
  const { currentRevision, finishedRevision } = readStoreMeta(reader);
  if (currentRevision > Math.max(FIRST_REVISION, newest, finishedRevision)) {
    yield [etcdRevisionKey({ main: currentRevision, sub: 0 }), NOTHING];
  }
}

function* leases(reader: EngineReader): Generator<Entry> {
  for (const [key, record] of reader.iterate('leases')) {
    yield [key, etcdLease({ id: idOfKey(key), ...decodeLease(record) })];
  }
}

const REMOVED = utf8('removed');

function alarms(reader: EngineReader): Entry[] {
  const found = [...reader.iterate('alarms')].map(([key]): Entry => [etcdAlarm(alarmOfKey(key)), NOTHING]);
  return found.sort((a, b) => compareBytes(a[0], b[0]));
}

function* members(reader: EngineReader, removed: boolean): Generator<Entry> {
  for (const [key, record] of reader.iterate('members')) {
    const id = idOfKey(key);
    const member = decodeMember(id, record);
    if (member.removed !== removed) continue;
    yield [utf8(idName(id)), removed ? REMOVED : utf8(memberJson(member))];
  }
}

/** Pads to a fixed width, so that the names sort like the ids. */
function idName(id: bigint): string {
  return id.toString(16).padStart(16, '0');
}

function memberJson({ id, peerUrls, name, clientUrls, isLearner }: MemberRecord): string {
  const parts = [`"id":${id}`, `"peerURLs":${goJson(peerUrls)}`];
  if (isLearner) parts.push('"isLearner":true');
  if (name !== '') parts.push(`"name":${goJson(name)}`);
  if (clientUrls.length > 0) parts.push(`"clientURLs":${goJson(clientUrls)}`);
  return `{${parts.join(',')}}`;
}

/** Escapes HTML's special characters, as Go's JSON encoder does. */
function goJson(value: unknown): string {
  return JSON.stringify(value).replace(
    /[<>&\u2028\u2029]/g,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function meta(reader: EngineReader, stamp: BackendStamp): Entry[] {
  const { compactRevision, finishedRevision } = readStoreMeta(reader);
  const confState = {
    voters: stamp.voters,
    ...(stamp.learners.length > 0 && { learners: stamp.learners }),
    auto_leave: false,
  };
  const entries: Entry[] = [
    [utf8('confState'), utf8(bigJson(confState))],
    [utf8('consistent_index'), number(stamp.index)],
  ];
  if (finishedRevision >= 0)
    entries.push([utf8('finishedCompactRev'), etcdRevisionKey({ main: finishedRevision, sub: 0 })]);
  if (compactRevision >= 0)
    entries.push([utf8('scheduledCompactRev'), etcdRevisionKey({ main: compactRevision, sub: 0 })]);
  entries.push([utf8('storageVersion'), utf8(stamp.storageVersion)], [utf8('term'), number(stamp.term)]);
  return entries;
}

/** Like `JSON.stringify`, but writes bigints as exact numbers. */
function bigJson(value: object): string {
  return JSON.stringify(value, (_, v: unknown) => (typeof v === 'bigint' ? `${v}n` : v)).replace(
    /"(\d+)n"/g,
    '$1',
  );
}

function number(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return bytes;
}
