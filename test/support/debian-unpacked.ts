/** Takes servers from Debian without installing them, because a resolver's package would take over the machine's names. It needs root. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../apps/dev/src/repository.ts';
import { temporaryDirectory } from './at-exit.ts';

const HOME = join(ROOT, 'node_modules/.cache/muster-test');

const run = promisify(execFile);

/** Resolves with a folder that has the files of the packages, and of those dependencies that the machine lacks. */
export async function unpackDebianPackages(...packages: readonly string[]): Promise<string> {
  const folder = join(HOME, `debian-${packages.join('+')}`);
  if (existsSync(folder)) return folder;

  const archives = temporaryDirectory('archives');
  const options = ['--yes', '--download-only', '--reinstall', '--no-install-recommends'];
  await run('apt-get', ['install', ...options, `--option=Dir::Cache::archives=${archives}`, ...packages]);

  const unfinished = `${folder}.unfinished`;
  rmSync(unfinished, { recursive: true, force: true });
  mkdirSync(unfinished, { recursive: true });
  for (const archive of globSync(`${archives}/*.deb`))
    await run('dpkg-deb', ['--extract', archive, unfinished]);
  renameSync(unfinished, folder);
  return folder;
}
