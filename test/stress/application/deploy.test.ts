/** Deploys under `musterd up`: to several hosts, and behind a link to the newest release. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { getRollout, patchRollout, send, startRollout } from '@muster/sdk/admin';
import { servicesPrefix } from '@muster/services';
import { COMMAND, Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

/** Returns the variables with which `musterd` believes that systemd has started it, and a function that counts its notifications. */
function recordNotifications() {
  const tools = temporaryDirectory('notify');
  const notices = join(tools, 'notices');
  writeFileSync(notices, '');
  writeFileSync(join(tools, 'systemd-notify'), '#!/bin/sh\necho "$@" >> "$NOTIFY_SOCKET"\n', {
    mode: 0o755,
  });
  return {
    env: { NOTIFY_SOCKET: notices, PATH: `${tools}:${process.env.PATH}` },
    count: (pattern: RegExp) => readFileSync(notices, 'utf8').match(pattern)?.length ?? 0,
  };
}

describe('a deploy', { concurrency: 2 }, () => {
  test("joins the rollout of its version with the user's login, and never installs a version that was rolled back", async (t) => {
    const cluster = await startMuster(1);
    t.after(() => cluster.close());
    const MUSTER_ENDPOINTS = `${cluster.endpoints}`;
    await addUsers(MUSTER_ENDPOINTS, 'READWRITE', servicesPrefix('default', 'web'));
    await using root = connect({ endpoints: MUSTER_ENDPOINTS, auth: { name: 'root', password: PASSWORD } });

    const asService = { MUSTER_ENDPOINTS, MUSTER_USER: 'shop', MUSTER_PASSWORD: PASSWORD };
    using first = await Project.create(asService);
    using second = await Project.create(asService);
    const hosts = [first, second];
    const writeVersion = (version: string) => hosts.map((host) => host.write({ web: { version } }));
    const listPids = () => Promise.all(hosts.map((host) => host.listPids('web')));
    writeVersion('1');
    await Promise.all(hosts.map((host) => host.up()));

    writeVersion('2');
    assert.match((await first.command('restart', 'web', '--canary')).output, /uses your own login/);
    for (const host of hosts) host.env.MUSTER_USER = 'root';
    const deploys = hosts.map((host) => host.spawn('restart', 'web', '--canary'));
    await Promise.all(
      deploys.map((deploy) => awaitOutput(deploy, /on the other hosts too[\s\S]*^2, running/m)),
    );
    await send(root, patchRollout({ service: 'web' }, { state: 'promoted' }));
    for (const deploy of deploys) assert.equal(await deploy.exited, 'exit code 0');
    const good = await listPids();

    // A plain restart joins too, and so keeps its old instance until the verdict.
    writeVersion('3');
    const canary = first.spawn('restart', 'web', '--canary');
    await awaitOutput(canary, /^3, running/m);
    const plain = second.spawn('restart', 'web');
    await awaitOutput(plain, /^3, running/m);
    await send(root, patchRollout({ service: 'web' }, { state: 'rolled-back' }));
    for (const deploy of [canary, plain]) assert.equal(await deploy.exited, 'exit code 6');

    for (const { status, output } of await Promise.all([
      first.command('restart', 'web'),
      second.command('restart', 'web', '--canary'),
    ])) {
      assert.match(output, /web was not replaced, because 3 was rolled back/);
      assert.equal(status, 6);
    }
    assert.deepEqual(await listPids(), good);
    assert.equal((await second.get('web')).version, '2');

    const accepting = first.spawn('restart', 'web', '--canary', '--accept', 'GET /');
    await awaitOutput(accepting, /^3, running/m);
    const { body } = await send(root, getRollout({ service: 'web' }));
    assert.deepEqual(body.accept, ['GET /']);

    // The rollout of a later version does not make the registry forget a rollback.
    await send(root, patchRollout({ service: 'web' }, { state: 'rolled-back' }));
    await send(root, startRollout({ service: 'web' }, { version: '4' }));
    const forgotten = await second.command('restart', 'web');
    assert.match(forgotten.output, /3 was rolled back \(before the rollout of 4\)/);
    assert.equal(forgotten.status, 6);
  });

  test('refuses a version whose rollout runs, if the old instance would have to stop first', async (t) => {
    const cluster = await startMuster(1);
    t.after(() => cluster.close());
    await using muster = connect({ endpoints: cluster.endpoints });
    using project = await Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}` });
    const [port] = await freePorts(1);
    project.write({ web: { version: '1', port } });
    await project.up();
    const pids = await project.listPids('web');

    await send(muster, startRollout({ service: 'web' }, { version: '2', steps: [5], every: '1h' }));
    project.write({ web: { version: '2', port } });
    const { status, output } = await project.command('restart', 'web');
    assert.match(output, /web was not replaced, because its old instances must stop first/);
    assert.deepEqual([status, await project.listPids('web')], [1, pids]);

    await send(muster, patchRollout({ service: 'web' }, { state: 'promoted' }));
    assert.equal((await project.command('restart', 'web')).status, 0);
    assert.equal((await project.get('web')).version, '2');
  });

  test('repairs a version that crashes at every start, and no rollback stops the only instance that works', async (t) => {
    const cluster = await startMuster(1);
    t.after(() => cluster.close());
    await using muster = connect({ endpoints: cluster.endpoints });
    using project = await Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}` });
    const writeVersion = (version: string) => {
      const command = `test ! -e broken-${version} && exec ${COMMAND}`;
      project.write({ web: { version, command, restart: 'always' } });
    };
    const breakVersion = async (version: string) => {
      writeFileSync(join(project.cwd, `broken-${version}`), '');
      for (const pid of await project.listPids('web')) process.kill(pid, 'SIGKILL');
    };
    writeVersion('1');
    await project.up();

    await breakVersion('1');
    writeVersion('2');
    const repair = await project.command(
      'restart',
      'web',
      '--canary',
      '--steps=50',
      '--every=1s',
      '--deadline=1m',
    );
    assert.match(repair.output, /^2, promoted, 100 %, 2 is better, because no instance of another version/m);
    assert.equal(repair.status, 0);
    assert.equal((await project.get('web')).version, '2');

    await breakVersion('2');
    writeVersion('3');
    const canary = project.spawn('restart', 'web', '--canary');
    await awaitOutput(canary, /^3, running/m);
    await send(muster, patchRollout({ service: 'web' }, { state: 'rolled-back' }));
    assert.equal(await canary.exited, 'exit code 6');
    assert.equal((await project.get('web')).version, '3');
    await awaitOutput(canary, /keeps running, because no old instance of web serves/);
  });

  test('follows the link `current`, also after the first release has been deleted', async (t) => {
    const cluster = await startMuster(1);
    t.after(() => cluster.close());
    const top = temporaryDirectory('releases');
    const current = join(top, 'current');
    const release = async (version: string) => {
      mkdirSync(join(top, 'releases', version, '.git'), { recursive: true });
      rmSync(current, { force: true });
      symlinkSync(join('releases', version), current);
      const project = await Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}` }, current);
      project.write({ web: { version } });
      return project;
    };

    using first = await release('1');
    await first.up();
    for (const version of ['2', '3']) {
      const { status, output } = await (await release(version)).command('restart', 'web');
      assert.equal(status, 0, output);
      const { cwd, MUSTER_VERSION } = await first.get('web', '/env');
      assert.deepEqual([cwd, MUSTER_VERSION], [join(top, 'releases', version), version]);
      rmSync(join(top, 'releases', '1'), { recursive: true, force: true });
    }
  });

  test("extends its unit's start while the registry is away, and reports readiness once it is back", async (t) => {
    const cluster = await startMuster(1);
    t.after(() => cluster.close());
    await cluster.members[0]?.stop('SIGKILL');

    const { env, count } = recordNotifications();
    using project = await Project.create({ ...env, MUSTER_ENDPOINTS: `${cluster.endpoints}` });
    project.write({ web: {} });
    project.spawn('up');
    project.spawn('run', 'single', '--', 'sh', '-c', COMMAND);

    await until(() => count(/EXTEND_TIMEOUT_USEC/g) >= 2);
    assert.equal(count(/--ready/g), 0);
    await cluster.members[0]?.start();
    await until(() => count(/--ready/g) === 2);
  });

  stressTest('reports readiness, and names the one service that no registry answers', async (t) => {
    const cluster = await startMuster(1);
    t.after(() => cluster.close());
    const [closedPort] = await freePorts(1);
    const { env, count } = recordNotifications();
    using project = await Project.create({ ...env, MUSTER_ENDPOINTS: `${cluster.endpoints}` });
    project.write({ web: {}, lonely: { environment: { MUSTER_ENDPOINTS: `127.0.0.1:${closedPort}` } } });
    project.spawn('up');

    // The unit first waits a minute for that service, and extends its start every five seconds.
    await until(() => count(/EXTEND_TIMEOUT_USEC/g) >= 6);
    assert.equal(count(/--ready/g), 0);
    await until(() => count(/--ready --status=Not started: lonely/g) === 1);
  });

  test('starts no open registry for services that are meant for another', async () => {
    using project = await Project.create();
    project.write({ web: { environment: { MUSTER_USER: 'web:secret' } } });
    const refused = await project.command('up', ...project.portFlags);
    assert.match(
      refused.output,
      /^nothing was started, because web has a login in MUSTER_USER, but no registry/,
    );
    assert.equal(refused.status, 2);

    project.env.MUSTER_ENDPOINT = 'https://registry.example:2379';
    assert.match(
      (await project.command('up', ...project.portFlags)).output,
      /MUSTER_ENDPOINT is set: did you mean/,
    );
  });
});
