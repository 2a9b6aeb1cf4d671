/** What a command has started ends when that command is killed, at whatever moment. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Project } from '../../support/application.ts';
import { portsInARow } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const SLEEPER = ['sleep', '601'];
const hasSleeper = (project: Project) => [...project.listProcesses().values()].includes('sleep 601 ');

/** Makes `musterd` hang in Node's `spawn` once the sleeper runs, as on a busy machine, and so before it has the pid. */
const HANG_IN_SPAWN = `
  const childProcess = require('node:child_process');
  const { spawn } = childProcess;
  childProcess.spawn = (file, args, options) => {
    const child = spawn(file, args, options);
    if (args.join(' ').endsWith('601')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    return child;
  };
  require('node:module').syncBuiltinESMExports();`;

/** Keeps one member from its first line until its parent is gone. Alone, it never has a quorum. */
const LOAD_UNTIL_ORPHANED = `if (process.argv.includes('--name=m1')) {
  console.log('loading');
  await new Promise((resolve) => process.once('disconnect', resolve));
}`;

describe('SIGKILL', { concurrency: 2 }, () => {
  for (const [what, service] of Object.entries({
    'a program': { command: SLEEPER.join(' '), register: false },
    'a health check': { healthcheck: { test: ['CMD', ...SLEEPER], interval: '1s' } },
  })) {
    test(`of up while it starts ${what} leaves no process`, async () => {
      using project = await Project.create({ NODE_OPTIONS: '--require=./hang.cjs' });
      writeFileSync(join(project.cwd, 'hang.cjs'), HANG_IN_SPAWN);
      project.write({ service });
      const up = project.spawn('up', ...project.portFlags);
      await until(() => hasSleeper(project));
      up.process.kill('SIGKILL');
      await until(() => assert.deepEqual([...project.listProcesses()], []));
    });
  }

  test('of exec ends its command', async () => {
    using project = await Project.create();
    project.write({ api: {} });
    await project.up();
    const exec = project.spawn('exec', 'api', '--', 'sh', '-c', `${SLEEPER.join(' ')}; echo done`);
    await until(() => hasSleeper(project));
    exec.process.kill('SIGKILL');
    await until(() => !hasSleeper(project));
  });

  test('of musterd ends a member that is still loading', async () => {
    using project = await Project.create({ NODE_OPTIONS: '--import=./slow.mjs' });
    writeFileSync(join(project.cwd, 'slow.mjs'), LOAD_UNTIL_ORPHANED);
    const musterd = project.spawn(
      '--members=3',
      `--port=${await portsInARow(6)}`,
      `--local-proxy=${project.proxyPort}`,
    );
    await until(() => musterd.output.includes('loading'));
    musterd.process.kill('SIGKILL');
    await until(() => assert.deepEqual([...project.listProcesses()], []));
  });
});
