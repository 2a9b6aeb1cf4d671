/** The last release's examples of instances that the registry checks. */
import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { skipWithout } from '../../../support/debian.ts';
import { listen } from '../../../support/musterd-proxy.ts';
import { portsInARow } from '../../../support/ports.ts';
import { until } from '../../../support/until.ts';
import { Examples } from './examples.ts';
import { startRegistry, Terminal } from './terminal.ts';

const PAGE = 'docs/guide/health-checks.md';
const skip = skipWithout('mariadb', 'mariadbd');
const examples = new Examples(import.meta.filename);
const terminal = new Terminal();
after(() => terminal[Symbol.asyncDispose]());

const networks = { '10.0.0.0/8': '127.0.0.0/8', '192.168.1.7': '127.0.0.1' };
await startRegistry(terminal, examples.take(PAGE, '--health-check-networks', networks), await portsInARow(2));
// A script is quicker than the prober's election, which follows the start.
await until(async () =>
  assert.match(await terminal.run('curl -fsS $MUSTER_ENDPOINTS/metrics'), /^muster_health_check_prober 1$/m),
);

/** Declares the guide's two instances. Whatever listens at `tcpPort` is its `redis`, and its `search` answers 503. */
async function applyServices(tcpPort: number): Promise<string> {
  const search = await listen(createServer((_, response) => response.writeHead(503).end()));
  const here = { '10.0.0.5': '127.0.0.1', 6379: tcpPort, '10.0.0.6:9200': `127.0.0.1:${search.port}` };
  terminal.write({ 'services.yaml': examples.take(PAGE, 'services:\n  redis', here) });
  return terminal.run(examples.take(PAGE, 'service apply'));
}

test('declared instances are checked', async () => {
  const output = await applyServices((await listen(createServer())).port);
  assert.match(output, /^redis, main, created, passing: TCP at \S+: connected$/m);
  assert.match(output, /^search, s1, created, critical: GET \/_cluster\/health at \S+: status 503$/m);
});

test('MariaDB takes the settings, and passes a check', { skip }, async () => {
  await using host = new Terminal();
  chmodSync(host.cwd, 0o777);
  host.write({ 'muster.cnf': examples.take(PAGE, '[mariadbd]') });
  const port = await portsInARow(1);
  const server =
    host.start(`mariadbd --defaults-file=muster.cnf --user=nobody --datadir="$PWD" --socket=socket \
    --bind-address=127.0.0.1 --port=${port} --skip-grant-tables --skip-innodb --default-storage-engine=memory`);

  const query = `mariadb --no-defaults -Ns --host=127.0.0.1 --port=${port} -e 'select @@host_cache_size, @@log_warnings'`;
  await server.ready(async () => assert.equal(await host.run(query), '0\t1'));
  assert.match(await applyServices(port), new RegExp(`passing: TCP at 127.0.0.1:${port}: connected`));
});

test('no example is left out', { skip }, () => examples.assertAllTaken());
