import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

test('a GET is repeated if its instance dies between the head and the body, which uvicorn writes apart', async (t) => {
  const { endpoints, close } = await startMuster(1);
  const muster = connect({ endpoints });
  t.after(() => muster.close().then(close));
  let requests = 0;
  for (let i = 0; i < 2; i++) {
    const server = createServer(({ url, socket }, response) => {
      response.setHeader('content-length', 5);
      if (url === '/dies' && requests++ === 0) socket.end('HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\n');
      else response.end('whole');
    }).unref();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await muster.services.register({ name: 'orders', server, shutdown: false });
  }
  const [port] = await freePorts(1);
  const proxy = new Child(process.execPath, [MUSTERD, 'proxy', '--listen=0', `--upstream=orders=${port}`], {
    env: { MUSTER_ENDPOINTS: endpoints.join() },
  });
  t.after(() => proxy.stop('SIGKILL'));
  const url = `http://127.0.0.1:${port}`;
  await proxy.ready(async () => assert.ok((await fetch(url)).ok), 60_000);
  assert.equal(await (await fetch(`${url}/dies`)).text(), 'whole');
  assert.equal(requests, 2);
  assert.equal((await fetch(url, { method: 'HEAD' })).headers.get('content-length'), '5');
});
