import { createHash, randomBytes } from 'node:crypto';
import { chmod, copyFile, type FileHandle, mkdtempDisposable, open, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { defaultDataDir } from '@muster/disk/default-path';
import type { SnapshotChunk } from '@muster/kv';
import { type EtcdClient, fileErrorText } from '../../client/connect.ts';
import type { RunVerb } from '../../parser/command.ts';
import { humanBytes } from '../../print/go-text.ts';
import { badArgs, CommandFailure, Exit, errorText, onlyArg } from '../../process/failure.ts';
import type { Io } from '../../process/io.ts';
import { bar, progressLine } from '../../process/progress.ts';
import type { RESTORE_FLAGS } from './flags.ts';

const HASH_BYTES = 32;
/** A database's size is a multiple of this, so the remainder is the hash. */
const PAGE_UNIT = 512;

/** A member without a leader first waits for one, and then saves what it has. */
async function warnIfLeaderless({ api, options }: EtcdClient, signal: AbortSignal, io: Io): Promise<void> {
  const { leader } = await api.status(options(signal));
  if (leader !== 0n) return;

  io.err(
    'Warning: the member has no leader. It waits some seconds for one, and then saves what it has applied, which may lack the newest writes.\n' +
      'If most members are lost, `musterd cluster recover` keeps every write that has reached this one.\n',
  );
}

/** Writes the stream and checks it against the hash that ends it. */
async function download(chunks: AsyncIterable<SnapshotChunk>, file: FileHandle, io: Io): Promise<void> {
  const progress = progressLine(io);
  const hash = createHash('sha256');
  let tail = new Uint8Array();
  let size = 0;
  try {
    for await (const { blob, remainingBytes } of chunks) {
      await file.appendFile(blob);
      size += blob.length;
      const joined = tail.length === 0 ? blob : Buffer.concat([tail, blob]);
      const keep = Math.min(HASH_BYTES, joined.length);
      hash.update(joined.subarray(0, joined.length - keep));
      tail = Uint8Array.from(joined.subarray(joined.length - keep));
      progress.update(`${bar(size, size + remainingBytes)} ${humanBytes(size)}`);
    }
  } finally {
    progress.done();
  }
  if (size % PAGE_UNIT !== HASH_BYTES) {
    throw new CommandFailure(
      `sha256 checksum not found [bytes: ${size}]: the stream ended early`,
      Exit.INTERRUPTED,
    );
  }
  const got = hash.digest();
  if (!got.equals(tail)) {
    throw new CommandFailure(
      `expected sha256 [${[...tail].join(' ')}], got [${[...got].join(' ')}]`,
      Exit.INTERRUPTED,
    );
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

function readStatus<T>(read: (path: string) => T, path: string): T {
  try {
    return read(path);
  } catch (error) {
    throw fileFailure('stat', path, error);
  }
}

function describeStart(name: string, dataDir: string, walDir: string | undefined, keyFile: string): string {
  const flags = [`--name=${name}`, `--data-dir=${resolve(dataDir)}`];
  if (walDir !== undefined) flags.push(`--wal-dir=${resolve(walDir)}`);
  if (keyFile !== '') flags.push(`--secrets-key-file=${resolve(keyFile)}`);
  return `Snapshot restored to ${dataDir}\nStart \`musterd server\` with the flags for the member's URLs, and ${flags.join(' ')}\n`;
}

/** Resolves with the path of a copy of the backup, whose users and roles are those of the access file. */
async function copyWithAccess(
  path: string,
  scratch: string,
  { accessFile, skipHashCheck }: { readonly accessFile: string; readonly skipHashCheck: boolean },
  io: Io,
): Promise<string> {
  const { readAccessFile } = await import('../access/access-file.ts');
  const { applyAccessOffline, editBackup } = await import('./offline.ts');
  const access = readAccessFile(accessFile);
  const copy = join(scratch, 'backup.db');
  await copyFile(path, copy);
  // A backup is often kept read-only.
  await chmod(copy, 0o600);

  const edit: Parameters<typeof editBackup>[2] = async (machine) => {
    for (const line of await applyAccessOffline(machine, access)) io.err(`${line}\n`);
  };
  await editBackup(copy, scratch, edit, { skipHashCheck });
  return copy;
}

export const restoreSnapshot: RunVerb<typeof RESTORE_FLAGS> = async (call) => {
  const { args, flags } = call;
  const path = onlyArg(args, 'snapshot restore requires exactly one argument');
  const dataDir = flags['data-dir'] || defaultDataDir(flags.name);
  const walDir = flags['wal-dir'] || undefined;
  const bumpRevision = flags['bump-revision'] ?? 0;
  if (bumpRevision < 0) throw badArgs('--bump-revision: expected a positive number');
  if (bumpRevision > 0 !== flags['mark-compacted']) {
    throw badArgs('--mark-compacted required if --revision-bump');
  }
  const { parseInitialCluster, restoreBackup } = await import('@muster/disk');
  const { examineBackup, refuseRevival } = await import('./checks.ts');
  const accessFile = flags['access-file'];
  const findings = examineBackup(path);
  refuseRevival(findings, { accessFile, keepsUsers: flags['keep-users'] });
  const { checkKeyFile } = await import('./secrets-keys.ts');
  const onKeys = checkKeyFile(findings.neededKeys, flags['secrets-key-file']);
  for (const line of [...findings.warnings, ...onKeys]) call.io.err(`${line}\n`);

  await using scratch = accessFile ? await mkdtempDisposable(join(tmpdir(), 'muster-restore-')) : undefined;
  const progress = progressLine(call.io);
  try {
    const edit = { accessFile, skipHashCheck: flags['skip-hash-check'] };
    await restoreBackup({
      snapshot: scratch ? await copyWithAccess(path, scratch.path, edit, call.io) : path,
      name: flags.name,
      initialCluster: parseInitialCluster(flags['initial-cluster']),
      initialClusterToken: flags['initial-cluster-token'],
      initialAdvertisePeerUrls: flags['initial-advertise-peer-urls'].split(','),
      dataDir,
      walDir,
      skipHashCheck: flags['skip-hash-check'],
      bumpRevision,
      markCompacted: flags['mark-compacted'],
      skipsRevisions: flags['bump-revision'] === undefined,
      onProgress: (records) => progress.update(`${records} records restored`),
    });
  } catch (error) {
    throw fileFailure('open', path, error);
  } finally {
    progress.done();
  }
  call.io.out(describeStart(flags.name, dataDir, walDir, flags['secrets-key-file']));
};

/** Writes another file first, so that FILE exists only once it is complete, verified and synced. */
export const saveSnapshot: RunVerb = async (call) => {
  const path = onlyArg(call.args, 'snapshot save expects one argument');
  const { endpoints } = call.globals;
  if (endpoints.length !== 1) {
    throw new CommandFailure(
      `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`,
      Exit.INTERRUPTED,
    );
  }
  const client = await call.connect();
  // The download reports a member that does not answer.
  warnIfLeaderless(client, call.signal, call.io).catch(() => {});
  // Saves to the same FILE may overlap, so each needs a name of its own.
  const part = `${path}.${randomBytes(4).toString('hex')}.part`;
  const file = await open(part, 'wx', 0o600).catch((error: unknown) => {
    throw new CommandFailure(
      `could not open ${part} (${fileErrorText('open', part, error)})`,
      Exit.INTERRUPTED,
    );
  });
  try {
    await download(client.api.snapshot({ signal: call.signal }), file, call.io);
    await file.sync();
    await file.close();
    await rename(part, path);
    await syncFolder(dirname(path));
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(part, { force: true });
    if (error instanceof CommandFailure) throw error;
    throw new CommandFailure(call.signal.aborted ? 'interrupted' : errorText(error), Exit.INTERRUPTED);
  }
  call.io.out(`Snapshot saved at ${path}\n`);
};

export const showSnapshotStatus: RunVerb = async (call) => {
  const path = onlyArg(call.args, 'snapshot status requires exactly one argument');
  const { backupStatus } = await import('@muster/disk');
  const { hash, revision, totalKeys, totalSize } = readStatus(backupStatus, path);
  const row = [hash.toString(16), String(revision), String(totalKeys), humanBytes(totalSize)];
  return {
    simple: () => [`${row.join(', ')}\n`],
    fields: () => [
      `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKeys}\n"Size" : ${totalSize}\n`,
    ],
    json: () => ({ hash, revision, totalKey: totalKeys, totalSize }),
    table: () => ({ head: ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE'], rows: [row] }),
  };
};

/** Words a missing file as etcdctl does, and returns other errors unchanged. */
function fileFailure(operation: string, path: string, error: unknown): unknown {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' ? new CommandFailure(fileErrorText(operation, path, error)) : error;
}
