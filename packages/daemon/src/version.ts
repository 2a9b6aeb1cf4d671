/** Muster's version and commit. The release's bundler replaces this module with the values of its exports. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import manifest from '../../../package.json' with { type: 'json' };

/** `git archive` replaces this placeholder with the commit, because `.gitattributes` asks for that. */
const ARCHIVED_COMMIT = '$Format:%H$';

function readCommit(): string {
  if (!ARCHIVED_COMMIT.startsWith('$')) return ARCHIVED_COMMIT;
  // Without --git-dir, a copy of the sources inside another repository would get that repository's commit.
  const gitDir = fileURLToPath(new URL('../../../.git', import.meta.url));
  const git = spawnSync('git', ['--git-dir', gitDir, 'rev-parse', 'HEAD'], { timeout: 5000 });
  return git.status === 0 ? String(git.stdout) : 'unknown';
}

export const MUSTER_VERSION: string = manifest.version;
/** The first 12 digits of the commit, or `unknown`. A release of uncommitted changes appends `-dirty`. */
export const MUSTER_COMMIT: string = readCommit().slice(0, 12);
