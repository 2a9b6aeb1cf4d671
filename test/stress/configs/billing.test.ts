/** apps/examples/billing: Spring Boot, a worker, a job, PgBouncer and Prometheus, each under its own `musterd run` and with its own login. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type Commands, createCommands, writeFiles } from '../../support/config-commands.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { buildBilling } from '../../support/java.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { findDjangoPrograms } from '../../support/python.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';

const EXAMPLE = fileURLToPath(new URL('../../../apps/examples/billing', import.meta.url));
const JAVA = await buildBilling();
/** This Python has psycopg. */
const PYTHON = findDjangoPrograms();
const POSTGRESQL = dirname(debianProgram('postgres') ?? '');
const IS_ROOT = process.getuid?.() === 0;
const AS_NOBODY = IS_ROOT ? ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'] : [];
const SHORT_TRIAL = '--every=1s';

const run = promisify(execFile);
const [database, pool, api, metrics] = (await freePorts(4)) as [number, number, number, number];
const PORTS: Record<string, number> = { 5432: database, 6432: pool, 8081: api, 9090: metrics };

/** Returns a file of the example, with free ports in place of its fixed ones. Only root can start PgBouncer as another user. */
function read(file: string): string {
  const text = readFileSync(join(EXAMPLE, file), 'utf8').replace(
    /\b\d{4}\b/g,
    (port) => `${PORTS[port] ?? port}`,
  );
  return IS_ROOT ? text : text.replace('user = nobody\n', '');
}

const logIn = (port: number, user: string, name = 'shop') => `postgresql://${user}@127.0.0.1:${port}/${name}`;
const OWNER = logIn(database, 'owner');

async function query(sql: string, url = OWNER): Promise<string> {
  return (await run(`${POSTGRESQL}/psql`, ['-XAtq', url, '-c', sql])).stdout.trim();
}

async function startPostgres(): Promise<Child> {
  const cwd = temporaryDirectory('database');
  chmodSync(cwd, 0o777);
  const script = `${POSTGRESQL}/initdb --no-sync --no-locale -E UTF8 --username=owner data &&
    printf 'host all owner all trust\\nhost all all all scram-sha-256\\n' > data/pg_hba.conf &&
    exec ${POSTGRESQL}/postgres -F -D data -k '' -p ${database}`;
  const server = new Child('env', [...AS_NOBODY, 'sh', '-c', script], { cwd });
  await server.ready(() => query('create database shop', logIn(database, 'owner', 'postgres')));
  await query(read('schema.sql'));
  return server;
}

async function order(): Promise<unknown> {
  const response = await fetch(`http://127.0.0.1:${api}/orders`, {
    method: 'POST',
    signal: AbortSignal.timeout(60_000),
  });
  assert.equal(response.status, 200);
  return response.json();
}

const readPrometheus = async () => (await fetch(`http://127.0.0.1:${metrics}/api/v1/status/config`)).text();
const listSteps = ({ output }: Child) => output.match(/^(mailer|billing) (starts.*|ends)$/gm);

describe('the example billing', {
  skip: skipWithout('postgres', 'pgbouncer', 'prometheus') || !PYTHON,
}, () => {
  const children: Child[] = [];
  let cluster: MusterCluster;
  let project: Project;
  let postgres: Child;
  let ctl: Commands;
  let mailer: Child;
  let prometheus: Child;
  let callers: ReturnType<Project['keepCalling']>;

  function start(name: string): Child {
    const env = { ...project.env, MUSTER_USER: name, MUSTER_PASSWORD: 'pw' };
    const child = new Child('sh', ['run.sh', name], { cwd: project.cwd, env });
    children.push(child);
    return child;
  }

  async function startServing(name: string): Promise<Child> {
    const child = start(name);
    await awaitOutput(child, /is registered at/);
    return child;
  }

  const setSecret = (name: string, format: string, input: string) =>
    ctl.succeed(['set', name, '--secret', `--format=${format}`, SHORT_TRIAL], { input });
  const edit = (file: string, from: string, to: string) =>
    writeFileSync(join(project.cwd, file), read(file).replace(from, to));

  before(async () => {
    [cluster, postgres] = await Promise.all([
      startMuster(3, { flags: ['--bcrypt-cost=4'] }),
      startPostgres(),
    ]);
    const bin = writeFiles({ musterd: `#!/bin/sh\nexec '${process.execPath}' '${MUSTERD}' "$@"` });
    chmodSync(join(bin, 'musterd'), 0o755);
    const PATH = [bin, PYTHON, POSTGRESQL, process.env.PATH, '/usr/sbin'].join(delimiter);
    const CACHE_DIRECTORY = temporaryDirectory('cache');
    project = await Project.create({
      ...JAVA,
      PATH,
      CACHE_DIRECTORY,
      MUSTER_ENDPOINTS: `${cluster.endpoints}`,
    });
    const files = globSync(['*.sh', '*.py', 'config/*'], { cwd: EXAMPLE });
    writeFiles(Object.fromEntries(files.map((file) => [file, read(file)])), project.cwd);
    // Debian's Prometheus would keep its data in the system's folder.
    edit('run.sh', '-- prometheus', '-- prometheus --storage.tsdb.path data');

    const url = cluster.endpoints[0] as string;
    const access = parse(read('access.yaml'));
    await enableAuth(url, 'pw');
    for (const name of Object.keys({ ...access.services, ...access.users }))
      await asRoot(url, 'auth/user/add', { name, password: 'pw' });
    await applyAccess(url, access, '--user=root:pw');

    ctl = createCommands(cluster.endpoints, '--user=ci:pw');
    await ctl.config('apply', join(project.cwd, 'config'));
    await setSecret('pool-users', 'text', '"blue" "first"\n');
    await setSecret('db', 'env', 'PGUSER=blue\nPGPASSWORD=first\n');

    await startServing('pool');
    mailer = start('mailer');
    [prometheus] = await Promise.all([startServing('metrics'), startServing('api')]);
    await until(async () => assert.deepEqual(await order(), { currency: 'EUR', taken_by: 'blue' }));
    callers = project.keepCalling(() => Promise.all([order(), readPrometheus()]), 200);
  });

  after(async () => {
    await callers?.stop();
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
    // PostgreSQL would leave its shared memory behind at SIGKILL.
    await Promise.all([postgres?.stop('SIGQUIT'), cluster?.close()]);
    project?.[Symbol.dispose]();
  });

  test('a shared setting and a new password reach all programs, while a job finishes with its own', async () => {
    const lock = new Child(`${POSTGRESQL}/psql`, ['-XAt', OWNER], { stdin: 'pipe' });
    children.push(lock);
    lock.process.stdin?.write('begin; lock invoices;\n');
    await awaitOutput(lock, /LOCK TABLE/);
    const billing = start('billing');
    await awaitOutput(billing, /billing starts/);

    edit('config/shared.yaml', 'EUR', 'CHF');
    edit('config/pool.ini', 'max_client_conn = 100', 'max_client_conn = 500');
    edit('config/metrics.yaml', '15s', '20s');
    await ctl.config('apply', join(project.cwd, 'config'), SHORT_TRIAL);
    assert.deepEqual(await order(), { currency: 'CHF', taken_by: 'blue' });
    assert.match(
      await query('show config', logIn(pool, 'blue:first', 'pgbouncer')),
      /^max_client_conn\|500\b/m,
    );
    assert.match(await readPrometheus(), /scrape_interval: 20s/);

    await query("alter role green login password 'second'");
    await setSecret('pool-users', 'text', '"blue" "first"\n"green" "second"\n');
    await setSecret('db', 'env', 'PGUSER=green\nPGPASSWORD=second\n');
    lock.process.stdin?.end();
    assert.equal(await billing.exited, 'exit code 0', billing.output);
    await setSecret('pool-users', 'text', '"green" "second"\n');
    await query('alter role blue nologin');

    await assert.rejects(query('select 1', logIn(pool, 'blue:first')), /authentication failed/);
    assert.deepEqual(await order(), { currency: 'CHF', taken_by: 'green' });
    await until(
      async () => (await query("select count(*) > 0 from orders where mailed_by = 'green'")) === 't',
    );
    assert.equal(await start('billing').exited, 'exit code 0');

    assert.deepEqual(await callers.stop(), []);
    assert.equal(await query('select currency, billed_by from invoices order by 2'), 'EUR|blue\nCHF|green');
    assert.deepEqual(listSteps(billing), ['billing starts in EUR']);
    const steps = ['starts in EUR', 'ends', 'starts in CHF', 'ends', 'starts in CHF'];
    assert.deepEqual(
      listSteps(mailer),
      steps.map((step) => `mailer ${step}`),
    );
  });

  test('after a reload that Prometheus has rejected, it starts with the file that has last started it', async () => {
    await callers.stop();
    await prometheus.stop();
    writeFileSync(
      join(project.cwd, 'run.sh'),
      readFileSync(join(project.cwd, 'run.sh'), 'utf8').replace(/promtool[^']+/, 'true'),
    );
    const unchecked = await startServing('metrics');
    // A start counts once it has served for a moment, which the reader's answer shows.
    await until(async () => assert.equal((await ctl.json('status', 'metrics')).readers[0].state, 'taken'));
    await ctl.succeed(['set', 'metrics', '--format=yaml', '--now'], {
      input: 'global:\n  scrape_intervall: 10s\n',
    });
    await unchecked.stop();

    const { output } = await startServing('metrics');
    assert.match(
      output,
      /metrics has failed with metrics v3[\s\S]*starts with metrics v2, with which it has last started/,
    );
    assert.match(await readPrometheus(), /scrape_interval: 20s/);
  });
});
