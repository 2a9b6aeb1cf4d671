/** One registry for each project: the command and the SDK find the same one. */
import assert from 'node:assert/strict';
import {
  chownSync,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, it, type TestContext } from 'node:test';
import { connect } from '@muster/sdk';
import { findRegistry, holderFile } from '@muster/sdk/project';
import { openRegistry } from '../../../apps/musterd/src/client/open-registry.ts';
import { describeForeign, endpoints, Project } from '../../../apps/musterd/src/client/project.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

const USUAL = 'http://127.0.0.1:2379';
const OURS = 'http://127.0.0.1:2399';

const asked = async (options?: Parameters<typeof connect>[0]) => {
  await using muster = connect(options);
  muster.watch('k').ready.catch(() => {});
  const status = muster.status();
  return 'endpoint' in status ? status.endpoint : status.state;
};

let project: string;

beforeEach(() => {
  delete process.env.MUSTER_ENDPOINTS;
  project = realpathSync(temporaryDirectory('project'));
  mkdirSync(join(project, 'src'));
  writeFileSync(join(project, 'package.json'), '{}');
  process.chdir(join(project, 'src'));
});

it('connect() asks the registry that runs for the project, as `musterd url` does', async () => {
  new Project().write({ pid: process.pid, urls: [OURS] });
  assert.equal(await asked(), OURS);
  assert.deepEqual(endpoints(), [OURS]);
  assert.equal(await asked({ endpoints: 'http://127.0.0.1:1' }), 'http://127.0.0.1:1');
  process.env.MUSTER_ENDPOINTS = 'http://127.0.0.1:2';
  assert.equal(await asked(), 'http://127.0.0.1:2');
  assert.deepEqual(endpoints(), ['http://127.0.0.1:2']);
});

it('packages of a monorepo find the registry of its root, and a nearer one before it', async () => {
  const service = join(project, 'packages/orders');
  mkdirSync(service, { recursive: true });
  writeFileSync(join(service, 'package.json'), '{}');
  new Project(project).write({ pid: process.pid, urls: [OURS] });
  process.chdir(service);
  assert.equal(await asked(), OURS);
  assert.deepEqual(endpoints(), [OURS]);
  const nearer = 'http://127.0.0.1:2401';
  new Project().write({ pid: process.pid, urls: [nearer] });
  assert.equal(await asked(), nearer);
  new Project().leave();
  assert.equal(await asked(), OURS);
  // Another repository, such as one that was cloned into this folder.
  const clone = join(service, 'clone');
  mkdirSync(join(clone, '.git'), { recursive: true });
  process.chdir(clone);
  assert.equal(await asked(), USUAL);
});

const mayGiveAway = process.getuid?.() === 0;
it('nobody else hands out an address', { skip: !mayGiveAway && 'only root gives files away' }, async () => {
  new Project().write({ pid: process.pid, urls: [OURS] });
  for (const path of ['.muster', '.muster/registry.json']) {
    chownSync(join(project, path), 12_345, 12_345);
    assert.equal(await asked(), USUAL, path);
    chownSync(join(project, path), 0, 0);
    assert.equal(await asked(), OURS);
  }
});

it('a note cannot disguise another machine as this one', () => {
  mkdirSync(join(project, '.muster'));
  for (const url of [
    'http://127.example.com:2379',
    'http://127.0.0.1:1/,http://198.51.100.7:2379',
    'other.example://localhost',
  ]) {
    writeFileSync(join(project, '.muster/registry.json'), JSON.stringify({ pid: process.pid, urls: [url] }));
    assert.equal(findRegistry({}).members(), USUAL);
  }
});

it('a note that came with a repository leads to no other machine', async () => {
  const elsewhere = 'http://198.51.100.7:2379';
  mkdirSync(join(project, '.muster'));
  writeFileSync(join(project, '.muster/registry.json'), JSON.stringify({ pid: 1, urls: [elsewhere] }));
  assert.equal(await asked(), USUAL);
  assert.deepEqual(endpoints(), [USUAL]);
  // What runs here may be known by a name, and says so in the home of its user.
  process.env.XDG_CACHE_HOME = temporaryDirectory('caches');
  const named = 'http://registry.example:2379';
  new Project(project).write({ pid: process.pid, urls: [named] });
  assert.equal(await asked(), named);
  writeFileSync(
    join(project, '.muster/registry.json'),
    JSON.stringify({ pid: process.pid, urls: [elsewhere] }),
  );
  assert.equal(await asked(), USUAL, 'a checkout replaced the note with another host on that port');
  delete process.env.XDG_CACHE_HOME;
});

it('the registry of a project is looked for where it was last', async () => {
  const file = join(project, 'src/.muster/registry.json');
  new Project().write({ pid: process.pid, urls: [OURS] });
  new Project().leave();
  assert.equal(await asked(), OURS);
  // The writer was killed. The number is above the highest that Linux and macOS give.
  new Project().write({ pid: 2 ** 30, urls: [OURS] });
  assert.equal(await asked(), OURS);
  assert.equal(new Project().lastPort, 2399);
  // Somebody has once run one in a folder that is no project, his home say.
  rmSync(join(project, 'package.json'));
  assert.equal(await asked(), USUAL);
  mkdirSync(dirname(file));
  writeFileSync(file, JSON.stringify({ urls: [OURS] }));
  assert.equal(await asked(), OURS);
});

it('a program finds the registry of its project again where that comes back elsewhere', async () => {
  const [first, second] = [await startMuster(1), await startMuster(1)];
  const urlsOf = (cluster: MusterCluster) => ({ pid: process.pid, urls: cluster.endpoints });
  new Project().write(urlsOf(first));
  await using muster = connect();
  // `musterd run` hands on where it was.
  process.env.MUSTER_ENDPOINTS = first.endpoints.join();
  await using below = connect();
  const registered = await muster.services.register({ name: 'orders', url: 'http://localhost:1' });
  await below.kv.put('k', 'before');
  await first.close();
  new Project().write(urlsOf(second));
  await below.kv.put('k', 'after');
  await using other = connect({ endpoints: second.endpoints });
  assert.equal((await other.kv.get('k'))?.value, 'after');
  const orders = await other.services.discover('orders');
  if (orders.instances.length === 0)
    await new Promise<void>((resolve) => orders.on('change', () => resolve()));
  assert.equal(orders.instances[0]?.id, registered.id);
  await second.close();
});

/** Records that another project's `musterd` has the usual port. Nothing listens there. */
function giveUsualPortAway(t: TestContext): Project {
  process.env.XDG_CACHE_HOME = temporaryDirectory('caches');
  t.after(() => delete process.env.XDG_CACHE_HOME);
  const other = new Project(realpathSync(temporaryDirectory('other')));
  other.write({ pid: process.pid, urls: [USUAL] });
  return other;
}

const FOREIGN = /is the registry of another project, \S+other\S*, and this project has not started its own/;

it("a project that never had a registry uses another project's only if that is named", async (t) => {
  const other = giveUsualPortAway(t);
  assert.match(describeForeign(findRegistry({})) ?? '', FOREIGN);
  assert.equal(describeForeign(findRegistry({ MUSTER_ENDPOINTS: USUAL })), undefined);

  await using muster = connect({ logger: { info() {}, warn() {} } });
  await assert.rejects(muster.kv.put('k', 'v', { timeout: '500ms' }), FOREIGN);
  const commands = [
    ['ctl', 'put', 'k', 'v'],
    ['url', 'orders'],
  ].map((args) => new Child(process.execPath, [MUSTERD, ...args]));
  for (const command of commands) {
    assert.equal(await command.exited, 'exit code 1');
    assert.match(command.output, FOREIGN);
  }

  // A member that belongs to no project, as in a container, may have the port next.
  other.leave();
  assert.equal(describeForeign(findRegistry({})), undefined);
});

it('the usual port that `musterd run` hands on does not count as named', async (t) => {
  const other = giveUsualPortAway(t);
  other.leave();
  const { muster, env } = await openRegistry({}, {}, {});
  await muster.close();
  assert.equal(env.MUSTER_ENDPOINTS, USUAL);

  other.write({ pid: process.pid, urls: [USUAL] });
  assert.match(describeForeign(findRegistry(env)) ?? '', FOREIGN);
  assert.equal(findRegistry({ ...env, MUSTER_ENDPOINTS: OURS }).members(), OURS);
});

it('a program that reads the note or the record of its port while they are written gets a whole one', () => {
  process.env.XDG_CACHE_HOME = temporaryDirectory('caches');
  new Project(project).write({ pid: 1, urls: [OURS] });
  const files = [join(project, '.muster/registry.json'), holderFile('2399') as string];
  const readers = files.map((file) => openSync(file, 'r'));
  new Project(project).write({ pid: 2, urls: [OURS] });
  delete process.env.XDG_CACHE_HOME;
  const pidIn = (file: string | number) => JSON.parse(readFileSync(file, 'utf8')).pid;
  assert.deepEqual(readers.map(pidIn), [1, 1], 'an open file is never emptied or rewritten');
  assert.deepEqual(files.map(pidIn), [2, 2]);
  assert.deepEqual(readdirSync(join(project, '.muster')).sort(), ['.gitignore', 'registry.json']);
  for (const reader of readers) closeSync(reader);
});

it('a link that came with a repository is refused, so that no file outside is overwritten', () => {
  new Project().refuseLinks();
  for (const path of ['.muster', '.muster/.gitignore', '.muster/data/m1/LOCK']) {
    mkdirSync(dirname(join(project, path)), { recursive: true });
    symlinkSync(join(project, 'src'), join(project, path));
    assert.throws(() => new Project().refuseLinks(), { message: new RegExp(`${path} is a symbolic link`) });
    rmSync(join(project, path));
  }
  new Project().refuseLinks();
});

it('a note that cannot be read leads nowhere', async () => {
  new Project().prepare();
  for (const text of ['', 'null', '{"pid":1}', `{"pid":${process.pid},"urls":"x"}`]) {
    writeFileSync(join(project, '.muster/registry.json'), text);
    assert.equal(await asked(), USUAL, text);
    assert.deepEqual(endpoints(), [USUAL]);
  }
});

it('is found by programs that are started along with it, before it serves', async (t) => {
  const [client, peer, other] = await freePorts(3);
  const url = `http://127.0.0.1:${client}`;
  const own = `http://127.0.0.1:${peer}`;
  // The other member never comes, so this one never serves.
  const flags = [
    '--name=m1',
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${own}`,
    `--initial-advertise-peer-urls=${own}`,
    `--initial-cluster=m1=${own},m2=http://127.0.0.1:${other}`,
  ];
  const musterd = new Child(process.execPath, [MUSTERD, ...flags]);
  t.after(() => musterd.stop('SIGKILL'));
  await musterd.ready(async () => assert.equal(await asked(), url));
  new Project().leave();
  assert.equal(await asked(), url, 'what another process wrote stays');

  await musterd.ready(() => fetch(`${url}/version`));
  const warned = Promise.withResolvers<string>();
  const muster = connect({ logger: { info() {}, warn: warned.resolve } });
  t.after(() => muster.close());
  muster.services.discover('orders').catch(() => {});
  // The member holds the request at first, and refuses it after three election timeouts. The warning can tell of either.
  assert.match(
    await warned.promise,
    /(its cluster has no leader|no leader \(NO_LEADER\))\. A majority of the members/,
  );
  await muster.close();
  await musterd.stop('SIGINT');
  assert.equal(await new Project().running(), undefined);
});
