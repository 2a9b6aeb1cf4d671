/** Jobs, workers and reloads under `musterd run`, with real processes. `npm run sim:supervisor` has slow starts and long waits. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import type { Child } from '../../support/child.ts';
import { createCommands } from '../../support/config-commands.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const cluster = await startMuster(1);
const ctl = createCommands(cluster.endpoints);
const project = await Project.create({
  MUSTER_ENDPOINTS: `${cluster.endpoints}`,
  CACHE_DIRECTORY: temporaryDirectory('cache'),
});
after(() => project[Symbol.dispose]());
after(() => cluster.close());

/** It runs until the file `$1` exists, and then exits with 7. */
const JOB = 'echo "begins with $RATE"; until [ -e "$1" ]; do sleep 0.1; done; exit 7';
const WORKER = `echo "begins with $RATE"; test "$RATE" != fatal || exit 3
trap 'sleep 0.3; echo ends; exit' TERM; touch "$MUSTER_ID"; while :; do sleep 0.1; done`;
/** A watch of a file follows its inode, and so hears only of the first replacement. */
const WATCHER = `const { readFileSync, watch } = require('node:fs');
const read = () => readFileSync(process.env.MUSTER_CONFIG_FILE, 'utf8');
let value = read();
watch(process.env.MUSTER_CONFIG_FILE, () => (value = read()));
require('node:http').createServer((_, response) => response.end(value)).listen(process.env.PORT);`;

const run = (name: string, flags: readonly string[], script: string) =>
  project.spawn('run', name, `--config=${name}`, ...flags, '--', 'sh', '-c', script, 'sh', `${name}.end`);
const setRate = (name: string, rate: unknown, ...flags: string[]) =>
  ctl.run(['config', 'set', name, JSON.stringify({ rate }), '--every=1s', ...flags]);
const listSteps = ({ output }: Child) => output.match(/^(begins.*|ends)$/gm);
const awaitTaken = (name: string) =>
  until(async () =>
    assert.match(await (await fetch(`${project.registry}/v1/configs/${name}/readers`)).text(), /"taken":1/),
  );

describe('musterd run', { concurrency: true, timeout: 120_000 }, () => {
  test('lets a job finish with its values, and checks them anew for the next release', async () => {
    await setRate('job', 1);
    const job = run('job', ['--job'], JOB);
    await awaitOutput(job, /begins/);
    assert.equal((await setRate('job', 2)).status, 0);

    writeFileSync(join(project.cwd, 'job.end'), '');
    assert.equal(await job.exited, 'exit code 7');
    assert.deepEqual(listSteps(job), ['begins with 1']);

    const refused = run('job', ['--job', '--config-check=test -n "$CURRENCY"'], JOB);
    await awaitOutput(refused, /job waits, because it refuses job v2/);
    assert.deepEqual([await refused.stop(), listSteps(refused)], ['exit code 1', null]);
  });

  test('fails a job that gets no usable value, and does not run it with the value of its last run', async () => {
    const flags = ['--job', '--start-period=3s', '--config-check=test "$RATE" != bad'];
    const runJob = async () => {
      const job = run('nightly', flags, 'echo "begins with $RATE"; sleep 1.5');
      return [await job.exited, listSteps(job)];
    };
    assert.deepEqual(await runJob(), ['exit code 1', null]);

    await setRate('nightly', 1);
    assert.deepEqual(await runJob(), ['exit code 0', ['begins with 1']]);

    await setRate('nightly', 'bad');
    assert.deepEqual(await runJob(), ['exit code 1', null]);
  });

  test('ends a worker before its successor starts, and rolls back a value with which that crashes', async () => {
    await setRate('worker', 1);
    const worker = run('worker', ['--worker', '--healthcheck=test -e "$MUSTER_ID"'], WORKER);
    await awaitTaken('worker');

    assert.equal((await setRate('worker', 2)).status, 0);
    assert.equal((await setRate('worker', 'fatal')).status, 6);
    await until(() => listSteps(worker)?.length === 6);
    const steps = ['begins with 1', 'ends', 'begins with 2', 'ends', 'begins with fatal', 'begins with 2'];
    assert.deepEqual(listSteps(worker), steps);
    await worker.stop();
  });

  test('never starts a program again that has not opened its port, and names both flags', async () => {
    await setRate('stray', 1);
    const stray = run('stray', ['--start-period=1s'], JOB);
    await awaitOutput(stray, /begins/);
    const { status, stdout, stderr } = await setRate('stray', 2);
    assert.match(stdout + stderr, /never opened its port.*--worker.*--job/);
    assert.notEqual(status, 0);
    assert.equal(await ctl.config('get', 'stray'), '{"rate":2}\n');

    writeFileSync(join(project.cwd, 'stray.end'), '');
    assert.equal(await stray.exited, 'exit code 7');
    assert.deepEqual(listSteps(stray), ['begins with 1']);
  });

  test('fails a change whose file the program has not read', async () => {
    const [port] = await freePorts(1);
    await setRate('watcher', 1);
    const flags = [`--port=${port}`, '--config=watcher=a.json', '--config-reload=true', '--start-period=3s'];
    const watcher = project.spawn('run', 'watcher', ...flags, '--', process.execPath, '-e', WATCHER);
    await awaitTaken('watcher');

    assert.equal((await setRate('watcher', 2)).status, 0);
    const { status, stderr } = await setRate('watcher', 3);
    assert.match(stderr, /has not read a\.json/);
    assert.equal(status, 6);
    assert.equal(await (await fetch(`http://127.0.0.1:${port}`)).text(), '{"rate":2}');
    await watcher.stop();
  });
});
