/** Real databases behind `--upstream`. With PostgreSQL the client speaks first, and with MariaDB the server does. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { dirname } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { type Client, connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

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

  for (const [scheme, [serve, ask]] of Object.entries(DATABASES)) {
    it(`leads to two servers of ${scheme}, and past one that is dead`, async (t) => {
      const [dead, ...ports] = (await freePorts(3)).map(String);
      const start = async (port: string) => {
        const cwd = temporaryDirectory(scheme);
        chmodSync(cwd, 0o777);
        const server = new Child('env', [...AS_NOBODY, 'sh', '-c', serve, 'sh', port], { cwd });
        // PostgreSQL would leave its shared memory behind at SIGKILL.
        t.after(() => server.stop('SIGQUIT'));
        const env = { PATH: process.env.PATH, DB_ADDR: `127.0.0.1:${port}` };
        await server.ready(() => run('sh', ['-c', ask], { env }), 60_000);
      };
      await Promise.all(ports.map(start));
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
