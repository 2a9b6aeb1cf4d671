/** Two `musterd run` of one service, whose programs have fixed ports, and whose login has only what the access file gives it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type Commands, createCommands } from '../../support/config-commands.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';

/** All programs write into one journal, which so has the order of their steps. */
const PROGRAM = `
const { GREETING, JOURNAL, PORT } = process.env;
const note = (step) => require('node:fs').appendFileSync(JOURNAL, step + ' ' + GREETING + '\\n');
if (GREETING === 'fatal') { note('fails'); process.exit(3); }
require('node:http').createServer((_, response) => response.end(GREETING)).listen(PORT, () => note('serves'));
process.on('SIGTERM', () => { note('ends'); process.exit(); });
`;

describe('two hosts with fixed ports', () => {
  const folder = temporaryDirectory('turns');
  const journal = join(folder, 'journal');
  let muster: MusterCluster;
  let root: Commands;
  let ports: number[];
  let hosts: Child[] = [];
  let readSteps = 0;

  const greet = () =>
    Promise.all(ports.map(async (port) => (await fetch(`http://127.0.0.1:${port}`)).text()));
  const readNewSteps = () => {
    const steps = readFileSync(journal, 'utf8').trim().split('\n').slice(readSteps);
    readSteps += steps.length;
    return steps;
  };
  const awaitStates = (expected: readonly string[]) =>
    until(async () => {
      const { readers } = (await root.json('status', 'shop')) as { readers: { state: string }[] };
      assert.deepEqual(
        readers.map(({ state }) => state),
        expected,
      );
    });

  before(async () => {
    muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
    const url = muster.endpoints[0] as string;
    await enableAuth(url, 'pw');
    await asRoot(url, 'auth/user/add', { name: 'shop', password: 'pw' });
    await applyAccess(url, { services: { shop: { config: ['shop'] } } }, '--user=root:pw');
    root = createCommands(muster.endpoints, '--user=root:pw');
    await root.config('set', 'shop', '{"greeting":"a"}');

    ports = await freePorts(2);
    hosts = ports.map((port) => {
      const flags = ['--port', `${port}`, '--linger', '0', '--finish', '0', '--config', 'shop'];
      const env = {
        MUSTER_ENDPOINTS: url,
        MUSTER_USER: 'shop:pw',
        JOURNAL: journal,
        XDG_CACHE_HOME: join(folder, `${port}`),
      };
      return new Child(
        process.execPath,
        [MUSTERD, 'run', 'shop', ...flags, '--', process.execPath, '-e', PROGRAM],
        { env },
      );
    });
    await awaitStates(['taken', 'taken']);
    readNewSteps();
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host.stop('SIGKILL')));
    await muster?.close();
  });

  test('a change with --now stops one after the other, and both have it when the command returns', async () => {
    await root.config('set', 'shop', '{"greeting":"b"}', '--now');

    assert.deepEqual(await greet(), ['b', 'b']);
    assert.deepEqual(readNewSteps(), ['ends a', 'serves b', 'ends a', 'serves b']);
  });

  test('a change with --now with which the program fails interrupts only one, which returns to its value', async () => {
    const { status } = await root.run(['config', 'set', 'shop', '{"greeting":"fatal"}', '--now']);
    assert.notEqual(status, 0);
    await until(() =>
      hosts.some(({ output }) => /refuses shop v3: an instance has failed with it/.test(output)),
    );

    assert.deepEqual(await greet(), ['b', 'b']);
    assert.deepEqual(readNewSteps(), ['ends b', 'fails fatal', 'serves b']);
    await awaitStates(['refused', 'refused']);
  });

  test('musterd run exits with the status of the last program, and the record of the failure lists no service', async () => {
    assert.deepEqual(await Promise.all(hosts.map((host) => host.stop())), ['exit code 0', 'exit code 0']);

    assert.doesNotMatch((await root.run(['service', 'list'])).stdout, /shop/);
  });
});
