/** Dependencies, jobs, checks and the daily commands of `musterd up`, each once with real processes. The simulator has their races. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import type { Instance } from '@muster/contract';
import { COMMAND, Project } from '../../support/application.ts';
import { Child } from '../../support/child.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const cluster = await startMuster(1);
after(() => cluster.close());

const create = (namespace: string) =>
  Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}`, MUSTER_NAMESPACE: namespace });
const touch = (project: Project, name: string) => writeFileSync(join(project.cwd, name), '');
const AFTER_MIGRATION = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };

async function listInstances(project: Project, service: string): Promise<Instance[]> {
  const response = await fetch(
    `${project.registry}/v1/services/${service}/instances?ns=${project.env.MUSTER_NAMESPACE}`,
  );
  return (await response.json()).instances ?? [];
}

async function expectCommand(project: Project, line: string, status: number, text: RegExp): Promise<void> {
  const result = await project.command(...line.split(' '));
  assert.match(result.output, text);
  assert.equal(result.status, status, result.output);
}

describe('musterd up', { concurrency: 3 }, () => {
  test('starts an API only after its migration has succeeded, under the id that it had while it waited', async () => {
    using project = await create('order');
    project.write({
      api: AFTER_MIGRATION,
      migrate: { command: 'test -e mended || exit 7', depends_on: { db: { condition: 'service_healthy' } } },
      db: {
        scheme: 'tcp',
        healthcheck: {
          test: 'test -e ready || { echo not today; exit 1; }',
          interval: '200ms',
          start_period: '5m',
        },
      },
      unrelated: {},
    });
    const up = project.spawn('up', ...project.portFlags, 'api');
    await awaitOutput(up, /db listens, and gets calls once its check passes: .* not today/);
    const waiting = await until(async () => (await listInstances(project, 'api'))[0] ?? false);
    assert.deepEqual([waiting.status, waiting.url], ['starting', undefined]);

    touch(project, 'ready');
    await awaitOutput(up, /Not all services are up:[\s\S]*^api +blocked .* migrate has failed$/m);
    await expectCommand(project, 'restart api', 1, /because migrate has failed/);
    await expectCommand(project, 'restart api migrate', 7, /migrate has failed: .* exit status 7/);
    assert.doesNotMatch(up.output, /^api +\||^All services|unrelated/m);

    touch(project, 'mended');
    await expectCommand(project, 'restart migrate', 0, /migrate has completed/);
    await awaitOutput(up, /All services are up/);
    assert.deepEqual(
      (await listInstances(project, 'api')).map(({ id, status }) => [id, status]),
      [[waiting.id, 'up']],
    );

    rmSync(join(project.cwd, 'ready'));
    await awaitOutput(up, /db is unhealthy/);
    await expectCommand(project, 'ps', 0, /^db .* unhealthy .* not today$/m);
    await until(async () =>
      assert.equal(
        (await listInstances(project, 'db'))[0]?.healthReason,
        'its healthcheck ended with exit status 1',
      ),
    );
  });

  test('a program with a port of its own, or with none, is given advice that works', async () => {
    using project = await create('procfile');
    const [port] = await freePorts(1);
    const web = { command: `PORT=${port} ${COMMAND}` };
    const worker = { command: 'sleep 600' };
    project.write({ web, worker });
    const up = project.spawn('up', ...project.portFlags);
    const [advice] = await awaitOutput(up, /worker is not registered yet.*\n/);
    assert.match(advice, /give it `port: NUMBER`.* give it `worker: true`, or `job: true`/);
    assert.doesNotMatch(advice, /--port/);

    project.write({ web: { ...web, port }, worker: { ...worker, register: false } });
    await Promise.all([
      expectCommand(project, 'restart web', 0, /web is restarted/),
      expectCommand(project, 'restart worker', 0, /worker is restarted/),
    ]);
    assert.ok((await project.get('web')).pid);
  });

  test('keeps the good version if the new one only opens its port, answers 503, or fails after two seconds', async () => {
    using project = await create('broken');
    // Like `esbuild --watch`, this worker would quit if its input were closed.
    project.write({ api: {}, worker: { command: 'cat', register: false } });
    await project.up();
    const { pid } = await project.get('api');
    const callers = project.keepCalling(() => project.get('api'), 100);

    project.write({
      api: { environment: { HOW: 'preforks' } },
      worker: { command: 'sleep 2; exit 1', register: false },
    });
    await Promise.all([
      expectCommand(project, 'restart api', 1, /api was not replaced.* exit status 3/),
      expectCommand(project, 'restart worker', 1, /worker was not replaced.* exit status 1/),
    ]);
    project.write({
      api: { environment: { HOW: 'loading' } },
      worker: { command: 'cat', register: false, version: '2' },
    });
    await Promise.all([
      expectCommand(project, 'restart api --timeout=3s', 1, /did not serve within 3 s/),
      expectCommand(project, 'restart worker --canary', 2, /worker takes none/),
    ]);

    assert.deepEqual(await callers.stop(), []);
    await expectCommand(
      project,
      'ps',
      0,
      new RegExp(`^api +\\S+ +${pid} +serving .*\\nworker .* running +0`, 'm'),
    );
  });

  test('names stop-first when a second copy is refused, and then fails no call', async () => {
    using project = await create('exclusive');
    const web = { command: `flock --no-fork --nonblock lock ${COMMAND}` };
    project.write({ web });
    await project.up();
    const callers = project.keepCalling(() => project.get('web'), 100);

    await expectCommand(project, 'restart web', 1, /update_order: stop-first/);
    project.write({ web: { ...web, update_order: 'stop-first', id: 'web' } });
    await expectCommand(project, 'restart web web', 0, /web is restarted[\s\S]*web is restarted/);
    assert.deepEqual(await callers.stop(), []);
  });

  test('stops one service with its own signal, keeps its output, and starts it again at its fixed address', async () => {
    using project = await create('stop');
    const [port, address] = await freePorts(2);
    project.write({ web: { port, stop_signal: 'SIGINT', upstream: `web=${address}` } });
    const up = await project.up();
    assert.match(up.output, new RegExp(`^web +serving +http://127.0.0.1:${address}$`, 'm'));
    const follower = project.spawn('logs', 'web', '--follow');
    await awaitOutput(follower, /^pid \d+\n/);

    await expectCommand(project, 'stop web', 0, /web is stopped/);
    await assert.rejects(fetch(`http://127.0.0.1:${port}/`));
    await expectCommand(project, 'ps', 0, /^web .* stopped/m);
    await expectCommand(project, 'logs wbe', 2, /no service wbe/);

    await expectCommand(project, 'restart web', 0, /web is restarted/);
    const { pid } = await (await fetch(`http://127.0.0.1:${address}/`)).json();
    await awaitOutput(follower, new RegExp(`^pid \\d+\\npid ${pid}\\n$`));

    await up.stop();
    assert.equal(await follower.exited, 'exit code 0');
  });

  test("lets exec run a command with a service's variables, and the service itself with the user's input", async () => {
    using project = await create('exec');
    mkdirSync(join(project.cwd, 'api'));
    const command = `exec 3<&0; cat <&3 & exec ${COMMAND.replace('program', '../program')}`;
    project.write({ api: { command, directory: 'api', environment: { CALLS: `\${cart.url}` } }, cart: {} });
    await project.up();

    const script =
      'fetch(process.env.CALLS).then(({ status }) => process.exit(console.log(process.cwd(), `is ` + status) ?? 9))';
    const result = await project.command('exec', 'api', '--', process.execPath, '-e', script);
    assert.deepEqual(result, { status: 9, output: `${join(project.cwd, 'api')} is 200\n` });

    const callers = project.keepCalling(() => project.get('api'), 100);
    const [file = '', ...words] = project.musterd;
    const exec = new Child(file, [...words, 'exec', 'api'], {
      cwd: project.cwd,
      env: project.env,
      stdin: 'pipe',
    });
    exec.process.stdin?.write('typed by the user\n');
    const pid = Number((await awaitOutput(exec, /pid (\d+)\n/))[1]);
    await awaitOutput(exec, /typed by the user/);
    assert.equal((await project.get('api')).pid, pid);
    await expectCommand(project, 'restart api', 1, /runs under `musterd exec`/);

    await exec.stop('SIGINT');
    assert.notEqual((await project.get('api')).pid, pid);
    assert.deepEqual(await callers.stop(), []);
  });

  test('ends when nothing is left to run, with the status of what has failed', async () => {
    using project = await create('ends');
    project.write({
      migrate: { command: 'true' },
      check: { command: 'echo done', register: false, ...AFTER_MIGRATION },
    });
    await expectCommand(project, `up ${project.portFlags}`, 0, /^check +\| done$/m);
    project.write({ migrate: { command: 'exit 7' }, api: AFTER_MIGRATION });
    await expectCommand(
      project,
      `up ${project.portFlags}`,
      7,
      /Nothing is left to run, and migrate has failed/,
    );
  });

  test('sends SIGINT, and not SIGKILL, to a database that outlasts SIGTERM, as PostgreSQL 15 does in a long query', async () => {
    using project = await create('interrupt');
    const script = `net.createServer().listen(process.env.PORT);
      process.on('SIGTERM', () => {}).on('SIGINT', () => process.exit(console.log('a clean stop')))`;
    project.write({ db: { command: [process.execPath, '-e', script], scheme: 'tcp' } });
    const up = await project.up();
    await up.stop();
    await awaitOutput(up, /a clean stop/);
  });

  test('cuts a grace period short at a second Ctrl-C', async () => {
    using project = await create('hurry');
    project.write({ web: { environment: { HOW: 'stubborn' }, stop_grace_period: '1h' } });
    const up = await project.up();
    up.process.kill('SIGINT');
    await awaitOutput(up, /waiting for web to end after SIGTERM/);
    assert.equal(await up.stop('SIGINT'), 'exit code 0');
    await awaitOutput(up, /web is killed/);
  });
});
