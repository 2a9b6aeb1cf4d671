/** `configs` under `musterd up`, `run` and `exec`, with real processes. `test/interop/configs` has nginx and gunicorn. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import type { Child } from '../../support/child.ts';
import { createCommands, writeFiles } from '../../support/config-commands.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';

/** Answers with what it has got, and reads its file again at SIGHUP. */
const SERVER = `
const read = () => process.argv[2] && require('node:fs').readFileSync(process.argv[2], 'utf8');
let file = read();
process.on('SIGHUP', () => (file = read()));
const answer = () => JSON.stringify({ file, rate: process.env.LIMITS_RATE, pid: process.pid });
require('node:http').createServer((_, response) => response.end(answer())).listen(process.env.PORT);
console.log('started with', answer());`;
const SERVE = `'${process.execPath}' server.cjs`;

async function createProject(t: TestContext, files: Record<string, string | Uint8Array>, env = {}) {
  // The watchdog must take the path of a folder as it is.
  const temporary = join(temporaryDirectory('configs'), 'a b*\né\\n');
  mkdirSync(temporary);
  const project = await Project.create({
    TMPDIR: temporary,
    CACHE_DIRECTORY: temporaryDirectory('cache'),
    ...env,
  });
  t.after(() => project[Symbol.dispose]());
  writeFiles({ 'server.cjs': SERVER, ...files }, project.cwd);

  const save = (path: string, text: string) => writeFiles({ [path]: text }, project.cwd);
  const listFolders = () => readdirSync(temporary).filter((name) => name.startsWith('musterd-config-'));
  return { project, save, listFolders, ctl: createCommands([project.registry]) };
}

async function followFolder(t: TestContext): Promise<void> {
  const { project, save, listFolders, ctl } = await createProject(t, {
    'config/api.yaml': 'limits: { rate: 1 }',
    'config/site.conf': 'one',
    'config/database.yml': 'password: <%= "hunter2" %>\n---\n',
    'config/master.key': new Uint8Array([0xff, 0xfe, 0]),
    'config/locales/api.yml': ':',
  });
  symlinkSync('nowhere', join(project.cwd, 'config/broken.yml'));
  const site = {
    source: 'site',
    target: 'site.conf',
    check: '! grep bad "$MUSTER_CONFIG_FILE"',
    reload: 'kill -HUP $MUSTER_PID',
  };
  project.write({ api: { command: `${SERVE} "$MUSTER_CONFIG_DIR/site.conf"`, configs: ['api', site] } });

  const up = await project.up();
  const first = await project.get('api');
  assert.deepEqual([first.file, first.rate], ['one', '1']);
  assert.deepEqual((await ctl.config('list')).match(/^\w+/gm), ['NAME', 'api', 'site']);

  save('config/site.conf', 'bad');
  await awaitOutput(up, /version 2 of site .* was refused.*\n.*its check ended with exit status 1: bad/);
  save('config/site.conf', 'two');
  await awaitOutput(up, /config\/ is applied: site v3/);
  assert.deepEqual(await project.get('api'), { ...first, file: 'two' });

  save('config/api.yaml', 'limits: { rate: [');
  await awaitOutput(up, /was not applied: .*api.yaml.* line 1/s);
  save('config/api.yaml', 'limits: { rate: 2 }');
  await awaitOutput(up, /config\/ is applied: api v2/);
  assert.equal((await project.get('api')).rate, '2');

  const exec = await project.command(
    'exec',
    'api',
    '--',
    'sh',
    '-c',
    'echo $LIMITS_RATE; cat "$MUSTER_CONFIG_FILE"',
  );
  assert.deepEqual(exec, { status: 0, output: '2\ntwo' });
  assert.equal(listFolders().length, 1);

  await up.stop('SIGINT');
  assert.deepEqual(listFolders(), []);
  assert.ok(existsSync(join(project.cwd, '.muster/config-cache')));
}

async function keepEditByHand(t: TestContext): Promise<void> {
  const { project, save, ctl } = await createProject(t, {
    'config/flags.json': '{"on":1}',
    'config/job.env': 'GREETING=hello',
    'muster.yaml': `configs: [flags]
services:
  idle: { command: "${SERVE}" }
  job: { command: echo "$GREETING job", register: false, restart: "no", configs: job }`,
  });
  const first = await project.up();
  assert.match(first.output, /hello job/);
  assert.equal((await project.command('exec', 'job', '--', 'printenv', 'GREETING')).output, 'hello\n');
  await ctl.config('set', 'flags', '{"on":2}');
  await first.stop('SIGINT');

  const up = await project.up();
  assert.match(up.output, /flags.json waits for its next change, because its value was edited by hand/);
  assert.equal(await ctl.config('get', 'flags'), '{"on":2}\n');

  save('config/flags.json', '{"on":3}');
  await awaitOutput(up, /replaces an edit by hand[\s\S]*is applied: flags v3/);
  assert.equal(await ctl.config('get', 'flags'), '{"on":3}\n');

  rmSync(join(project.cwd, 'config/flags.json'));
  await awaitOutput(up, /is applied: flags deleted/);
  assert.deepEqual((await ctl.config('list')).match(/^\w+/gm), ['NAME', 'job']);
}

async function useSharedRegistry(t: TestContext): Promise<void> {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  const { project, listFolders, ctl } = await createProject(
    t,
    { 'config/db.json': '{"password":"local"}' },
    { MUSTER_ENDPOINTS: `${cluster.endpoints}` },
  );
  const healthcheck = { test: 'cat "$MUSTER_CONFIG_FILE"; test ! -e sick', interval: '200ms', retries: 5 };
  project.write({ api: { command: SERVE, healthcheck, configs: [{ source: 'db', target: 'db.json' }] } });

  const up = project.spawn('up', ...project.portFlags);
  await awaitOutput(
    up,
    /config\/ is not applied, because the registry is not[\s\S]*api waits, because db has no value yet/,
  );
  await ctl.succeed(['set', 'db', '--secret', '--now'], { input: '{"password":"hunter2"}' });
  await awaitOutput(up, /All services are up/);

  writeFileSync(join(project.cwd, 'sick'), '');
  const table = await until(async () => {
    const { output } = await project.command('ps');
    return output.includes('unhealthy') && output;
  });
  assert.doesNotMatch(table + up.output, /hunter2/);

  assert.equal(listFolders().length, 1);
  up.process.kill('SIGKILL');
  await until(() => listFolders().length === 0);
}

async function waitForRegistry(t: TestContext): Promise<void> {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  const { project, ctl } = await createProject(t, {}, { MUSTER_ENDPOINTS: `${cluster.endpoints}` });
  await ctl.config('set', 'api', '{"rate":1}');
  await cluster.members[0]?.stop('SIGKILL');

  const run = project.spawn(
    'run',
    'api',
    '--config=api=api.toml',
    '--',
    process.execPath,
    'server.cjs',
    '$MUSTER_CONFIG_FILE',
  );
  await awaitOutput(run, /api waits, because no registry has told it the value of api, and none is cached/);
  await cluster.members[0]?.start();
  await awaitOutput(run, /started with \{"file":"rate = 1\\n"/);
}

/** Runs the server as the service `api`, with the first file of these `--config` flags. */
function runServer(project: Project, ...configs: string[]): Child {
  const flags = configs.map((config) => `--config=${config}`);
  return project.spawn('run', 'api', ...flags, '--', process.execPath, 'server.cjs', '$MUSTER_CONFIG_FILE');
}

function listStartedFiles({ output }: Child): string[] {
  return [...output.matchAll(/^started with (.*)\n/gm)].map(([, json = '']) => JSON.parse(json).file);
}

const awaitFile = (run: Child, file: string) => until(() => assert.equal(listStartedFiles(run).at(-1), file));

/** Starts the project's own registry, and names it in `MUSTER_ENDPOINTS`. */
async function startNamedRegistry(t: TestContext) {
  const { project, ctl } = await createProject(t, {}, { XDG_CACHE_HOME: temporaryDirectory('cache') });
  const registry = project.spawn(...project.portFlags);
  await until(() => assert.ok(existsSync(join(project.cwd, '.muster/registry.json'))));
  project.env.MUSTER_ENDPOINTS = project.registry;
  return { project, ctl, registry };
}

async function keepCacheFolder(t: TestContext): Promise<void> {
  const { project, ctl, registry } = await startNamedRegistry(t);
  await ctl.config('set', 'api', '{"rate":1}');
  const first = runServer(project, 'api=api.json');
  await awaitFile(first, '{"rate":1}');
  await first.stop('SIGINT');
  await registry.stop('SIGINT');

  const second = runServer(project, 'api=api.json');
  await awaitOutput(second, /started with|waits/);
  assert.deepEqual(listStartedFiles(second), ['{"rate":1}']);
  await second.stop('SIGINT');

  const other = await createProject(t, {}, project.env);
  await awaitOutput(runServer(other.project, 'api=api.json'), /none is cached/);
  rmSync(join(project.cwd, '.muster'), { recursive: true });
  await awaitOutput(runServer(project, 'api=api.json'), /none is cached/);
}

async function keepStrangerApart(t: TestContext): Promise<void> {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  const url = `${cluster.endpoints}`;
  const note = { '.muster/registry.json': JSON.stringify({ urls: [url] }) };
  const { project, ctl } = await createProject(t, note, { MUSTER_ENDPOINTS: url });
  await ctl.config('set', 'api', '{"rate":1}');

  await awaitFile(runServer(project, 'api=api.json'), '{"rate":1}');
  assert.equal(existsSync(join(project.cwd, '.muster/config-cache')), false);
}

async function deliverAsWritten(t: TestContext): Promise<void> {
  const { project, ctl, registry } = await startNamedRegistry(t);
  const publish = (input: string) =>
    ctl.run(['config', 'set', 'api', '--format=yaml', '--every=1s'], { input });
  const first = '# Modes\r\nmode: 0644\r\ndebug: off\r\nports:\r\n  80: web';
  const second = first.replace('off', '"off"');
  const start = () => {
    const check = '--config-check=! grep 00644 "$MUSTER_CONFIG_FILE"';
    const command = [process.execPath, 'server.cjs', '$MUSTER_CONFIG_FILE'];
    return project.spawn('run', 'api', '--config=api=api.yaml', '--config=api', check, '--', ...command);
  };

  await publish(first);
  const run = start();
  await awaitFile(run, first);
  await awaitOutput(run, /is registered/);

  assert.equal((await publish(first.replace('0644', '00644'))).status, 6);
  assert.equal((await publish(second)).status, 0);
  assert.deepEqual(listStartedFiles(run), [first, second]);

  await run.stop('SIGINT');
  await registry.stop('SIGINT');
  await awaitFile(start(), second);
}

async function keepNamesOfEnvFile(t: TestContext): Promise<void> {
  const { project, ctl } = await startNamedRegistry(t);
  const input = `DB_URL=postgres://\${DB_HOST}/x\nlower_key=1\n`;
  await ctl.succeed(['set', 'api', '--format=env'], { input });
  const run = runServer(project, 'shared,api=.env');
  await awaitFile(run, input);

  await ctl.config('set', 'shared', '{"host":"db"}', '--now');
  await awaitFile(run, `${input}HOST=db\n`);
}

async function nameMissingSource(t: TestContext): Promise<void> {
  const { project, ctl } = await startNamedRegistry(t);
  await ctl.config('set', 'shop', '{"rate":1}');
  const run = runServer(project, 'shop,shpo=api.json');
  await awaitOutput(run, /is registered/);
  await ctl.config('set', 'shop', '{"rate":2}', '--now');

  assert.deepEqual(run.output.match(/^.*does not exist.*$/gm), [
    'musterd: the configuration shpo does not exist, so api gets nothing from it',
  ]);
}

describe('configs', { concurrency: true }, () => {
  it('up applies the named files of config/ at each save, and leaves all others alone', followFolder);
  it(
    'an edit by hand outlasts a start of up, and gives way to a save, and a layer goes with its file',
    keepEditByHand,
  );
  it(
    'a shared registry gets no file, a secret is not shown, and its file goes after kill -9',
    useSharedRegistry,
  );
  it('without a cache and a registry, the program waits and says why', waitForRegistry);
});

describe('configs of run', { concurrency: 3 }, () => {
  it("the cache of a project's own registry is found while that is off, and by no other", keepCacheFolder);
  it("another registry at the project's address stays out of the project's cache", keepStrangerApart);
  it('a single layer arrives as written, at the check, on trial and from the cache', deliverAsWritten);
  it('the names of a .env keep their case, also in a merged value', keepNamesOfEnvFile);
  it('a name that does not exist is told once', nameMissingSource);
});
