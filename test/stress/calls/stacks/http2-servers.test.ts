/** Tomcat and Netty close a connection of HTTP/2 for frames that they take for abuse. Calls by name must not provoke that. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { buildJavaHttp2Servers } from '../../../support/java.ts';
import { awaitOutput, register } from '../../../support/musterd-proxy.ts';
import { call, openRequest, setUpStage } from '../../../system/proxy/stage.ts';

const [java = '', ...javaArgs] = await buildJavaHttp2Servers();
const stage = setUpStage();

async function start(t: TestContext, service: string, ...program: string[]): Promise<Child> {
  const server = new Child(java, [...javaArgs, ...program]);
  t.after(() => server.stop('SIGKILL'));
  await awaitOutput(server, /port \d+\./);
  await register(stage.muster, service, `h2c://127.0.0.1:${/port (\d+)\./.exec(server.output)?.[1]}`);
  return server;
}

test('Tomcat takes tiny POSTs, whether their bodies are whole or streamed', async (t) => {
  await start(t, 'tomcat', 'TomcatEcho', temporaryDirectory('tomcat'));
  const post = async (body: unknown) => {
    const options = { method: 'POST', body, duplex: 'half' } as never;
    return (await stage.muster.fetch('http://tomcat.muster/', options)).text();
  };

  for (let round = 0; round < 50; round++) {
    assert.equal(await post('{}'), '{}');
    assert.equal(await post(Readable.from([Buffer.from('{'), Buffer.from('}')])), '{}');
    const proxied = await call('HTTP/1.1', stage.proxy.port, 'tomcat.muster', { method: 'POST', body: '{}' });
    assert.equal(proxied.body, '{}');
  }
});

test("Netty completes one client's request, while 500 others cancel theirs at once", async (t) => {
  const netty = await start(t, 'netty', 'NettyGate');
  const open = () => {
    const request = openRequest('HTTP/1.1', stage.proxy.port, 'netty.muster', { method: 'POST' });
    request.upload.end();
    return request;
  };
  const patient = open();
  await awaitOutput(netty, /holds 1\./);

  const hasty = Array.from({ length: 500 }, open);
  await awaitOutput(netty, /holds 501\./);
  for (const { cancel } of hasty) cancel();
  await Promise.allSettled(hasty.map(({ response }) => response));

  await call('HTTP/1.1', stage.proxy.port, 'netty.muster', { path: '/open' });
  assert.equal((await patient.response).status, 200);
});
