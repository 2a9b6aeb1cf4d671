/** Runs apps/examples/django-notes from the tarball, and restarts, breaks and stops its services under reads and writes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { delimiter, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { envOf } from '../../interop/calls/stacks/stack.ts';
import { Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import type { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { GUIDES, toPattern } from '../../support/guide.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { runInClone } from '../../support/packed.ts';
import { portsInARow } from '../../support/ports.ts';
import { findDjangoPrograms } from '../../support/python.ts';
import { until } from '../../support/until.ts';

const FOLDER = 'apps/examples/django-notes';
const EXAMPLE = fileURLToPath(new URL(`../../../${FOLDER}`, import.meta.url));
const FILE = readFileSync(join(EXAMPLE, 'muster.yaml'), 'utf8');
const README = readFileSync(join(EXAMPLE, 'README.md'), 'utf8');
const GUIDE = readFileSync(new URL('databases.md', GUIDES), 'utf8');
const POSTGRESQL = dirname(debianProgram('postgres') ?? '');
const DJANGO = findDjangoPrograms();
const TIMEOUT_MS = 120_000;
/** A user's pause is shorter than any restart. */
const PAUSE_MS = 200;

type Note = { readonly id: number; readonly text: string; readonly words: number | null };

function listBlocks(page: string, language: string): string[] {
  return page.match(new RegExp(`(?<=^\`\`\`${language}\n)[^\`]+`, 'gm')) ?? [];
}

/** Returns a folder for the `PATH`, with commands that fit the databases to a machine for tests. */
function wrapDatabases(): string {
  const asNobody = process.getuid?.() === 0 ? 'setpriv --reuid=65534 --regid=65534 --clear-groups' : '';
  const commands = {
    // PostgreSQL refuses root, and need not wait for a disk that other tests keep busy.
    initdb: `${asNobody} ${POSTGRESQL}/initdb "$@" --no-sync --no-locale -E UTF8`,
    postgres: `${asNobody} ${POSTGRESQL}/postgres "$@" -F`,
    // A title would overwrite the variable by which `Project` finds its processes.
    'redis-server': `${debianProgram('redis-server')} "$@" --set-proc-title no`,
  };

  const folder = temporaryDirectory('databases');
  for (const [name, command] of Object.entries(commands))
    writeFileSync(join(folder, name), `#!/bin/sh\nexec ${command}\n`, { mode: 0o755 });
  return folder;
}

describe('the example with Django', { skip: !DJANGO || skipWithout('postgres', 'redis-server') }, () => {
  const cwd = join(temporaryDirectory('notes'), 'django-notes');
  /** The texts of the notes whose writes the API has acknowledged. */
  const acknowledged: string[] = [];
  let project: Project;
  let up: Child;
  let webPort: number;
  /** All output of `up`. */
  let log = '';

  async function runShell(command: string): Promise<string> {
    const options = { cwd, env: project.env, timeout: TIMEOUT_MS };
    const { stdout } = await promisify(execFile)('sh', ['-c', command], options);
    return stdout.trimEnd();
  }

  async function restart(...services: string[]): Promise<void> {
    const { status, output } = await project.command('restart', ...services);
    assert.equal(status, 0, output);
  }

  /** Calls the fixed address of Vite with `node:http`, which repeats no request by itself. */
  async function call(method: 'GET' | 'POST', path: string, form?: string): Promise<string> {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const sent = request({ host: '127.0.0.1', port: webPort, method, path, headers, signal }).end(form);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const body = await text(response);
    const status = response.statusCode;
    assert.equal(status, method === 'GET' ? 200 : 201, `${method} ${path} got ${status}: ${body}`);
    return body;
  }

  async function readNotes(): Promise<Note[]> {
    return JSON.parse(await call('GET', '/api/notes')).notes;
  }

  async function writeNote(): Promise<number> {
    const note = `note ${crypto.randomUUID()}`;
    const { id } = JSON.parse(await call('POST', '/api/notes', `text=${note}`));
    acknowledged.push(note);
    return id;
  }

  /** A note that gets its count has passed through every service. */
  async function awaitCountedNote(): Promise<void> {
    const id = await writeNote();
    await until(async () => (await readNotes()).some((note) => note.id === id && note.words === 2));
  }

  /** Reads and writes while `action` runs, and resolves with the failures. Each user waits for its answer, so a slow machine gets fewer calls. */
  async function callDuring(action: () => Promise<unknown>): Promise<string[]> {
    const failures: string[] = [];
    let isCalling = true;
    const users = [readNotes, writeNote].map(async (use) => {
      while (isCalling) {
        await use().catch((error) => failures.push(String(error)));
        await sleep(PAUSE_MS);
      }
    });

    try {
      await action();
    } finally {
      isCalling = false;
      await Promise.all(users);
    }
    return failures;
  }

  async function assertServesDuring(action: () => Promise<unknown>): Promise<void> {
    const start = log.length;
    const failures = await callDuring(action);
    const errors = log.slice(start).match(/^.*(Error|FATAL).*$/gm) ?? [];
    assert.deepEqual(failures, [], [...failures, ...errors].join('\n'));
    await awaitCountedNote();
  }

  /** Returns the process id of each service that is ready. */
  async function readPids(): Promise<Record<string, string>> {
    const { output } = await project.command('ps');
    const rows = output.matchAll(/^(\w+) +\S+ +(\d+) +(?:serving|running)/gm);
    return Object.fromEntries(rows.map(([, service, pid]) => [service, pid]));
  }

  /** Makes a module fail when it is loaded, until the test ends. */
  function breakModule(t: TestContext, path: string): void {
    const source = readFileSync(join(cwd, path), 'utf8');
    writeFileSync(join(cwd, path), `${source}\nraise RuntimeError('a broken version')\n`);
    t.after(() => writeFileSync(join(cwd, path), source));
  }

  /** Opens a session with PostgreSQL that stays idle, as one in a pool does. */
  async function openIdleSession(t: TestContext): Promise<void> {
    const script = `(echo "select 'connected';"; sleep 600) | psql -XAt "$DATABASE_URL"`;
    const session = project.spawn('exec', 'api', '--', 'sh', '-c', script);
    t.after(() => session.stop('SIGKILL'));
    await awaitOutput(session, /^connected$/m);
  }

  before(async () => {
    const clone = join(cwd, '../a clone');
    cpSync(EXAMPLE, join(clone, FOLDER), { recursive: true });
    await runInClone(clone, listBlocks(README, 'sh')[0] as string);
    webPort = await portsInARow(1);
    writeFileSync(join(cwd, 'muster.yaml'), FILE.replace('web=3000', `web=${webPort}`));

    const env = envOf([]);
    const PATH = [wrapDatabases(), POSTGRESQL, DJANGO, env.PATH].join(delimiter);
    project = await Project.create({ ...env, PATH }, cwd);
    project.musterd = [join(cwd, 'node_modules/.bin/musterd')];

    // PostgreSQL's user must reach the folder, and create its own there.
    chmodSync(dirname(cwd), 0o711);
    chmodSync(cwd, 0o1777);
    await runShell(/^initdb .*/m.exec(README)?.[0] as string);
    chmodSync(cwd, 0o755);

    up = project.spawn('up', ...project.portFlags);
    up.process.stdout?.on('data', (chunk) => (log += chunk));
    await up.ready(async () => assert.match(log, /All services are up/), TIMEOUT_MS);
  });
  after(async () => {
    // PostgreSQL would leave its shared memory behind at SIGKILL.
    await up?.stop('SIGINT');
    project?.[Symbol.dispose]();
  });

  it('serves the page and counts words, by the file that the guide shows', async () => {
    assert.deepEqual(listBlocks(GUIDE, 'yaml'), [FILE.replace(/^#.*\n/, '')]);
    assert.match(await call('GET', '/'), /@vite\/client/);
    await awaitCountedNote();
  });

  for (const [service, path] of [
    ['api', 'notes/wsgi.py'],
    ['worker', 'notes/tasks.py'],
    ['migrate', 'notes/migrations/0001_initial.py'],
  ] as const)
    it(`keeps all programs, and fails no request, if the new ${service} is broken`, async (t) => {
      const pids = await readPids();
      breakModule(t, path);

      await assertServesDuring(async () => {
        const { status, output } = await project.command('restart', service);
        assert.equal(status, 1, output);
        assert.match(output, /RuntimeError: a broken version/);
      });
      assert.deepEqual(await readPids(), pids);
    });

  it('fails no request during the commands of the guide and a restart of Vite', async () => {
    const oldPids = await readPids();
    const steps = listBlocks(GUIDE, 'console').map((block) => block.slice('$ '.length).trimEnd().split('\n'));

    await assertServesDuring(async () => {
      for (const [command = '', ...expected] of steps)
        assert.match(await runShell(command), toPattern(expected));
      await restart('web');
    });

    const replaced = Object.entries(await readPids()).filter(([service, pid]) => pid !== oldPids[service]);
    assert.deepEqual(replaced.map(([service]) => service).sort(), ['api', 'web', 'worker']);
  });

  it('lets new connections wait while PostgreSQL restarts despite an idle session', async (t) => {
    await openIdleSession(t);
    // Django opens a connection for each request, and does not try again.
    await assertServesDuring(() => restart('db'));
  });

  it('restarts Redis although the worker polls it', async () => {
    await assertServesDuring(() => restart('redis'));
  });

  it('ends at Ctrl-C, with both databases shut down in order each time', async (t) => {
    await openIdleSession(t);
    await callDuring(async () => assert.equal(await up.stop('SIGINT'), 'exit code 0'));

    await until(() => up.process.stdout?.closed === true);
    assert.equal(log.match(/database system is shut down/g)?.length, 2);
    assert.equal(log.match(/Redis is now ready to exit/g)?.length, 2);
    assert.doesNotMatch(log, /automatic recovery|database system was interrupted/);
    assert.match(await runShell('LC_ALL=C pg_controldata data'), /cluster state: +shut down$/m);
  });

  it('has left no process, and has stored each acknowledged note once', async () => {
    await until(() => assert.deepEqual([...project.listProcesses()], []));

    const rows = await runShell(`echo 'select text from notes_note' | postgres --single -D data postgres`);
    const stored: string[] = rows.match(/note [\da-f-]{36}/g) ?? [];
    assert.ok(acknowledged.length >= 30, `only ${acknowledged.length} writes`);
    assert.deepEqual(stored.filter((note) => acknowledged.includes(note)).sort(), acknowledged.toSorted());
  });
});
