/**
 * The script `prepare`, which npm runs in its own clone when a project installs this repository from a git URL. It builds the folder
 * that `files`, `bin` and `exports` of the root's `package.json` name: the SDK and `musterd`, with their dependencies for this platform.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { packPackage } from '../release/pack.ts';
import { NAMES, PUBLISHED } from '../release/published.ts';
import { ROOT } from '../repository.ts';

const BUILT = join(ROOT, 'apps/dev/dist');
const OUT = join(BUILT, 'from-git');
const packages = PUBLISHED.filter(({ name }) => name === NAMES.sdk || name === NAMES.musterd);

rmSync(OUT, { recursive: true, force: true });
mkdirSync(OUT, { recursive: true });
const tarballs: string[] = [];
for (const what of packages) tarballs.push(await packPackage(what, BUILT));
execFileSync('npm', ['install', '--prefix', OUT, '--no-save', '--no-audit', ...tarballs], {
  stdio: 'inherit',
});

// Node refuses `exports` that lead into a folder named node_modules.
for (const { name } of packages) renameSync(join(OUT, 'node_modules', name), join(OUT, basename(name)));
