/** `musterd up`, `ps` and `restart` with programs that know nothing of Muster. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import type { CallList, Traffic } from '@muster/contract';
import { COMMAND, Project } from '../../support/application.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { readEvents } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

const refer = (service: string, attribute = 'url') => `\${${service}.${attribute}}`;
const calling = (service: string, HOW = '') => ({ environment: { CALLS: refer(service), HOW } });
const read = async <T>(project: Project, path: string) =>
  (await (await fetch(project.registry + path)).json()) as T;

describe('an application with a registry of its own', async () => {
  const project = await Project.create({ GREETING: 'hello' });
  after(() => project[Symbol.dispose]());
  mkdirSync(join(project.cwd, 'stock'));
  writeFileSync(join(project.cwd, '.env'), `PART='a$b'\nSECRET=\${PART}$unset\n`);
  const services = {
    front: calling('cart', 'calls first'),
    cart: { ...calling('stock', 'late'), replicas: 2, version: '1.10' },
    stock: {
      command: `${COMMAND.replace('program', '../program')} --port \${PORT}`,
      directory: 'stock',
      env_file: '.env',
      environment: {
        AT: `${refer('front', 'host')}:${refer('front', 'port')}=${refer('front', 'address')}`,
        SAY: `\${GREETING} $$1`,
      },
    },
    job: { command: 'echo migrated > /dev/stderr', register: false },
  };
  project.write(services);
  const up = await project.up();

  test('starts in any order, merges the output, and shows the addresses', async () => {
    assert.match(up.output, new RegExp(`^cart +serving +http://cart.localhost:${project.proxyPort}/$`, 'm'));
    assert.ok(up.output.includes(`${project.registry}/ui/`));
    for (const line of [/^cart-2 \| pid \d+$/m, /^front {2}\| pid \d+$/m, /^job {4}\| migrated$/m])
      assert.match(up.output, line);
    assert.doesNotMatch(up.output, /starts again/);
    assert.equal((await project.get('cart')).version, '1.10');
  });

  test('gives a program its folder, its port and its variables', async () => {
    assert.match(up.output, /\.env:2: SECRET: the variable after a \$ is not set/);
    const { cwd, args, PORT, AT, SAY, SECRET, FRONT_URL } = await project.get('stock', '/env');
    assert.deepEqual(
      [cwd, args, SAY, SECRET, FRONT_URL],
      [join(project.cwd, 'stock'), ['--port', PORT], 'hello $1', 'a$b', undefined],
    );
    assert.match(AT, /^(127\.0\.0\.1:\d+)=\1$/);
  });

  test('is one client of the registry, which still knows who calls whom', async () => {
    await project.get('front');
    const { observers } = await read<{ observers: unknown[] }>(project, '/v1/services/cart/observers');
    assert.equal(observers.length, 1);
    const { calls } = await read<CallList>(project, '/v1/calls');
    assert.deepEqual(calls.flatMap(({ from, to }) => (from ? `${from} ${to}` : [])).sort(), [
      'cart stock',
      'front cart',
      'stock front',
    ]);
    await until(async () => {
      const { rows } = await read<Traffic>(project, '/v1/services/cart/traffic?by=caller');
      assert.deepEqual(rows.map((row) => row.caller).sort(), ['front', 'musterd up']);
    });
  });

  test('starts a crashed program again, and records why it has ended', async () => {
    const [pid] = await project.listPids('stock');
    process.kill(pid as number, 'SIGKILL');
    await awaitOutput(up, /stock: the program ended with SIGKILL, and starts again/);
    assert.notEqual((await project.get('stock')).pid, pid);
    assert.match((await readEvents(project.registry, 'service=stock')).join('\n'), /^status .* SIGKILL$/m);
    await until(async () =>
      assert.match((await project.command('ps')).output, /^stock +\S+ +\d+ +serving +1 /m),
    );
  });

  test('replaces a service from the file as it is now, and keeps the old instances if the new ones fail', async () => {
    const callers = project.keepCalling(() => project.get('front'));
    project.write({ ...services, cart: { ...calling('stock'), replicas: 2, version: '2' } });
    const old = await project.listPids('cart');
    assert.equal((await project.command('restart', 'cart', 'front')).status, 0);
    const pids = await project.listPids('cart');
    assert.deepEqual(
      [pids.length, pids.filter((pid) => old.includes(pid)), (await project.get('cart')).version],
      [2, [], '2'],
    );
    for (const [HOW, problem] of [
      ['crashes', /exit status 3\. Its last lines:\npid \d+\ncannot open the database\n$/],
      ['unready', /did not serve within 2 s/],
    ] as const) {
      project.write({ ...services, cart: { ...calling('stock', HOW), health: '/', replicas: 2 } });
      const { status, output } = await project.command(
        'restart',
        'cart',
        `--timeout=${HOW === 'unready' ? 2 : 60}s`,
      );
      assert.match(output, problem);
      assert.deepEqual([status, await project.listPids('cart')], [1, pids]);
    }
    assert.deepEqual(await callers.stop(), []);
  });

  test('refuses a second up, a bad file and an unknown name, and goes on', async () => {
    writeFileSync(join(project.cwd, '.env'), 'SECRET=mended\n');
    project.write(services);
    assert.match((await project.command('up')).output, /^\w+ runs under another `musterd up` already/);
    assert.match(
      (await project.command('restart', 'crat')).output,
      /has no service crat: did you mean cart\?/,
    );
    assert.match(
      (await project.command('restart', 'job', '--canary')).output,
      /a canary needs calls to compare, and job takes none/,
    );
    assert.match(
      (await project.command('restart', 'front', '--canary')).output,
      /give front a new version in the file/,
    );
    project.write({ ...services, cart: { replica: 2 } });
    assert.match(
      (await project.command('restart', 'cart')).output,
      /^muster\.yaml:\d+: services\.cart\.replica: .* replicas\?/,
    );
    await project.get('front');
  });

  test('takes commands only from its user', () => {
    const [name = ''] = readdirSync(join(project.cwd, '.muster')).filter((file) => file.endsWith('.sock'));
    assert.equal(statSync(join(project.cwd, '.muster', name)).mode & 0o077, 0);
  });

  test('leaves nothing behind', async () => {
    assert.equal(await up.stop('SIGINT'), 'exit code 0');
    await until(() => assert.deepEqual([...project.listProcesses()], []));
    assert.match((await project.command('ps')).output, /you run no `musterd up` in this project/);
  });
});

describe('with a shared registry', { concurrency: true }, async () => {
  const cluster = await startMuster(1);
  after(() => cluster.close());
  const create = (namespace: string) =>
    Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}`, MUSTER_NAMESPACE: namespace });

  test('a service with a fixed port is replaced in place, and its calls wait', async () => {
    using project = await create('fixed');
    const [port] = await freePorts(1);
    project.write({ web: { port } });
    await project.up();
    const callers = project.keepCalling(() => project.get('web'));
    const { pid } = await project.get('web');
    assert.equal((await project.command('restart', 'web')).status, 0);
    assert.notEqual((await project.get('web')).pid, pid);
    project.write({ web: { port, environment: { HOW: 'crashes' } } });
    assert.equal((await project.command('restart', 'web')).status, 1);
    await project.get('web');
    assert.deepEqual(await callers.stop(), []);
  });

  test('a database has stopped before its successor starts', async () => {
    using project = await create('database');
    project.write({ db: { scheme: 'tcp', environment: { HOW: 'lingers' } } });
    const up = await project.up();
    assert.equal((await project.command('restart', 'db')).status, 0);
    await awaitOutput(up, /\| pid[\s\S]*\| pid/);
    assert.deepEqual(up.output.match(/(?<=\| )(pid|has ended)/g), ['pid', 'has ended', 'pid']);
  });

  test('a restart waits for a long request, and a service can go to no replicas and back', async () => {
    using project = await create('long');
    project.write({ web: { environment: { SLOW_MS: '11000' } } });
    const up = await project.up();
    const [{ pid }, response] = [await project.get('web'), project.get('web', '/slow')];
    await awaitOutput(up, /a slow request has begun/);
    for (const replicas of [0, 1]) {
      project.write({ web: { replicas } });
      assert.equal((await project.command('restart', 'web')).status, 0);
    }
    assert.equal((await response).pid, pid);
  });

  test('a server that leaves the foreground is not called up', async () => {
    using project = await create('daemon');
    project.write({ web: { command: 'true' } });
    const up = project.spawn('up', ...project.portFlags);
    await awaitOutput(up, /must stay in the foreground[\s\S]*Not all services are up/);
  });

  test('`run --env` gives the same references, and `run` says "is registered" only when the check passes', async () => {
    using project = await create('run');
    project.write({ cart: {} });
    await project.up();
    const [port] = await freePorts(1);
    const flags = [`--port=${port}`, '--health=/', `--env=CALLS=${refer('cart')}`, '--env=HOW=unready'];
    const run = project.spawn('run', 'front', ...flags, '--', process.execPath, 'program.cjs');
    await awaitOutput(run, /gets calls once its check passes: .*500/);
    await until(async () =>
      (await (await fetch(`${project.registry}/v1/services/front/instances?ns=run`)).text()).includes(
        `:${port}`,
      ),
    );
    assert.doesNotMatch(run.output, /is registered/);
    assert.equal((await fetch(`http://127.0.0.1:${port}/ready`)).status, 200);
    await awaitOutput(run, /is registered at/);
    await project.get('front');
  });
});

test('services with logins of their own register and call as those users', async (t) => {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  using project = await Project.create({ MUSTER_ENDPOINTS: `${cluster.endpoints}` });
  const ctl = async (line: string) =>
    assert.equal((await project.command('ctl', ...line.split(' '))).status, 0, line);
  await ctl('user add root:secret');
  for (const name of ['front', 'cart']) {
    await Promise.all([ctl(`user add ${name}:${name}-secret`), ctl(`role add ${name}`)]);
    await Promise.all([
      ctl(`user grant-role ${name} ${name}`),
      ctl(`role grant-permission ${name} readwrite /muster/default/services/${name}/ --prefix`),
    ]);
  }
  await ctl('role grant-permission front read /muster/default/services/cart/ --prefix');
  await ctl('auth enable');
  writeFileSync(join(project.cwd, 'password'), 'cart-secret');
  project.env.MUSTER_USER = 'front:front-secret';
  project.write({ front: calling('cart'), cart: {} });
  const up = project.spawn('up', ...project.portFlags);
  await awaitOutput(up, /cart cannot start, because .* user front has no role/);
  await awaitOutput(up, /Not all services are up:\n.*\nfront +serving .*\ncart +blocked/);
  assert.doesNotMatch(up.output, /^cart +\| pid/m);
  project.write({
    front: calling('cart'),
    cart: { environment: { MUSTER_USER: 'cart', MUSTER_PASSWORD_FILE: 'password' } },
  });
  assert.equal((await project.command('restart', 'cart')).status, 0);
  await project.get('front');
  assert.doesNotMatch(JSON.stringify(await project.get('cart', '/env')), /front-secret/);
  assert.equal((await project.get('front', '/env')).MUSTER_PASSWORD_FILE, undefined);
});
