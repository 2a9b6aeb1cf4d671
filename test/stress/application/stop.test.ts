/** No program outlives `musterd up` or `musterd run`, and none of them waits for the other's output. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { describe, test } from 'node:test';
import { COMMAND, Project } from '../../support/application.ts';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { sampleCases, stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const calling = (service: string, HOW = '') => ({ environment: { CALLS: `\${${service}.url}`, HOW } });
const awaitNothingLeft = (project: Project) =>
  until(() => assert.deepEqual([...project.listProcesses()], []));
/** A shell with a server that ignores SIGTERM, and another process beside that. */
const WRAPPED = { command: `sleep 600 & ${COMMAND}; exit 5`, environment: { HOW: 'stubborn' } };

async function pressCtrlC(child: Child): Promise<void> {
  const sinceMs = performance.now();
  await child.stop('SIGINT');
  stressTimeLimit(performance.now() - sinceMs, 5000);
}

describe('a stop', { concurrency: 2 }, () => {
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    test(`by ${signal} ends callers before the services that they call`, async () => {
      using project = await Project.create();
      const front = { proxy: true, environment: { CALLS: `\${cart.url}`, HOW: 'lingers' } };
      project.write({ stock: {}, front, cart: calling('stock', 'lingers') });
      const up = await project.up();
      await project.get('front');
      assert.equal(await up.stop(signal), 'exit code 0');
      await awaitOutput(up, /Everything has stopped/);
      assert.deepEqual(
        [...up.output.matchAll(/^(\w+) +\| (got|has) /gm)].map(([, name, verb]) => `${name} ${verb}`),
        ['front got', 'front has', 'cart got', 'cart has', 'stock got', 'stock has'],
      );
      await awaitNothingLeft(project);
    });

  test('by Ctrl-C lets a request in flight finish, with the calls that it makes later', async () => {
    using project = await Project.create();
    project.write({ front: calling('cart'), cart: calling('stock'), stock: {} });
    const up = await project.up();
    const response = project.get('front', '/slow');
    await awaitOutput(up, /a slow request has begun/);
    const stopped = up.stop('SIGINT');
    await response;
    assert.equal(await stopped, 'exit code 0');
  });

  test('by Ctrl-C waits for a stubborn program only for its grace period, and not for an idle connection', {
    skip: skipWithout('ip'),
  }, async () => {
    using project = await Project.create();
    const brief = { stop_grace_period: '1s' };
    project.write({
      a: { ...calling('b', 'stubborn'), ...brief },
      b: calling('a'),
      wrapped: { ...WRAPPED, ...brief },
    });
    const up = await project.up();
    const idle = connect(Number((await project.get('a', '/env')).PORT)).on('error', () => {});
    idle.write('GET /env HTTP/1.1\r\nHost: a\r\n\r\n');
    await once(idle, 'data');
    await pressCtrlC(up);
    assert.match(up.output, /a is killed, because it did not end at SIGTERM/);
    await awaitNothingLeft(project);
  });

  test('does not wait for a registry that is gone', async () => {
    const cluster = await startMuster(1);
    using project = await Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}` });
    project.write({ front: calling('cart'), cart: {} });
    const run = project.spawn('run', 'other', '--', process.execPath, 'program.cjs');
    const [up] = await Promise.all([project.up(), awaitOutput(run, /is registered/)]);
    await project.get('front');
    await cluster.close();
    assert.match((await project.command('restart', 'cart')).output, /no registry answers/);
    await project.get('front');
    const sinceMs = performance.now();
    await Promise.all([up.stop('SIGINT'), run.stop('SIGINT')]);
    stressTimeLimit(performance.now() - sinceMs, 1500);
    for (const child of [up, run])
      await awaitOutput(child, /was not deregistered, because the registry does not answer/);
    await awaitNothingLeft(project);
  });

  test('by SIGKILL of up or run ends their programs, and the registry', async () => {
    using project = await Project.create();
    project.write({ front: calling('wrapped'), wrapped: WRAPPED });
    const up = await project.up();
    const run = project.spawn('run', 'other', '--env=HOW=stubborn', '--', 'sh', '-c', WRAPPED.command);
    await awaitOutput(run, /is registered/);
    await Promise.all([up.stop('SIGKILL'), run.stop('SIGKILL')]);
    await awaitNothingLeft(project);
    assert.match((await project.command('ps')).output, /you run no `musterd up`/);
  });

  test('by Ctrl-C while the programs start leaves none', async () => {
    using project = await Project.create();
    project.write({ deaf: { environment: { HOW: 'deaf' } }, crashes: { environment: { HOW: 'crashes' } } });
    const up = project.spawn('up', ...project.portFlags);
    await awaitOutput(up, /crashes: .* exit status 3, and starts again in 0.5 s/);
    await pressCtrlC(up);
    await awaitNothingLeft(project);
  });
});

const readMegabytes = (pid: number) =>
  Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;

describe('300 MB of output', () => {
  /** `script` gives the command a terminal, which stops reading when nobody reads `script` itself. */
  const READERS = { 'a pipe': 'exec sh -c "$0"', 'a terminal': 'exec script -qec "$0" /dev/null' };
  for (const [reader, script] of sampleCases(Object.entries(READERS)))
    test(`holds up no call and fills no memory while ${reader} does not read`, async () => {
      using project = await Project.create({ SHELL: '/bin/sh', NO_COLOR: '', FORCE_COLOR: '' });
      project.write({ front: calling('cart'), cart: {}, noisy: {} });
      const line = `exec ${[...project.musterd, 'up', ...project.portFlags].map((word) => `'${word}'`).join(' ')}`;
      const child = new Child('sh', ['-c', script, line], {
        cwd: project.cwd,
        env: project.env,
        stdin: 'pipe',
      });
      await awaitOutput(child, /All services are up/);
      const [pid = 0] =
        [...project.listProcesses()].find(([, words]) =>
          words.startsWith(`${project.musterd.join(' ')} up`),
        ) ?? [];
      await project.get('front');
      assert.equal(child.output.includes('mfront |\x1b[0m pid'), reader === 'a terminal');
      const before = readMegabytes(pid);
      child.process.stdout?.pause();
      const callers = project.keepCalling(async () => {
        const sinceMs = performance.now();
        await project.get('front');
        stressTimeLimit(performance.now() - sinceMs, 500);
      });
      for (let i = 0; i < 3; i++) await project.get('noisy', '/flood');
      assert.deepEqual(await callers.stop(), []);
      assert.ok(readMegabytes(pid) - before < 150, `it grew from ${before} to ${readMegabytes(pid)} MB`);
      if (reader === 'a pipe') {
        child.process.stdout?.resume();
        await awaitOutput(child, /\d+ bytes of output were dropped/);
      }
      process.kill(pid, 'SIGINT');
      await until(() => !project.listProcesses().has(pid));
      await child.stop('SIGKILL');
      await awaitNothingLeft(project);
    });
});
