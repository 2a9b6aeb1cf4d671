/** The GitHub workflow, by actionlint. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { files, ROOT, read } from '../../../apps/dev/src/repository.ts';
import { condaProgram } from '../../support/conda.ts';

const actionlint = condaProgram('actionlint');
const CI = '.github/workflows/ci.yml';

const lint = (input: string) => spawnSync(actionlint as string, ['-'], { input, encoding: 'utf8' });

describe('the workflows', { skip: actionlint === undefined && 'needs actionlint' }, () => {
  it('pass actionlint, which finds a planted mistake', () => {
    for (const path of files.filter((one) => one.startsWith('.github/workflows/'))) {
      const { status, stdout, stderr } = lint(read(path));
      assert.equal(status, 0, `${path}: ${stdout}${stderr}`);
    }
    assert.match(
      lint(read(CI).replace('persist-credentials', 'keep-credentials')).stdout,
      /keep-credentials/,
    );
  });

  it('run .ci/run, and may only read the repository', () => {
    const { permissions, jobs } = parse(read(CI));
    assert.deepEqual(permissions, { contents: 'read' });
    assert.equal(jobs.test.permissions, undefined);
    assert.deepEqual(jobs.test.steps.at(-1), { run: '.ci/run' });
    assert.ok(statSync(join(ROOT, '.ci/run')).mode & 0o100, 'it is executable');
  });
});
