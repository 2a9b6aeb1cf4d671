/** A login that belongs to a connection must not reach the other calls of the process. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientRequest, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Client, connect } from '@muster/sdk';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';
import { createLoginServer } from '../proxy/login-server.ts';

type Ask = (url: string, headers: Record<string, string>) => Promise<string>;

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

async function send(sent: ClientRequest): Promise<string> {
  const [response] = await once(sent.end(), 'response');
  return text(response);
}

const CLIENTS: Record<string, Ask> = {
  fetch: async (url, headers) => (await muster.fetch(url, { headers })).text(),
  agent: (url, headers) => send(request(url, { agent: muster.agent, headers })),
  'agent-with-late-headers': (url, headers) =>
    send(request(url, { agent: muster.agent }).setHeaders(new Headers(headers))),
};

for (const [name, ask] of Object.entries(CLIENTS)) {
  test(`a connection that Negotiate has logged in carries no other call: ${name}`, async (t) => {
    const server = createLoginServer().listen(0, '127.0.0.1');
    t.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    await muster.services.register({ name, url: `http://127.0.0.1:${port}`, shutdown: false });

    const url = `http://${name}.muster/`;
    for (const user of ['alice', 'bob']) {
      assert.equal(await ask(url, { authorization: `Negotiate ${user}` }), `${user} at /;`);
      await nextTurn();
      assert.equal(await ask(url, {}), 'nobody at /;');
      await nextTurn();
    }
    await until(() => server.users.size === 0);
  });
}
