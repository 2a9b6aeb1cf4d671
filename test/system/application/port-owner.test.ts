/** `musterd run` registers a port only if its program may have opened that port. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, describe, type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { startMuster } from '../../support/muster.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

const cluster = await startMuster(1);
after(() => cluster.close());

const SERVER = `require('node:net').createServer((socket) => socket.destroy()).listen(process.env.PORT)`;

/** Runs a script as an instance. The script can start a server with `$NODE -e "$SERVER"`. */
async function run(t: TestContext, script: string) {
  const [cwd, port] = [temporaryDirectory('owner'), String(await freePorts(1))];
  const command = ['sh', '-c', `echo "started $MUSTER_RUN_ID"; ${script}`];
  const args = [
    MUSTERD,
    'run',
    'shop',
    `--port=${port}`,
    '--scheme=tcp',
    '--linger=0',
    '--finish=0',
    '--',
    ...command,
  ];
  const env = { MUSTER_ENDPOINTS: `${cluster.endpoints}`, NODE: process.execPath, SERVER };
  const child = new Child(process.execPath, args, { cwd, env });
  t.after(() => child.stop('SIGINT'));
  const [, id] = await awaitOutput(child, /started (.*)\n/);
  const startOutside = (name: string, variables = {}) => {
    const source = `process.title = '${name}'; ${SERVER}`;
    const server = new Child(process.execPath, ['-e', source], { env: { PORT: port, ...variables } });
    t.after(() => server.stop());
  };
  const awaitVerdict = async () => (await awaitOutput(child, /is registered at|.* belongs to .*\n/))[0];
  return { child, cwd, port, id, startOutside, awaitVerdict };
}

describe('musterd run', { concurrency: true }, () => {
  test('reports a stranger at its port, and waits for its own grandchild without variables', async (t) => {
    const script = 'until [ -e go ]; do sleep 0.1; done; (env -i PORT=$PORT $NODE -e "$SERVER" &); sleep 600';
    const { child, cwd, port, awaitVerdict } = await run(t, script);
    const stranger = createServer((socket) => socket.destroy()).unref();
    await once(stranger.listen(Number(port)), 'listening');
    assert.match(await awaitVerdict(), new RegExp(`port ${port} belongs to another program`));
    await once(stranger.close(), 'close');
    assert.doesNotMatch(child.output, /is registered/);
    writeFileSync(join(cwd, 'go'), '');
    await awaitOutput(child, /is registered at/);
  });

  test("registers a server that a daemon starts with the program's variables", async (t) => {
    const { id, startOutside, awaitVerdict } = await run(t, 'sleep 600');
    startOutside('java', { MUSTER_RUN_ID: id });
    assert.equal(await awaitVerdict(), 'is registered at');
  });

  test("registers a port that a process with the name of Docker's forwarder opens", async (t) => {
    const { startOutside, awaitVerdict } = await run(t, 'sleep 600');
    startOutside('docker-proxy');
    assert.equal(await awaitVerdict(), 'is registered at');
  });
});
