import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import {
  findImporters,
  findRepeatedFiles,
  getTestLimitMs,
  selectShard,
  testFiles,
} from '../../tools/runner/tiers.ts';

test('npm test uses no program that has to be installed or downloaded', () => {
  for (const module of ['missing', 'npm', 'packed']) {
    const users = findImporters(`test/support/${module}.ts`);
    assert.ok(
      testFiles('system').some((file) => users.has(file)),
      module,
    );
    assert.deepEqual(
      testFiles('unit').filter((file) => users.has(file)),
      [],
    );
  }
});

test('the stress tier repeats the tests that have a seed or a time limit, and no others', () => {
  const repeated = findRepeatedFiles();
  assert.ok(repeated.has('packages/raft/test/dumb-twin.test.ts'));
  assert.ok(repeated.has('test/system/sdk/locks.test.ts'));
  assert.ok(repeated.get('packages/kv/src/txn/write-txn.test.ts')?.length, 'its other tests are left out');
  assert.ok(!repeated.has('test/system/tooling/tiers.test.ts'));
});

test('the shards of a tier have each file once', () => {
  const paths = testFiles('stress');
  assert.deepEqual(
    ['1/3', '2/3', '3/3'].flatMap((shard) => selectShard(paths, shard)).sort(),
    paths.toSorted(),
  );
  for (const shard of ['0/3', '4/3', '2']) assert.throws(() => selectShard(paths, shard), /expected a part/);
});

test('a missing program is a warning that names the remedy, and a failure in CI', () => {
  const script = `(await import("${new URL('../../support/debian.ts', import.meta.url)}")).debianProgram('wrk')`;
  for (const [CI, status] of [
    ['', 0],
    ['true', 1],
  ] as const) {
    const ran = spawnSync(process.execPath, ['-e', script], { env: { CI, PATH: '' }, encoding: 'utf8' });
    assert.match(ran.stderr, /wrk is missing: npm run setup:interop/);
    assert.equal(ran.status, status);
  }
});

test('a file that ends the process of its group fails the run, even with status 0', () => {
  const file = join(temporaryDirectory('group'), 'exits.mjs');
  writeFileSync(file, 'process.exit(0);');
  const suites = new URL('../../tools/runner/suites.ts', import.meta.url);
  const script = `await (await import("${suites}")).runSuites([process.argv[1]])`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', script, file], { env: {}, encoding: 'utf8' });
  assert.match(stderr, /ended during .*exits\.mjs/);
  assert.equal(status, 1);
});

test('a test of npm test may take a minute, and a named file of a slower tier may take longer', () => {
  assert.equal(getTestLimitMs('unit', testFiles('unit')), 60_000);
  assert.equal(
    getTestLimitMs('unit', ['test/system/application/main-job.test.ts']),
    getTestLimitMs('system', []),
  );
});

for (const [fault, body, explanation] of [
  [
    'waits for an event',
    `await once(process, 'never')`,
    /The test "stuck" did not end within 1 s\.\nIt waits for the event 'never' at .*stuck\.mjs:4/,
  ],
  [
    'leaves a program with its output behind',
    `(await import('node:child_process')).spawn('sleep', ['3600'], { stdio: 'inherit' })`,
    /kept alive by: .*ProcessWrap/,
  ],
  ['never returns to the event loop', 'for (;;);', /The test "stuck" did not end within 1 s/],
  ['leaves a timer behind', '', /within 1 s\.\nThe process is kept alive by: .*Timeout/],
] as const) {
  test(`the watchdog ends a file whose test ${fault}, and says so`, () => {
    const file = join(temporaryDirectory('watchdog'), 'stuck.mjs');
    const lines = [
      `import { once } from 'node:events';`,
      `import { test } from 'node:test';`,
      'setInterval(() => {}, 1000);',
      `test('stuck', async () => { ${body} });`,
    ];
    writeFileSync(file, lines.join('\n'));
    const watchdog = new URL('../../tools/runner/watchdog.ts', import.meta.url);
    const options = { env: { TEST_LIMIT_MS: '1000' }, encoding: 'utf8' } as const;
    const { status, stderr } = spawnSync(process.execPath, [`--import=${watchdog}`, file], options);
    assert.match(stderr, explanation);
    assert.notEqual(status, 0);
  });
}

test('tests poll with `until`, which has a bound and names its condition', () => {
  const polls =
    /^ *while \(.*\)\s+await (next\w+|setImmediate|sleep|new Promise\((\(\w+\) => )?setImmediate)\b.*/gm;
  const found = files
    .filter((file) => file.endsWith('.test.ts') || file.startsWith('test/suites/'))
    .flatMap((file) => [...read(file).matchAll(polls)].map(([loop]) => `${file}: ${loop.trim()}`));
  assert.deepEqual(found, []);
});
