/** Saves backups into `--backup-dir`, and keeps the newest of them. */
import { mkdir, open, readdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from '@muster/daemon/logger';
import type { SnapshotChunk } from '@muster/kv';

type BackupSchedule = { readonly directory: string; readonly intervalMs: number; readonly retention: number };

type BackupSource = {
  /** Resolves once the member has the cluster's state, so that an empty store never pushes out a good backup. */
  ready(): Promise<void>;
  read(signal: AbortSignal): AsyncIterable<SnapshotChunk>;
  /** Reports the time of the newest file, in milliseconds since 1970. */
  onKnown(timeMs: number): void;
};

const NAME = /^muster-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.db$/;
const LATEST = 'latest.db';
const PART = 'backup.part';
/** The pause after a failure, and the longest one between looks at the directory and the wall clock. */
const PAUSE_MS = 60_000;

/**
 * Saves a backup whenever the newest in the directory is one interval old, so restarts neither add nor postpone any.
 * Failures are logged and retried. Returns the function that stops it.
 */
export function scheduleBackups(schedule: BackupSchedule, source: BackupSource, log: Logger) {
  const stopping = new AbortController();
  const { signal } = stopping;
  const saveIfDue = async (): Promise<number> => {
    await mkdir(schedule.directory, { recursive: true, mode: 0o700 });
    const backups = await listBackups(schedule.directory);
    const newestMs = backups.at(-1)?.timeMs ?? 0;
    source.onKnown(newestMs);
    const dueInMs = newestMs + schedule.intervalMs - Date.now();
    if (newestMs > 0 && dueInMs > 0) return dueInMs;
    await source.ready();
    log.info({ path: await save(schedule.directory, source.read(signal)) }, 'a backup was saved');
    for (const { name } of backups.slice(0, Math.max(0, backups.length + 1 - schedule.retention)))
      await rm(join(schedule.directory, name), { force: true });
    return 0;
  };
  const running = (async () => {
    while (!signal.aborted) {
      const waitMs = await saveIfDue().catch(({ message }: Error) => {
        if (!signal.aborted) log.error({ error: message }, 'no backup could be saved in --backup-dir');
        return schedule.intervalMs;
      });
      await delay(Math.min(waitMs, PAUSE_MS), undefined, { signal }).catch(() => {});
    }
  })();
  return (): Promise<void> => {
    stopping.abort();
    return running;
  };
}

/** Lists them from the oldest on. One from the future, left by a wrong clock, must not hold up the others. */
async function listBackups(directory: string) {
  return (await readdir(directory))
    .filter((name) => NAME.test(name))
    .sort()
    .map((name) => ({ name, timeMs: Date.parse(name.replace(NAME, '$1:$2:$3')) }))
    .filter(({ timeMs }) => timeMs <= Date.now());
}

/** The file gets its name only when it is complete and synced. Resolves with its path. */
async function save(directory: string, chunks: AsyncIterable<SnapshotChunk>): Promise<string> {
  const name = `muster-${new Date().toISOString().replaceAll(':', '-')}.db`;
  const part = join(directory, PART);
  await rm(part, { force: true });
  const file = await open(part, 'wx', 0o600);
  try {
    for await (const { blob } of chunks) await file.appendFile(blob);
    await file.sync();
    await rename(part, join(directory, name));
  } finally {
    await file.close();
    await rm(part, { force: true });
  }
  // Some network file systems have no links, and the backup is good without one.
  await symlink(name, part)
    .then(() => rename(part, join(directory, LATEST)))
    .catch(() => {});
  const folder = await open(directory, 'r');
  await folder.sync().finally(() => folder.close());
  return join(directory, name);
}
