import { realpathSync } from 'node:fs';
import { idText, mark } from '@muster/base';
import { called, errorCode, type Fs, readFile, writeFileAtomic } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';
import { lockFile } from './lock.ts';
import { checkPair, holdsLog, renewPair } from './wal-pairing.ts';

const FORMAT_VERSION = 1;
const MEMBER_FILE = 'member.json';
/** This file exists while a backup is being restored into the directory. */
export const RESTORING_FILE = 'RESTORING';

/** The member that owns this data directory. It is written once, at first boot. */
type MemberIdentity = {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly name: string;
};

/** A member's data directory, locked for this process. */
export interface DataDir {
  readonly path: string;
  readonly walPath: string;
  readonly kvPath: string;
  readonly snapPath: string;
  /** `undefined` until the first boot has written it. */
  readonly identity: MemberIdentity | undefined;
  /** Writes `member.json` durably and atomically. */
  setIdentity(identity: MemberIdentity): Promise<void>;
  /** Ties the log and the data to each other as they are now. Both must have been created. */
  renewPair(): Promise<void>;
  /** Whether `walPath` holds a log. Writes to an open one succeed even after somebody has deleted it. */
  holdsLog(): Promise<boolean>;
  /** Releases the locks. */
  close(): Promise<void>;
}

/**
 * Creates any missing directories and takes the lock. Fails with `DataDirLocked` if another process holds it, and with
 * a plain `Error` if the directory is half restored, unreadable or in another format version. Fails with
 * `WalDamaged` if the log, which is in `walDir` if that is given, does not belong to the data.
 */
export async function openDataDir(
  path: string,
  options: { readonly fs?: Fs; readonly restoring?: boolean; readonly walDir?: string | undefined } = {},
): Promise<DataDir> {
  const fs = options.fs ?? nodeFs;
  const inside = `${path}/wal`;
  const paths = { path, walPath: options.walDir ?? inside, kvPath: `${path}/kv`, snapPath: `${path}/snap` };
  await called((done) => fs.makeDirectory(path, done));
  const locks = [await lockFile(`${path}/LOCK`)];
  const close = async () => {
    for (const lock of locks) await lock.release();
  };
  try {
    if (!options.restoring) await checkRestored(fs, path);
    for (const directory of new Set([inside, paths.walPath, paths.kvPath, paths.snapPath])) {
      await called((done) => fs.makeDirectory(directory, done));
    }
    await called((done) => fs.syncDirectory(path, done));
    let identity = await readIdentity(fs, `${path}/${MEMBER_FILE}`);
    const logIsIn = (directory: string) => realpathSync(paths.walPath) === realpathSync(directory);
    const pair = { ...paths, unusedWalPath: logIsIn(inside) ? undefined : inside };
    // The check comes first, so that a refusal leaves no lock file in a directory that a restore needs empty.
    await checkPair(fs, pair, identity !== undefined);
    if (!logIsIn(inside) && !logIsIn(path)) locks.push(await lockFile(`${paths.walPath}/LOCK`));
    return {
      ...paths,
      get identity() {
        return identity;
      },
      async setIdentity(given) {
        await writeIdentity(fs, path, given);
        identity = given;
      },
      renewPair: () => renewPair(fs, pair),
      holdsLog: () => holdsLog(fs, paths.walPath),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

async function checkRestored(fs: Fs, path: string): Promise<void> {
  const names = await called<readonly string[]>((done) => fs.list(path, done));
  if (!names.includes(RESTORING_FILE)) return;
  mark('disk: half-restored-directory-refused');
  throw new Error(
    `${path} holds a partly restored backup: remove the directory and restore it again. If the restore had a --wal-dir, empty that too`,
  );
}

function writeIdentity(
  fs: Fs,
  directory: string,
  { clusterId, memberId, name }: MemberIdentity,
): Promise<void> {
  const file = {
    formatVersion: FORMAT_VERSION,
    clusterId: idText(clusterId),
    memberId: idText(memberId),
    name,
  };
  return writeFileAtomic(fs, directory, MEMBER_FILE, Buffer.from(`${JSON.stringify(file, null, 2)}\n`));
}

async function readIdentity(fs: Fs, path: string): Promise<MemberIdentity | undefined> {
  let bytes: Buffer;
  try {
    bytes = await readFile(fs, path);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw error;
  }
  const file = parse(path, bytes.toString('utf8'));
  if (file.formatVersion !== FORMAT_VERSION) {
    throw new Error(
      `${path} has format version ${file.formatVersion}, this program reads ${FORMAT_VERSION}: use the program that wrote it`,
    );
  }
  return {
    clusterId: id(path, file, 'clusterId'),
    memberId: id(path, file, 'memberId'),
    name: String(file.name),
  };
}

function parse(path: string, text: string): Record<string, unknown> {
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch (cause) {
    throw new Error(
      `${path} is not valid JSON: restore it from a backup or remove this member and add it again`,
      {
        cause,
      },
    );
  }
}

function id(path: string, file: Record<string, unknown>, name: string): bigint {
  const text = file[name];
  if (typeof text !== 'string' || !/^[0-9a-f]{1,16}$/.test(text)) {
    throw new Error(
      `${path}: ${name} must be a hexadecimal number of up to 16 digits, it is ${JSON.stringify(text)}`,
    );
  }
  return BigInt(`0x${text}`);
}
