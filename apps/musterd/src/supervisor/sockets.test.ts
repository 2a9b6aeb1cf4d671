import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { listListeners, listSocketUses, MachinePorts } from './sockets.ts';

const ON_LINUX = { skip: process.platform !== 'linux' };

async function listen(t: TestContext) {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

test('many instances that look at their ports share the reads of the socket tables', ON_LINUX, async (t) => {
  const servers = await Promise.all(Array.from({ length: 20 }, () => listen(t)));
  const open = t.mock.method(fs, 'open');
  const ports = new MachinePorts();

  const usages = await Promise.all(servers.map(({ port }) => ports.inspect(port)));
  assert(usages.every(({ isListening }) => isListening));
  assert.equal(open.mock.callCount(), 4, 'two looks at two tables');

  open.mock.resetCalls();
  const listeners = await Promise.all(servers.map(({ port }) => listListeners(port)));
  assert(listeners.every((sockets) => sockets.length > 0));
  assert.equal(open.mock.callCount(), 2);
});

test('a look at a port does not join a read that has begun before it', ON_LINUX, async (t) => {
  const { port } = await listen(t);
  const open = t.mock.method(fs, 'open');

  const first = listListeners(port);
  await until(() => open.mock.callCount() > 0);
  await Promise.all([first, listListeners(port)]);
  assert.equal(open.mock.callCount(), 4);
});

test('a connection is listed once, whether it is open or either side has closed it', ON_LINUX, async (t) => {
  const { server, port } = await listen(t);
  const clientPorts: number[] = [];
  for (const closer of ['client', 'server', 'nobody']) {
    const client = connect(port, '127.0.0.1').resume();
    t.after(() => client.destroy());
    const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    clientPorts.push(client.localPort as number);

    client.write('ping');
    await once(accepted, 'data');
    if (closer === 'nobody') continue;
    (closer === 'client' ? client : accepted).end();
    await once(client, 'close');
  }

  await until(async () => {
    const uses = await listSocketUses(port);
    assert.deepEqual(uses.map(({ clientPort }) => clientPort).sort(), clientPorts.sort());
    assert(uses.every(({ requests, quietMs = 0 }) => requests === 1 && quietMs >= 0 && quietMs < 60_000));
  });
});
