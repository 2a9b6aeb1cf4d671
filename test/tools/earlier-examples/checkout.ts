/** Puts the documents of the earlier release beside today's product and tests. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT, read } from '../../../apps/dev/src/repository.ts';
import { git, readEarlier } from './blocks.ts';
import { COMMIT, EARLIER_RUNNERS, type UpgradeStep } from './release.ts';

const DOCUMENTS = ['*.md', ':!CHANGELOG.md'];
/** `npm run setup:interop` installs its programs here. */
const PROGRAMS = 'node_modules/.cache/muster-test';
/** It marks a folder as this tool's, whose changes may be discarded. */
const MARK = '.git/earlier-examples';

/** `folder` is empty, or left from a former run. It gets the last commit of this repository. */
export function checkOut(folder: string): void {
  if (!existsSync(join(folder, MARK))) clone(folder);
  git(folder, 'reset', '--quiet', '--hard', git(ROOT, 'rev-parse', 'HEAD').trim());
  git(folder, 'rm', '--quiet', '--', ...DOCUMENTS);
  git(folder, 'checkout', '--quiet', COMMIT, '--', ...DOCUMENTS, 'apps/examples');
  for (const [path, earlier] of Object.entries(EARLIER_RUNNERS))
    writeFileSync(join(folder, path), readEarlier(earlier));
}

function clone(folder: string): void {
  git(ROOT, 'clone', '--quiet', '--shared', '--no-checkout', ROOT, folder);
  writeFileSync(join(folder, MARK), '');
  mkdirSync(join(ROOT, PROGRAMS), { recursive: true });
  mkdirSync(dirname(join(folder, PROGRAMS)), { recursive: true });
  symlinkSync(join(ROOT, PROGRAMS), join(folder, PROGRAMS));
}

export function takeStep(folder: string, { file, from, to, changelog }: UpgradeStep): void {
  assert(read('CHANGELOG.md').includes(changelog), `CHANGELOG.md does not say: ${changelog}`);
  const parts = readFileSync(join(folder, file), 'utf8').split(from);
  assert(parts.length === 2, `expected this once in ${file}: ${from}`);
  writeFileSync(join(folder, file), parts.join(to));
}
