/** A caller's `confirm` and an owner's `Confirmer`, over real sockets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { confirm } from '@muster/probes';
import { CertificateAuthority } from '../../../../../test/support/certificates.ts';
import { until } from '../../../../../test/support/until.ts';
import { Confirmer } from './confirmer.ts';

const NAME = 'default/orders/a';

function readKeyPair() {
  const { cert, key } = new CertificateAuthority('instances').issue({ name: 'a' });
  return { cert: readFileSync(cert), key: readFileSync(key) };
}

async function listen(t: TestContext, scheme: string, server: Server): Promise<string> {
  server.on('connection', (socket: Socket) => socket.on('error', () => {}).unref());
  t.after(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Resolves at the first report, with the list that also gets the later one. */
async function ask(t: TestContext, url: string, name = NAME): Promise<boolean[]> {
  const reports: boolean[] = [];
  t.after(confirm(url, name, (isConfirmed) => reports.push(isConfirmed)));
  await until(() => reports.length > 0);
  return reports;
}

const awaitConfirmation = (t: TestContext, url: string, name = NAME) =>
  until(async () => {
    const reports = await ask(t, url, name);
    return reports[0] && reports;
  });

function createOwner(t: TestContext, url: string, server?: Server, name = NAME): Confirmer {
  const confirmer = new Confirmer(name, { url }, server);
  t.after(() => confirmer.setState('gone'));
  confirmer.setState('lost');
  return confirmer;
}

describe('an instance confirms only its own name, and only while it serves', { concurrency: true }, () => {
  const servers: Record<string, [scheme: string, create: () => Server]> = {
    'a server for HTTP, whose handler sees nothing': ['http', () => createHttpServer(() => assert.fail())],
    'a server for TLS': ['https', () => createHttpsServer(readKeyPair())],
    'a server for HTTP/2': ['grpc', createHttp2Server],
    'a database, which is sent nothing': ['tcp', () => createServer((one) => one.on('data', assert.fail))],
  };
  for (const [what, [scheme, create]] of Object.entries(servers)) {
    test(what, async (t) => {
      const server = create();
      const url = await listen(t, scheme, server);
      const owner = createOwner(t, url, server);
      const reports = await awaitConfirmation(t, url);
      assert.deepEqual(await ask(t, url, 'default/orders/b'), [false]);
      assert.deepEqual(reports, [true]);

      owner.declare({ status: 'draining' });
      await until(() => assert.deepEqual(reports, [true, false]));
      assert.deepEqual(await ask(t, url), [false]);
    });
  }
});

test('an owner answers for the names of another program only while it has lost the registry', async (t) => {
  const url = await listen(t, 'http', createHttpServer());
  const names = [NAME, 'default/carts/a'];
  const owners = names.map((name) => createOwner(t, url, undefined, name));
  for (const name of names) await awaitConfirmation(t, url, name);

  for (const owner of owners) owner.setState('registered');
  assert.deepEqual(await ask(t, url), [false]);
});

describe('a stranger confirms nothing', { concurrency: true }, () => {
  const strangers: Record<string, [scheme: string, create: () => Server]> = {
    'that answers any request': [
      'http',
      () => createHttpServer({ requireHostHeader: false }, (_, response) => response.writeHead(204).end()),
    ],
    'that echoes': ['http', () => createServer((socket) => socket.pipe(socket))],
    'that only accepts connections': ['tcp', createServer],
  };
  for (const [what, [scheme, create]] of Object.entries(strangers))
    test(what, async (t) => assert.deepEqual(await ask(t, await listen(t, scheme, create())), [false]));
});
