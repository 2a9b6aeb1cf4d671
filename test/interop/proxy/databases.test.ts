/** Real databases behind `--upstream`. With PostgreSQL the client speaks first, and with MariaDB the server does. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { dirname } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { type Client, connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { startProxy } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const run = promisify(execFile);
const POSTGRESQL = dirname(debianProgram('postgres') ?? '');
/** Neither server runs as root. */
const AS_NOBODY =
  process.getuid?.() === 0 ? ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'] : [];

/** Each has a script that serves on port `$1` from the current folder, and one that prints the port of the server at `$DB_ADDR`. */
const DATABASES = {
  postgresql: [
    `${POSTGRESQL}/initdb --no-sync --no-locale --username=shop data && exec ${POSTGRESQL}/postgres -D data -k '' -p $1`,
    `${POSTGRESQL}/psql -XAt "postgresql://shop@$DB_ADDR/postgres" -c 'show port'`,
  ],
  mysql: [
    `exec ${debianProgram('mariadbd')} --no-defaults --datadir="$PWD" --socket=socket --bind-address=127.0.0.1 --port=$1 \
      --skip-grant-tables --skip-innodb --default-storage-engine=memory`,
    `mariadb --no-defaults -Ns --host=127.0.0.1 --port=\${DB_ADDR#*:} -e 'select @@port'`,
  ],
} as const;

async function startServer(t: TestContext, serve: string, ask: string, port: string): Promise<Child> {
  const cwd = temporaryDirectory('database');
  chmodSync(cwd, 0o777);
  const server = new Child('env', [...AS_NOBODY, 'sh', '-c', serve, 'sh', port], { cwd });
  // PostgreSQL would leave its shared memory behind at SIGKILL.
  t.after(() => server.stop('SIGQUIT'));

  const env = { PATH: process.env.PATH, DB_ADDR: `127.0.0.1:${port}` };
  await server.ready(() => run('sh', ['-c', ask], { env }), 60_000);
  return server;
}

describe('--upstream', { skip: skipWithout('postgres', 'mariadb', 'mariadbd'), concurrency: true }, () => {
  let cluster: MusterCluster;
  let muster: Client;
  before(async () => {
    cluster = await startMuster(1);
    muster = connect({ endpoints: cluster.endpoints });
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });

  /** Starts a server behind a proxy. `drain` does what a supervisor does before it restarts the server. */
  async function startBehindProxy(t: TestContext, name: string, serve: string, ask: string) {
    const [port] = await freePorts(1);
    const server = await startServer(t, serve, ask, String(port));
    const registration = await muster.services.register({
      name,
      url: `tcp://127.0.0.1:${port}`,
      shutdown: false,
    });
    const proxy = await startProxy(cluster.endpoints.join(), ['--upstream', name]);
    t.after(() => proxy.child.stop('SIGKILL'));

    const drain = () => registration.update({ status: 'draining', weight: 0 });
    return { server, port, upstream: proxy.findUpstream(name), drain };
  }

  it('frees a draining PostgreSQL of its clients, and spares a query and a transaction', {
    timeout: 120_000,
  }, async (t) => {
    const { server, port, upstream, drain } = await startBehindProxy(t, 'db', ...DATABASES.postgresql);
    const openSession = async (sql: string, to = upstream) => {
      const psql = execFile(`${POSTGRESQL}/psql`, ['-XAt', `postgresql://shop@127.0.0.1:${to}/postgres`]);
      t.after(() => psql.kill());
      let output = '';
      psql.stdout?.on('data', (part) => (output += part));
      const expect = (pattern: RegExp) => until(() => pattern.test(output));
      const closed = once(psql, 'close');

      psql.stdin?.write(`${sql}\n`);
      await expect(/ready/);
      return { input: psql.stdin, expect, closed };
    };
    const direct = await openSession(`select 'ready', pg_advisory_lock(1);`, port);
    await openSession(`select 'ready';`);
    const poller = await openSession(`select 'ready' \\watch 0.02`);
    const transaction = await openSession(`begin; select 'ready';`);
    const query = await openSession(`select 'ready'; select 'answered', pg_advisory_lock(1);`);

    await drain();
    await poller.closed;
    transaction.input?.write('commit;\n');
    direct.input?.end();
    await Promise.all([transaction.expect(/COMMIT/), query.expect(/answered/)]);

    // At SIGTERM, PostgreSQL waits for its clients, three of which are still running.
    server.process.kill('SIGTERM');
    assert.deepEqual(await once(server.process, 'exit'), [0, null]);
  });

  it('frees a draining Redis of its clients, and loses no answer', {
    skip: skipWithout('redis-server'),
    timeout: 120_000,
  }, async (t) => {
    const serve = `exec redis-server --bind 127.0.0.1 --port $1 --save ''`;
    const { port, upstream, drain } = await startBehindProxy(
      t,
      'cache',
      serve,
      'redis-cli -u redis://$DB_ADDR ping',
    );
    const ask = async (...command: string[]) =>
      (await run('redis-cli', ['-p', String(port), ...command])).stdout;
    /** Resolves with all answers, and with the error if the connection did not end in order. */
    const converse = async (command: string, repeats = false) => {
      const socket = connectTcp(upstream, '127.0.0.1');
      let answers = '';
      socket.write(command);
      socket.on('data', (part) => {
        answers += part;
        if (repeats) socket.write(command);
      });
      const error = await once(socket, 'close').then(
        () => '',
        ({ code }) => code,
      );
      return { answers, error };
    };
    const blocked = converse('BLPOP jobs 0\r\n');
    const clients = Promise.all([
      converse(''),
      converse('PING\r\n'),
      converse('SUBSCRIBE news\r\n'),
      converse('INCR polls\r\n', true),
    ]);
    await until(async () => /connected_clients:6/.test(await ask('info', 'clients')));

    await drain();
    const [silent, idle, subscriber, poller] = await clients;
    assert.deepEqual(
      [silent, idle],
      [
        { answers: '', error: '' },
        { answers: '+PONG\r\n', error: '' },
      ],
    );
    assert.match(subscriber.answers, /news\r\n:1\r\n$/);
    assert.equal(Number(poller.answers.split(':').at(-1)), Number(await ask('get', 'polls')));
    assert.match(poller.error, /ECONNRESET|EPIPE/);

    await ask('rpush', 'jobs', 'late');
    assert.match((await blocked).answers, /late\r\n$/);
    assert.match(await ask('info', 'clients'), /connected_clients:1\b/);
  });

  for (const [scheme, [serve, ask]] of Object.entries(DATABASES)) {
    it(`leads to two servers of ${scheme}, and past one that is dead`, async (t) => {
      const [dead, ...ports] = (await freePorts(3)).map(String);
      await Promise.all(ports.map((port) => startServer(t, serve, ask, port)));
      for (const port of [dead, ...ports])
        await muster.services.register({
          name: scheme,
          url: `${scheme}://127.0.0.1:${port}`,
          shutdown: false,
        });
      // The program connects until both servers have answered, and ends at the first failure.
      const script = `DB_ADDR=$${scheme.toUpperCase()}_ADDR; first=$(${ask}); next=$first
        while [ $next = $first ]; do next=$(${ask}); done; echo $first $next`;
      const command = ['run', 'shop', '--upstream', scheme, '--', 'sh', '-ec', script];
      const env = { ...process.env, MUSTER_ENDPOINTS: cluster.endpoints.join() };
      const { stdout } = await run(process.execPath, [MUSTERD, ...command], { env, signal: t.signal });
      assert.deepEqual(stdout.trim().split(' ').sort(), ports.sort());
    });
  }
});
