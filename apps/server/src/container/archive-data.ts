import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Config } from '../config/config.ts';

const ASIDE = 'removed';
/** `--wal-dir` may hold other things too, even the data directory. */
const OF_THE_LOG = /\.wal$|^(PAIR|PLACE)(\.tmp)?$/;

/** Moves the data and the log into subdirectories, so that the next start is fresh. */
export function archiveData({ dataDir, walDir }: Pick<Config, 'dataDir' | 'walDir'>): void {
  move(dataDir, (name) => name !== 'lost+found');
  if (walDir !== undefined) move(walDir, (name) => OF_THE_LOG.test(name));
}

/** It replaces what was set aside earlier. */
function move(directory: string, isMoved: (name: string) => boolean): void {
  if (!existsSync(directory)) return;
  const names = readdirSync(directory).filter((name) => name !== ASIDE && isMoved(name));
  if (names.length === 0) return;
  const aside = join(directory, ASIDE);
  rmSync(aside, { recursive: true, force: true });
  mkdirSync(aside, { mode: 0o700 });
  for (const name of names) renameSync(join(directory, name), join(aside, name));
}
