import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, type TestContext, test } from 'node:test';
import { orElse } from '@muster/base';

const MODULE = new URL('watchdog.ts', import.meta.url).href;
/** Names its process, and then runs for longer than the test may take. */
const JOB = `sh -c 'echo job $$; exec sleep 100'`;

/** Makes the owner hang in Node's `spawn` once its program runs, as on a busy machine, and so before it has the pid. */
const HANG_IN_SPAWN = `
  import childProcess from 'node:child_process';
  import { syncBuiltinESMExports } from 'node:module';
  const { spawn } = childProcess;
  childProcess.spawn = (file, args, options) => {
    const child = spawn(file, args, options);
    if (options.stdio === 'inherit') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
    return child;
  };
  syncBuiltinESMExports();`;

type Owner = { readonly detached?: boolean; readonly before?: string; readonly after?: string };

/** Starts a script under an owner, kills the owner once all of `lines` are printed, and returns the whole output. */
async function killOwner(t: TestContext, script: string, lines: readonly string[], owner: Owner = {}) {
  const { detached = false, before = '', after = '' } = owner;
  const code = `${before}
    import { WatchedProgram } from '${MODULE}';
    const program = new WatchedProgram(500);
    program.spawn('sh', ['-c', process.argv[1]], { stdio: 'inherit', detached: ${detached} });
    ${after}
    console.log('started');`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', code, script]);
  let output = '';
  child.stdout.on('data', (text) => (output += text));
  const signal = AbortSignal.timeout(40_000);
  const says = async (line: string) => {
    while (!output.includes(line)) await once(child.stdout, 'data', { signal });
  };
  let hasEnded = false;
  t.after(() => {
    child.kill('SIGKILL');
    const job = /job (\d+)/.exec(output)?.[1];
    if (job && !hasEnded) orElse(() => process.kill(Number(job), 'SIGKILL'), false);
  });

  for (const line of lines) await says(line);
  child.kill('SIGKILL');
  // The output stays open until the last process that has inherited it has ended.
  await once(child.stdout, 'close', { signal });
  hasEnded = true;
  return output;
}

describe('when its owner is killed', { concurrency: 4 }, () => {
  const isLinux = process.platform === 'linux';
  const SCRIPTS = {
    'a job of a script': `${JOB}; echo done`,
    'a job that ignores SIGTERM': `trap '' TERM; ${JOB}; echo done`,
    'a job without variables': `exec env -i sh -c "${JOB.replaceAll('$', '\\$')}; echo done"`,
    'jobs that are started all the time': `trap '' TERM; echo job $$; for i in $(seq 500); do sleep 100 & sleep 0.02; done`,
    ...(isLinux && { 'a job whose parent is gone': `(${JOB} &); sleep 100` }),
  };

  for (const detached of [false, true]) {
    const where = detached ? 'in a group of its own' : "in the owner's group";
    for (const [what, script] of Object.entries(SCRIPTS)) {
      test(`the watchdog ends ${what} ${where}`, async (t) => {
        const output = await killOwner(t, script, ['job', 'started'], { detached });
        assert.match(output, /job/);
      });
    }

    test(`the watchdog ends a program ${where} whose pid the owner has not learnt yet`, async (t) => {
      const output = await killOwner(t, `${JOB}; echo done`, ['job'], { detached, before: HANG_IN_SPAWN });
      assert.doesNotMatch(output, /started|done/);
    });
  }

  test('a program gets SIGTERM first', async (t) => {
    const output = await killOwner(t, `trap 'echo told; exit' TERM; ${JOB} & wait`, ['job', 'started']);
    assert.match(output, /told/);
  });

  const LATER = `sh -c 'echo job $$; sleep 2; echo alive'`;
  test('a program that was released runs on', async (t) => {
    const output = await killOwner(t, LATER, ['job', 'started'], { after: 'program.release();' });
    assert.match(output, /alive/);
  });

  test('a daemon runs on', { skip: !isLinux }, async (t) => {
    const output = await killOwner(t, `(setsid ${LATER} &); echo left; sleep 100`, [
      'job',
      'left',
      'started',
    ]);
    assert.match(output, /alive/);
  });
});
