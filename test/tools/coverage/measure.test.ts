import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { root } from './marks.ts';
import { coverageOf, gapsOf } from './measure.ts';

const FILE = 'packages/raft/src/quorum.ts';

test('what V8 counts is told by the places of the source, and of each branch by its ways', async () => {
  const directory = temporaryDirectory('coverage');
  try {
    const script = `import { voteResult } from '${root}${FILE}';
      if (voteResult([1n, 2n, 3n], new Map([[1n, true], [3n, true]])) !== 'won') process.exit(1);`;
    // Of code that was compiled before, V8 may count less.
    const env = { ...process.env, NODE_V8_COVERAGE: directory, NODE_DISABLE_COMPILE_CACHE: '1' };
    const ran = spawnSync(process.execPath, ['--input-type=module', '-e', script], { env, encoding: 'utf8' });
    assert.equal(ran.status, 0, ran.stderr);
    const map = await coverageOf(directory);
    assert.deepEqual(map.files(), [`${root}${FILE}`]);
    const lines = readFileSync(`${root}${FILE}`, 'utf8').split('\n');
    const lineOf = (text: string) => lines.findIndex((line) => line.includes(text)) + 1;
    const [early, late] = [lineOf("if (yes >= needed) return 'won'"), lineOf("'pending' : 'lost'")];
    assert.ok(early > 0 && late === early + 1);
    const covered = map.fileCoverageFor(`${root}${FILE}`).getLineCoverage();
    assert.deepEqual([covered[early], covered[late]], [1, 0]);
    const gaps = gapsOf(map).filter(({ line }) => line === early || line === late);
    assert.deepEqual(
      gaps.map(({ line, kind }) => [line, kind]),
      [
        [early, 'else'],
        [late, 'cond-expr 1'],
        [late, 'cond-expr 2'],
      ],
    );
  } finally {
    rmSync(directory, { recursive: true });
  }
});
