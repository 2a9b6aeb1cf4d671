/**
 * Keeps a log and data that do not belong together apart. Ids cannot do that, because a restore or a wipe with the same
 * flags gives the same ids. So the log's directory and `kv/` each hold a file with one random token. The token changes
 * at every start and stop, so that an older copy of either side does not match.
 */
import { randomBytes } from 'node:crypto';
import { mark } from '@muster/base';
import { called, errorCode, type Fs, readFile, writeFileAtomic } from '../fs/fs.ts';
import { DATA_FILE } from '../lmdb/engine.ts';
import { logIsGone, WalDamaged } from '../wal/reader.ts';
import { parseSegmentName } from '../wal/segment.ts';

const PAIR_FILE = 'PAIR';
/** The token of a directory without the file: it is new, or was written by a version that did not pair them. */
const UNPAIRED = 'none';

type Pair = {
  readonly walPath: string;
  readonly kvPath: string;
  /** The data directory's own `wal/`, if `--wal-dir` has put the log elsewhere. */
  readonly unusedWalPath: string | undefined;
};

/** Throws `WalDamaged` unless the log belongs to the data. `isKnown` says that the member has run before. */
export async function checkPair(fs: Fs, pair: Pair, isKnown: boolean): Promise<void> {
  const { walPath, kvPath, unusedWalPath } = pair;
  const [token] = await tokensIn(fs, kvPath);
  const hasLog = await holdsLog(fs, walPath);
  if (token !== UNPAIRED && !hasLog) throw logIsGone(walPath);
  if (token === UNPAIRED && hasLog) {
    // The data file is created before the log, so it has been removed if it is missing.
    if (!(await namesIn(fs, kvPath)).includes(DATA_FILE)) {
      if (!isKnown || unusedWalPath !== undefined) throw foreignLog(pair);
      // Only `kv/` was lost, and the member's own log may still be able to rebuild it.
      await called((done) => fs.remove(`${walPath}/${PAIR_FILE}`, done));
      await called((done) => fs.syncDirectory(walPath, done));
    }
    if (unusedWalPath !== undefined && (await holdsLog(fs, unusedWalPath))) throw twoLogs(pair);
  }
  await sharedToken(fs, pair);
}

/** Gives both sides a new token. The log accepts the old one too meanwhile, so they match after a crash at any step. */
export async function renewPair(fs: Fs, pair: Pair): Promise<void> {
  const write = (directory: string, text: string) =>
    writeFileAtomic(fs, directory, PAIR_FILE, Buffer.from(`${text}\n`));
  // Somebody may have replaced a directory while the member ran.
  const old = await sharedToken(fs, pair);
  // A process that was killed may not have made that token durable.
  await called((done) => fs.syncDirectory(pair.kvPath, done));
  const token = randomBytes(16).toString('hex');
  await write(pair.walPath, `${old} ${token}`);
  await write(pair.kvPath, token);
  await write(pair.walPath, token);
}

async function sharedToken(fs: Fs, pair: Pair): Promise<string> {
  const [token = ''] = await tokensIn(fs, pair.kvPath);
  if (!(await tokensIn(fs, pair.walPath)).includes(token)) throw foreignLog(pair);
  return token;
}

async function tokensIn(fs: Fs, directory: string): Promise<readonly string[]> {
  if (!(await namesIn(fs, directory)).includes(PAIR_FILE)) return [UNPAIRED];
  const bytes = await readFile(fs, `${directory}/${PAIR_FILE}`);
  return bytes.toString('latin1').trim().split(' ');
}

export async function holdsLog(fs: Fs, directory: string): Promise<boolean> {
  return (await namesIn(fs, directory)).some((name) => parseSegmentName(name) !== undefined);
}

function namesIn(fs: Fs, directory: string): Promise<readonly string[]> {
  return called<readonly string[]>((done) => fs.list(directory, done)).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  });
}

const RESTORE_AGAIN =
  'After a restore, empty both directories and pass the same --wal-dir to "musterd ctl snapshot restore" and the member.';

function foreignLog({ walPath, kvPath }: Pair): WalDamaged {
  mark('disk: foreign-log-refused');
  return new WalDamaged(
    `the log in ${walPath} does not belong to the data in ${kvPath}: one of them was restored, emptied or replaced by ` +
      "an older copy, or is another member's. Check that --data-dir and --wal-dir name the directories that this " +
      `member last ran with. ${RESTORE_AGAIN} If one of the two is lost, empty the other as well, then remove this ` +
      'member and add it again, or restore a backup.',
  );
}

function twoLogs({ walPath, kvPath, unusedWalPath }: Pair): WalDamaged {
  return new WalDamaged(
    `there are two logs for the data in ${kvPath}: one in ${unusedWalPath}, and one in --wal-dir ${walPath}. ` +
      `${RESTORE_AGAIN} If you have copied the log to --wal-dir, delete the files in ${unusedWalPath}.`,
  );
}
