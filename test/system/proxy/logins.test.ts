/** Logins that belong to a connection. The differential test has NTLM with a real client. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { addInstance, listen } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';
import { createLoginServer } from './login-server.ts';
import { openSocket, setUpStage, VERSIONS } from './stage.ts';

const stage = setUpStage();

/** `ask` sends a request with the `rest` of its head and its body, and resolves with the user as whom it was served. */
function openClient(host: string) {
  const client = openSocket(stage.proxy.port);
  const ask = async (method: string, path: string, rest = '\r\n', to = host) => {
    client.socket.write(`${method} http://${to}${path} HTTP/1.1\r\nhost: ${to}\r\n${rest}`);
    const answer = new RegExp(`(\\w+) at ${path};`);
    return answer.exec(await client.receive(answer))?.[1];
  };
  return { ...client, ask };
}

async function logIn(host: string, user: string) {
  const client = openClient(host);
  assert.equal(await client.ask('GET', '/in', `authorization: Negotiate ${user}\r\n\r\n`), user);
  return client;
}

describe('a login that belongs to a connection', { concurrency: true, timeout: 60_000 }, () => {
  for (const kind of ['a service', 'another host'])
    test(`passes to no other client of ${kind}, and ends with its own`, async () => {
      const server = createLoginServer();
      const host =
        kind === 'a service' ? await stage.serve(server) : `127.0.0.1:${(await listen(server)).port}`;
      const alice = await logIn(host, 'alice');
      assert.equal(await openClient(host).ask('GET', '/'), 'nobody');

      const bob = await logIn(host, 'bob');
      assert.equal(await alice.ask('GET', '/'), 'alice');

      alice.socket.destroy();
      await until(() => assert.deepEqual([...server.users.values()], ['bob']));
      assert.equal(await bob.ask('GET', '/'), 'bob');
    });

  test('counts for one request of a client of HTTP/2', async () => {
    const server = createLoginServer();
    const host = await stage.serve(server);
    const headers = { authorization: 'Negotiate alice' };
    assert.equal((await stage.call('HTTP/2', host, { headers })).body, 'alice at /;');

    for (const version of VERSIONS) assert.equal((await stage.call(version, host)).status, 401);
    await until(() => server.users.size === 0);
  });

  test('stays at its instance through uploads, calls to other services and an upgrade', async () => {
    const host = await stage.serve(createLoginServer(), createLoginServer(), createLoginServer());
    const other = await stage.serve(createLoginServer());
    const { ask, socket, receive } = await logIn(host, 'alice');

    const pipelined = Array.from({ length: 20 }, (_, i) => ask('GET', `/${i}`));
    assert.deepEqual(await Promise.all(pipelined), Array(20).fill('alice'));
    assert.equal(await ask('GET', '/other', '\r\n', other), 'nobody');
    assert.equal(await ask('POST', '/small', 'content-length: 1\r\n\r\nx'), 'alice');
    assert.equal(
      await ask('POST', '/stream', 'transfer-encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n'),
      'alice',
    );

    assert.equal(await ask('GET', '/echo', 'connection: upgrade\r\nupgrade: echo\r\n\r\n'), 'alice');
    socket.write('hello');
    await receive(/;hello$/);
  });

  test("ends the client's connection when the instance ends its own", async () => {
    const server = createLoginServer();
    const host = await stage.serve(server);
    const alice = await logIn(host, 'alice');
    const bob = await logIn(host, 'bob');

    await alice.ask('GET', '/last');
    assert.match(await alice.ended, /connection: close/i);

    server.closeIdleConnections();
    await bob.ended;
  });

  test('leaves an instance that drains, although its client stays', async () => {
    const old = createLoginServer();
    const { registration } = await addInstance(stage.muster, 'intranet', old);
    const { ended } = await logIn('intranet.muster', 'alice');
    const next = createLoginServer();
    await addInstance(stage.muster, 'intranet', next);

    await registration.update({ status: 'draining' });
    await ended;
    await until(() => old.users.size === 0);

    await logIn('intranet.muster', 'alice');
    assert.equal(next.users.size, 1);
  });
});
