/** The two releases that the test of an upgrade mixes. */
import { execFile } from 'node:child_process';
import { existsSync, globSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { FORMAT_VERSION } from '../../../../packages/disk/src/lmdb/schema.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { install } from '../../../support/npm.ts';
import { plainEnv } from '../../../support/packed.ts';
import { MUSTERD } from '../../../support/programs.ts';

export type Release = {
  readonly name: string;
  /** A script for Node. */
  readonly musterd: string;
  /** What `import()` takes. */
  readonly sdk: string;
  /** If it does not, a member goes back to this release by being replaced. */
  readonly opensDataOfThisBuild: boolean;
};

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
const CACHE = join(ROOT, 'node_modules/.cache/muster-test');

export const THIS_BUILD: Release = {
  name: 'this build',
  musterd: MUSTERD,
  sdk: NAMES.sdk,
  opensDataOfThisBuild: true,
};

/** Builds the release of a commit with that commit's own scripts, and installs it as a user would. The result is kept for later runs. */
export async function installRelease(commit: string): Promise<Release> {
  const { stdout } = await run('git', ['rev-parse', '--verify', `${commit}^{commit}`], { cwd: ROOT });
  const hash = stdout.trim();
  const project = join(CACHE, `release-${hash}`);
  if (!existsSync(project)) {
    console.log(`Building the release of ${commit}, which takes some minutes...`);
    const tarballs = await buildTarballs(hash);
    mkdirSync(dirname(project), { recursive: true });
    const unfinished = temporaryDirectory('release', dirname(project));
    writeFileSync(join(unfinished, 'package.json'), '{ "private": true }\n');
    await install(unfinished, tarballs);
    renameSync(unfinished, project);
  }
  const schema = await run('git', ['show', `${hash}:packages/disk/src/lmdb/schema.ts`], { cwd: ROOT });
  return {
    name: commit,
    opensDataOfThisBuild: schema.stdout.includes(`const FORMAT_VERSION = ${FORMAT_VERSION};`),
    musterd: join(project, 'node_modules', NAMES.musterd, 'dist/musterd.js'),
    sdk: createRequire(join(project, 'package.json')).resolve(NAMES.sdk),
  };
}

async function buildTarballs(hash: string): Promise<string[]> {
  const cwd = temporaryDirectory('checkout');
  await run('git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, cwd]);
  await run('git', ['checkout', '--quiet', '--detach', hash], { cwd });
  await run('npm', ['run', 'release'], { cwd, env: plainEnv() });
  return globSync(join(cwd, 'apps/dev/dist/{musterd,muster-sdk}-*.tgz'));
}
