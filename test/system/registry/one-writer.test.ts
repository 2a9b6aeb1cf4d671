/** The REST API and `musterctl` leave the same keys behind. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERCTL } from '../../support/programs.ts';

let cluster: MusterCluster;
before(async () => {
  cluster = await startMuster(1);
});
after(() => cluster?.close());

const get = (path: string) => fetch(`${cluster.endpoints[0]}/v1/${path}`);
async function send(method: string, path: string, body: object): Promise<void> {
  const init = { method, body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  const response = await fetch(`${cluster.endpoints[0]}/v1/${path}`, init);
  assert.ok(response.ok, await response.text());
}
const instance = (service: string) => `services/${service}/instances/a`;
const key = (service: string) => `kv//muster/default/services/${service}/a`;
const line = (...args: string[]) => [`--endpoints=${cluster.endpoints[0]}`, 'service', ...args];
const ctl = (...args: string[]) => promisify(execFile)(MUSTERCTL, line(...args));
const AT = { address: '10.0.0.2', port: 80, ttl: '1h' };

const REGISTER = {
  rest: (service: string) => send('PUT', instance(service), AT),
  async musterctl(service: string, t: TestContext) {
    const child = new Child(
      MUSTERCTL,
      line('register', service, '--id=a', '--address=10.0.0.2', '--port=80'),
    );
    t.after(() => child.stop('SIGKILL'));
    await child.ready(async () => assert.match(child.output, /is registered/));
  },
};

for (const [way, register] of Object.entries(REGISTER)) {
  describe(`a registration through ${way}`, () => {
    test('stays drained after a raw write has replaced its document', async (t) => {
      const service = `drained-${way}`;
      await send('PUT', instance(service), AT);
      await send('PATCH', instance(service), { status: 'draining' });
      await send('PUT', key(service), { url: 'http://raw/' });
      await register(service, t);
      assert.equal((await (await get(instance(service))).json()).status, 'draining');
    });
  });
}

test('neither picks an instance without a port', async () => {
  await send('PUT', instance('portless'), { address: '10.0.0.1', ttl: '1h' });
  assert.equal((await get('services/portless/pick')).status, 503);
  await assert.rejects(ctl('pick', 'portless'), /an address with a port/);
});

test('undoing the drain of an absent instance keeps the rest of its override', async () => {
  await send('PUT', instance('absent'), AT);
  await send('PATCH', instance('absent'), { status: 'draining', weight: 3 });
  await ctl('deregister', 'absent', 'a');
  await assert.rejects(ctl('deregister', 'absent', 'a/override'), /id: expected .* got "a\/override"/);
  await ctl('drain', '--undo', 'absent', 'a');
  assert.deepEqual(await (await get(`${key('absent')}/override`)).json(), { weight: 3 });
});

test('neither registers a wildcard address', async () => {
  for (const at of [{ url: 'http://0.0.0.0:8080' }, { url: 'grpc://[::]:80' }, { address: '::', port: 80 }])
    await assert.rejects(send('PUT', instance('nowhere'), at), /a wildcard address/);
  await assert.rejects(send('PUT', instance('nowhere'), { url: 'http://a:0' }), /without .* port 0/);
  await assert.rejects(ctl('register', 'nowhere', '--address=0.0.0.0'), /a wildcard address/);
});

test('musterctl refuses the namespaces and metadata that REST refuses', async () => {
  const register = (...flags: string[]) => ctl('register', 'odd', '--address=10.0.0.1', ...flags);
  for (const namespace of ['', 'a/b', 'A b'])
    await assert.rejects(register(`--namespace=${namespace}`), /a namespace that begins with/);
  for (const pairs of [[`a=${'x'.repeat(4097)}`], Array.from({ length: 65 }, (_, i) => `${i}=x`)])
    await assert.rejects(
      register(...pairs.map((pair) => `--meta=${pair}`)),
      /metadata: expected up to 64 names/,
    );
});

test('a loopback address draws one warning if the cluster has a member on another host', async (t) => {
  const warnings: string[] = [];
  const logger = { info() {}, warn: (text: string) => warnings.push(text) };
  await using client = connect({ endpoints: cluster.endpoints, logger });
  const register = (url: string) => client.services.register({ name: 'local', url });
  await register('http://localhost:1');
  const add = ['member', 'add', 'far', '--learner', '--peer-urls=http://255.255.255.255:2380'];
  await promisify(execFile)(MUSTERCTL, [`--endpoints=${cluster.endpoints[0]}`, ...add]);
  await register('http://10.0.0.1:2');
  await (await register('http://localhost:3')).update({ weight: 2 });
  assert.match(warnings.join('\n'), /^Muster: local: http:..localhost:3 is a loopback address, .*$/);
  const child = new Child(MUSTERCTL, line('register', 'local', '--address=::1'));
  t.after(() => child.stop('SIGKILL'));
  await child.ready(async () => assert.match(child.output, /^Warning: local: ::1 is a loopback address/m));
});
