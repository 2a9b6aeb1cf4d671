/** How a server that listens on all addresses learns the one to register. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, LookupFunction } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '@muster/sdk';
import { serveV1, type TestServer } from '../../../packages/gateway/test/v1-harness.ts';
import { Child } from '../../support/child.ts';
import { until } from '../../support/until.ts';

let registry: TestServer;
before(async () => {
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
});
after(() => registry?.stop());

/** Stands in for the name server of `.invalid`. A name has the address 127.0.0.1 if `isKnown` says so. */
function serveNames(t: TestContext, isKnown: (name: string) => boolean | Promise<boolean>): void {
  const real = dns.lookup;
  const lookup: LookupFunction = async (name, options, done) => {
    if (!name.endsWith('.invalid')) real(name, options, done);
    else if (await isKnown(name)) real('127.0.0.1', options, done);
    else done(Object.assign(new Error(`ENOTFOUND ${name}`), { code: 'ENOTFOUND' }), []);
  };
  t.mock.method(dns, 'lookup', lookup);
}

async function listen(t: TestContext) {
  const server = createServer().listen(0, '0.0.0.0');
  t.after(() => server.close());
  await once(server, 'listening');
  const what = { name: 'orders', server, shutdown: false } as const;
  return { what, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

for (const [flaw, host] of [
  ['does not resolve', 'stopped.invalid'],
  ['has no route', '255.255.255.255'],
  ['is of the other IP family', '[::1]'],
]) {
  test(`a server is registered although one endpoint ${flaw}`, async (t) => {
    serveNames(t, () => false);
    const { what, url } = await listen(t);
    // Each client prefers an endpoint at random.
    for (let start = 0; start < 12; start++) {
      await using client = connect({ endpoints: [`${host}:1`, `127.0.0.1:${registry.port}`] });
      await client.services.register(what);
      assert.equal((await client.services.discover('orders')).instances[0]?.url, url);
    }
  });
}

test('a name that is slow to resolve holds up no registration, and is looked up once at a time', async (t) => {
  const answer = Promise.withResolvers<boolean>();
  t.after(() => answer.resolve(false));
  let lookups = 0;
  serveNames(t, () => ++lookups > 0 && answer.promise);
  const { what } = await listen(t);
  const start = async () => {
    await using client = connect({ endpoints: ['slow.invalid:1', `127.0.0.1:${registry.port}`] });
    await client.services.register(what);
  };
  await Promise.all(Array.from({ length: 8 }, start));
  assert.equal(lookups, 1);
});

test('while no name resolves, a registration waits and says why, unless it is given up', async (t) => {
  let isUp = false;
  serveNames(t, () => isUp);
  const warnings: string[] = [];
  const logger = { info() {}, warn: (line: string) => warnings.push(line) };
  const open = () => connect({ endpoints: `late.invalid:${registry.port}`, logger });
  await using client = open();
  await using closed = open();
  const [{ what }, { what: stopped }] = [await listen(t), await listen(t)];
  const controller = new AbortController();
  const registered = client.services.register(what);
  const givenUp = Promise.all([
    assert.rejects(client.services.register({ ...what, signal: controller.signal }), { code: 'ABORTED' }),
    assert.rejects(client.services.register(stopped), { code: 'CLOSED' }),
    assert.rejects(closed.services.register(what), { code: 'CLOSED' }),
  ]);
  await Promise.race([registered, givenUp, until(() => warnings.length > 0)]);
  assert.match(
    String(warnings[0]),
    /orders is waiting for a route .*ENOTFOUND late.invalid.*pass address or url/,
  );
  controller.abort();
  stopped.server.close();
  await closed.close();
  await givenUp;
  isUp = true;
  assert.equal((await registered).state, 'registered');
});

test('a server takes many names at once without a warning about its listeners', async (t) => {
  const warn = t.mock.method(process, 'emitWarning');
  const { what } = await listen(t);
  await using client = connect({ endpoints: `127.0.0.1:${registry.port}` });
  await Promise.all(
    Array.from({ length: 12 }, (_, i) => client.services.register({ ...what, name: `n${i}` })),
  );
  assert.equal(warn.mock.callCount(), 0);
});

const OWN_NETWORK = ['--user', '--map-root-user', '--net'];

test('instances follow their host to a new address', {
  skip:
    spawnSync('unshare', [...OWN_NETWORK, 'ip', 'link']).status !== 0 && 'it takes user namespaces and ip',
}, async (t) => {
  const script = fileURLToPath(new URL('new-address.child.ts', import.meta.url));
  const child = new Child('unshare', [...OWN_NETWORK, process.execPath, script]);
  t.after(() => child.stop('SIGKILL'));
  assert.equal(await child.exited, 'exit code 0', child.output);
});
