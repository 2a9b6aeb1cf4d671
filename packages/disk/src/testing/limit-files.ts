import { execFileSync, spawnSync } from 'node:child_process';

/** Limits the size of a process's files, which simulates a full disk. */
export function limitFiles(bytes: number | 'unlimited', pid: number = process.pid): void {
  execFileSync('prlimit', ['--pid', String(pid), `--fsize=${bytes}:unlimited`]);
}

export const canLimitFiles: boolean =
  process.platform === 'linux' && spawnSync('prlimit', ['--version']).status === 0;
