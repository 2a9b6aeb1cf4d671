/** `muster.fetch` and instances that speak only HTTP/2. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttp1Server, type RequestListener } from 'node:http';
import { createSecureServer, createServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { addInstance, awaitOutput } from '../../support/musterd-proxy.ts';

const SDK = new URL('../../../packages/sdk/src/node/index.ts', import.meta.url);
const authority = new CertificateAuthority();
const pair = authority.issue({ name: 'instance' });
const tls = { cert: readFileSync(pair.cert), key: readFileSync(pair.key) };
let cluster: MusterCluster;
let muster: Client;

before(async () => {
  cluster = await startMuster(1);
  muster = connect({ endpoints: cluster.endpoints, instanceTls: { ca: readFileSync(authority.cert) } });
});
after(async () => {
  await muster?.close();
  await cluster?.close();
});

const createEcho =
  (id: string): RequestListener =>
  (request, response) => {
    response.setHeader('instance', id);
    buffer(request).then(
      (body) => response.end(body),
      () => {},
    );
  };
const createHttp2Echo = (id: string) => createServer(createEcho(id) as never);

for (const scheme of ['http', 'https']) {
  const isPlain = scheme === 'http';
  const createHttp2 = (id: string) =>
    isPlain ? createHttp2Echo(id) : createSecureServer(tls, createEcho(id) as never);

  test(`an instance at an ${scheme} URL gets even a first call that is a POST, and large bodies pass both ways`, async () => {
    await addInstance(muster, `only-${scheme}`, createHttp2('two'), scheme);
    for (const body of [Buffer.from('order'), randomBytes(8_000_000)]) {
      const response = await muster.fetch(`http://only-${scheme}.muster/`, { method: 'POST', body });
      assert.ok(body.equals(Buffer.from(await response.arrayBuffer())));
    }
  });

  test(`a service may mix both versions at ${scheme} URLs`, async () => {
    for (const id of ['a', 'b']) {
      const one = isPlain
        ? createHttp1Server(createEcho(`${id}1`))
        : createHttpsServer(tls, createEcho(`${id}1`));
      for (const server of [one, createHttp2(`${id}2`)])
        await addInstance(muster, `mixed-${scheme}`, server, scheme);
    }
    const seen = new Set<unknown>();
    for (let calls = 0; seen.size < 4; calls++) {
      assert.ok(calls < 1000, `only ${[...seen]} were called`);
      const response = await muster.fetch(`http://mixed-${scheme}.muster/`, {
        method: 'POST',
        body: 'order',
      });
      assert.equal(await response.text(), 'order');
      seen.add(response.headers.get('instance'));
    }
  });
}

test('the first call may have a body that is too large to be sent again, if the URL says h2c', async () => {
  await addInstance(muster, 'declared', createHttp2Echo('two'), 'h2c');
  const response = await muster.fetch('http://declared.muster/', {
    method: 'POST',
    body: randomBytes(1_000_000),
  });
  assert.equal((await response.arrayBuffer()).byteLength, 1_000_000);
});

test('an abort resets the stream, before the response and during it', async () => {
  const server = createServer();
  await addInstance(muster, 'slow', server);
  for (const hasResponded of [false, true]) {
    const wanted = new AbortController();
    const response = muster.fetch('http://slow.muster/', { signal: wanted.signal });
    const [stream] = await once(server, 'stream');
    if (hasResponded) await Promise.all([stream.write('a part'), response]);
    wanted.abort();
    await Promise.all([
      once(stream, 'close'),
      assert.rejects(
        response.then((one) => one.text()),
        { name: 'AbortError' },
      ),
    ]);
  }
});

test('a process waits for its call, and ends once it has closed its client', async () => {
  await addInstance(muster, 'kept', createHttp2Echo('two'));
  // The timer comes before the end of an idle connection, and only if something else keeps the process alive.
  const script = `
    import { connect } from '${SDK}';
    const muster = connect();
    const response = await muster.fetch('http://kept.muster/', { method: 'POST', body: 'order' });
    await muster.close();
    console.log(await response.text());
    setTimeout(() => process.exit(3), 25_000).unref();`;
  const child = new Child(process.execPath, ['--input-type=module', '-e', script], {
    env: { MUSTER_ENDPOINTS: cluster.endpoints.join() },
  });
  await awaitOutput(child, /^order$/m);
  assert.equal(await child.exited, 'exit code 0');
});
