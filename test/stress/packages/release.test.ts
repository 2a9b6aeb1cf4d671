/** `npm run release` makes the same bytes from one commit. This builds HEAD, so commit a change before you test it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { ROOT, read } from '../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { condaProgram } from '../../support/conda.ts';
import { installed, plainEnv } from '../../support/packed.ts';

const { version } = JSON.parse(read('package.json'));
const helm = condaProgram('helm');

/** Runs a shell script, in which `$0` is this repository. Resolves with its output. */
async function run(cwd: string, script: string): Promise<string> {
  const options = { cwd, env: plainEnv(), timeout: 20 * 60_000 };
  return (await promisify(execFile)('sh', ['-ec', script, ROOT], options)).stdout;
}

describe('the release', () => {
  const [clone, archive] = [temporaryDirectory('clone'), temporaryDirectory('unpacked archive')];
  const [out, otherOut] = [join(clone, 'apps/dev/dist'), join(archive, 'deeper/apps/dev/dist')];
  const chart = `muster-${version}.tgz`;
  before(async () => {
    // The builds run side by side, but their files still get different times.
    await Promise.all([
      run(clone, 'umask 022; git clone --quiet "$0" .; TZ=UTC LC_ALL=C npm run release'),
      run(
        archive,
        `umask 077; mkdir deeper; cd deeper; git -C "$0" archive HEAD | tar -x --no-same-permissions
         TZ=Pacific/Auckland LC_ALL=tr_TR.UTF-8 npm run release`,
      ),
    ]);
  });

  it('has the same bytes from a clone and from an archive, with another folder, umask, time zone and locale', () => {
    const readSums = (folder: string) => readFileSync(join(folder, 'SHA256SUMS'), 'utf8');
    assert.equal(readSums(otherOut), readSums(out));
  });

  it('has a checksum of every tarball', async () => {
    const tarballs = readdirSync(out).filter((name) => name.endsWith('.tgz'));
    assert.equal(tarballs.length, 5);
    for (const folder of [out, otherOut]) {
      const checked = (await run(folder, 'sha256sum -c SHA256SUMS')).trimEnd().split('\n');
      assert.deepEqual(checked.sort(), tarballs.map((name) => `${name}: OK`).sort());
    }
  });

  it('has packages that npm installs together, and a program that names the commit', async () => {
    const packages = readdirSync(otherOut).filter((name) => name.endsWith('.tgz') && name !== chart);
    const project = await installed(...packages.map((name) => join(otherOut, name)));
    const commit = (await run(clone, 'git rev-parse HEAD')).slice(0, 12);
    const output = await run(
      project,
      'npm ls --all --omit=optional >/dev/null; node_modules/.bin/musterd --version',
    );
    assert.ok(output.includes(`Muster Version: ${version}\nGit SHA: ${commit}\n`), output);
  });

  it('has a chart that Helm reads', { skip: !helm }, async () => {
    const manifests = await run(out, `"${helm}" lint ${chart} >/dev/null; "${helm}" template test ${chart}`);
    assert.ok(manifests.includes(`helm.sh/chart: muster-${version}\n`));
    assert.match(manifests, new RegExp(`image: "?muster:${version}"?$`, 'm'));
  });
});
