/** The function in `auth.token` in Node, against a real member. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type Client, type ConnectOptions, connect } from '@muster/sdk';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

let cluster: MusterCluster;
let root: Client;
const open = (options: ConnectOptions) => connect({ endpoints: cluster.endpoints, ...options });

before(async () => {
  cluster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  await addUsers(cluster.endpoints[0] as string);
  root = open({ auth: { name: 'root', password: PASSWORD }, namespace: 'staging' });
});
after(async () => {
  await root?.close();
  await cluster?.close();
});

test("createToken takes the SDK's durations and the client's namespace, and names a mistake", async () => {
  const { token, ttl, expiresAt } = await root.auth.createToken({ services: ['orders'], ttl: '90000ms' });
  assert.deepEqual([ttl, new Date(expiresAt).toISOString().slice(0, 19)], [90, expiresAt.slice(0, 19)]);
  await using inside = open({ auth: { token }, namespace: 'staging' });
  await using outside = open({ auth: { token } });
  assert.deepEqual((await inside.services.discover('orders')).instances, []);
  await assert.rejects(outside.services.discover('orders'), { code: 'PERMISSION_DENIED' });
  await assert.rejects(inside.auth.createToken({ services: ['orders'] }), { code: 'PERMISSION_DENIED' });
  await assert.rejects(root.auth.createToken({}), { code: 'BAD_REQUEST' });
  await assert.rejects(root.auth.createToken({ prefix: ['a'] } as never), /did you mean prefixes/);
});

test('a watch with a plain token ends with it, and the error names the function', async () => {
  const { token } = await root.auth.createToken({ prefixes: ['a'], ttl: '1s' });
  await using client = open({ auth: { token } });
  await assert.rejects(async () => {
    for await (const _ of client.watch('a'));
  }, /pass a function/);
});

test('the tokens of a login are replaced when a restarted member has forgotten them', async () => {
  const token = async () => {
    const response = await fetch(`${cluster.endpoints[0]}/v1/auth/login`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'shop', password: PASSWORD }),
    });
    return ((await response.json()) as { token: string }).token;
  };
  await using client = open({ auth: { token }, namespace: 'staging' });
  const view = await client.services.discover('billing');
  for (const member of cluster.members) await member.stop('SIGKILL').then(() => member.start());
  await root.services.register({ name: 'billing', url: 'http://127.0.0.1:1/', shutdown: false });
  await until(() => view.instances.length === 1 && !view.stale);
  assert.equal(await client.kv.get('a'), null);
});
