import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { MemberInfo } from '@muster/kv';
import { encodeRaftMeta, RAFT_META_KEY } from '@muster/member';
import { BoltDamaged } from '../bolt/format.ts';
import type { BoltFile } from '../bolt/reader.ts';
import { fileSource } from '../bolt/source.ts';
import { openDataDir, RESTORING_FILE } from '../data-dir/data-dir.ts';
import { computeClusterId, computeMemberId } from '../data-dir/member-ids.ts';
import { called, type Fs, writeFileAtomic } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';
import { type LmdbEngine, openEngine } from '../lmdb/engine.ts';
import { openWal } from '../wal/open.ts';
import { BackendDamaged, BackendImport } from './import-buckets.ts';
import { BackupRefused, checkHash, openBolt } from './status.ts';

/** The engine keeps records in memory until a flush, which comes when either limit is reached. */
const BATCH_RECORDS = 2000;
const BATCH_BYTES = 16 * 1024 * 1024;
/** A restored member starts as in etcd: at term 1, with an index equal to the number of members. */
const TERM = 1;

type RestoreOptions = {
  /** A backup from Muster or from etcd 3.4 or later. With `skipHashCheck`, etcd's own database file works too. */
  readonly snapshot: string;
  readonly name: string;
  /** Maps each name in the new cluster to its peer URLs. It must be the same for every restored member. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: readonly string[];
  /** The directory must be empty or not exist. */
  readonly dataDir: string;
  /** Where the log goes instead of the data directory. It must be empty or not exist, too. */
  readonly walDir?: string | undefined;
  readonly skipHashCheck?: boolean;
  /** Added to the revision, so that no revision of the old cluster comes again with another meaning. */
  readonly bumpRevision?: number;
  /** Marks everything up to the new revision as compacted, so that watches of the old cluster notice. */
  readonly markCompacted?: boolean;
  /** Leaves both of these to the first leader, which takes the revision from its clock. */
  readonly skipsRevisions?: boolean;
  /** Receives the number of records restored so far. */
  readonly onProgress?: (records: number) => void;
  readonly fs?: Fs;
};

type RestoredMember = {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly members: readonly MemberInfo[];
  readonly revision: number;
};

/**
 * Creates a data directory from a backup, with a new membership. A member can start from it with either value of
 * `--initial-cluster-state`. If the backup is damaged, it throws `BackupRefused`, `BoltDamaged` or `BackendDamaged`
 * and leaves nothing behind.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoredMember> {
  const members = listMembers(options);
  const memberId = (members.find(({ name }) => name === options.name) as MemberInfo).id;
  const clusterId = computeClusterId(members.map(({ id }) => id));
  const path = resolve(options.dataDir);
  const undo = [claim('data-dir', options.dataDir)];
  if (options.walDir !== undefined) undo.unshift(claim('wal-dir', options.walDir));
  const fs = options.fs ?? nodeFs;
  mkdirSync(path, { recursive: true, mode: 0o700 });
  // Two restores may both have found the directory empty. One fails here, before it can remove the other's files.
  writeFileSync(`${path}/${RESTORING_FILE}`, '', { flag: 'wx', mode: 0o600 });
  try {
    // The marker must be durable first. Without it, a half-restored directory would pass for a member's data.
    await writeFileAtomic(fs, path, RESTORING_FILE, new Uint8Array(0));
    // Best effort: the process may lack permission to open the parent directory.
    await called((done) => fs.syncDirectory(dirname(path), done)).catch(() => {});
    const revision = await fill(path, { ...options, members, memberId, clusterId });
    return { memberId, clusterId, members, revision };
  } catch (error) {
    for (const step of undo) step();
    throw named(error, options.snapshot);
  }
}

/** The members that the options describe, with their ids. */
function listMembers(options: RestoreOptions): MemberInfo[] {
  const { initialCluster, initialClusterToken, name } = options;
  const own = initialCluster.get(name);
  if (own === undefined) {
    throw new BackupRefused(`couldn't find local name "${name}" in the initial cluster configuration`);
  }
  const advertised = [...options.initialAdvertisePeerUrls].sort();
  const missing = own.filter((url) => !advertised.includes(url));
  const extra = advertised.filter((url) => !own.includes(url));
  if (missing.length > 0 || extra.length > 0) {
    const pairs = (missing.length > 0 ? missing : own).map((url) => `${name}=${url}`).join(',');
    throw new BackupRefused(
      missing.length > 0
        ? `--initial-cluster has ${pairs} but missing from --initial-advertise-peer-urls=${advertised.join(',')}`
        : `--initial-advertise-peer-urls has ${extra.join(',')} but missing from --initial-cluster=${pairs}`,
    );
  }
  const urls = [...initialCluster.values()].flat();
  if (new Set(urls).size !== urls.length) throw new BackupRefused('initial cluster has duplicate url');
  return [...initialCluster].map(([each, peerUrls]) => ({
    id: computeMemberId(peerUrls, initialClusterToken),
    name: each,
    peerUrls: [...peerUrls].sort(),
    clientUrls: [],
    isLearner: false,
  }));
}

/** Throws unless the directory is empty or missing. Returns a function that makes it so again. */
function claim(flag: string, path: string): () => void {
  const remove = (each: string) => rmSync(each, { recursive: true, force: true });
  if (!existsSync(path)) return () => remove(path);
  // A disk of its own is mounted there in many cases, and then has this entry.
  const names = () => readdirSync(path).filter((name) => name !== 'lost+found');
  const empty = (): void => {
    for (const name of names()) remove(`${path}/${name}`);
  };
  try {
    if (names().length === 0) return empty;
  } catch {
    // The error below covers this case.
  }
  throw new BackupRefused(
    `${flag} "${path}" not empty or could not be read: stop its member and move it aside, or choose another --${flag}`,
  );
}

type Plan = RestoreOptions & {
  readonly members: readonly MemberInfo[];
  readonly memberId: bigint;
  readonly clusterId: bigint;
};

async function fill(path: string, plan: Plan): Promise<number> {
  const index = plan.members.length;
  const fs = plan.fs ?? nodeFs;
  const directory = await openDataDir(path, {
    fs,
    restoring: true,
    walDir: plan.walDir && resolve(plan.walDir),
  });
  try {
    const engine = openEngine(directory.kvPath);
    let revision: number;
    try {
      revision = await fillEngine(engine, index, plan);
    } finally {
      await engine.close();
    }
    const { wal } = await openWal(directory.walPath);
    try {
      await called((done) => wal.reset(index, TERM, { term: TERM, vote: 0n, commit: index }, done));
    } finally {
      await new Promise<void>((done) => wal.close(done));
    }
    await directory.renewPair();
    const { memberId, clusterId, name } = plan;
    await directory.setIdentity({ memberId, clusterId, name });
    await called((done) => fs.remove(`${path}/${RESTORING_FILE}`, done));
    await called((done) => fs.syncDirectory(path, done));
    return revision;
  } finally {
    await directory.close();
  }
}

async function fillEngine(engine: LmdbEngine, index: number, plan: Plan): Promise<number> {
  const into = new BackendImport(engine);
  const settle = async () => {
    engine.commit(index);
    await called((done) => engine.flush(done));
    plan.onProgress?.(into.records);
  };
  const source = fileSource(plan.snapshot);
  try {
    if (!plan.skipHashCheck) checkHash(source);
    await importBuckets(openBolt(source, plan.snapshot), into, settle);
  } finally {
    source.close();
  }
  const revision = into.finish(plan);
  const confState = {
    voters: plan.members.map(({ id }) => id),
    learners: [],
  };
  engine.put('meta', RAFT_META_KEY, encodeRaftMeta({ index, term: TERM, confState }));
  await settle();
  return revision;
}

async function importBuckets(
  file: BoltFile,
  into: BackendImport,
  settle: () => Promise<void>,
): Promise<void> {
  let hasKeys = false;
  let bytes = 0;
  for (const { name, entries } of file.buckets()) {
    const bucket = name.toString('latin1');
    hasKeys ||= bucket === 'key';
    for (const [key, value] of entries()) {
      into.add(bucket, key, value);
      bytes += key.length + value.length;
      if (into.records % BATCH_RECORDS !== 0 && bytes < BATCH_BYTES) continue;
      await settle();
      bytes = 0;
    }
  }
  if (!hasKeys) throw new BackendDamaged('the database has no bucket "key": etcd has not written it');
}

/** Adds the file's name to an error about its content. */
function named(error: unknown, path: string): unknown {
  const isDamage = error instanceof BoltDamaged || error instanceof BackendDamaged;
  if (!isDamage || error.message.startsWith(path)) return error;
  return new BackupRefused(`${path}: ${error.message}`, { cause: error });
}

/** Parses `name=url,name=url`, the format of `--initial-cluster`. A name may appear several times. */
export function parseInitialCluster(text: string): ReadonlyMap<string, readonly string[]> {
  const cluster = new Map<string, string[]>();
  for (const pair of text.split(',').filter((part) => part !== '')) {
    const equals = pair.indexOf('=');
    const name = pair.slice(0, equals).trim();
    const url = pair.slice(equals + 1).trim();
    if (equals < 1 || url === '') {
      throw new BackupRefused(`invalid initial cluster "${text}": expected name=url,name=url`);
    }
    cluster.set(name, [...(cluster.get(name) ?? []), url].sort());
  }
  if (cluster.size === 0) throw new BackupRefused('no initial cluster: expected name=url,name=url');
  return cluster;
}
