/** Clients of a member that has users and a list of host names. */
import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { utf8 } from '@muster/base';
import { type Client, connect } from '@muster/sdk';
import { connectEtcd } from '../../../packages/wire/src/client/remote-etcd.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

const ROOT = { name: 'root', password: 'old' };
const SERVICES = '/muster/default/services/';

let cluster: MusterCluster;
let endpoints: readonly string[];
let admin: ReturnType<typeof connectEtcd>;
let root: Client;
before(async () => {
  cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', '--host-whitelist=registry.example'] });
  endpoints = cluster.endpoints;
  admin = connectEtcd({ endpoints, credentials: ROOT });
  await addUser('root');
  await admin.api.authEnable();
  root = connect({ endpoints, auth: ROOT });
});
after(async () => {
  admin?.close();
  await root?.close();
  await cluster?.close();
});

/** The user has the password `old`, and may use the keys from `start` to `end`. */
async function addUser(name: string, start = '/', end = '~'): Promise<void> {
  await admin.api.userAdd({ name, password: 'old' });
  await admin.api.roleAdd({ name });
  const permission = { type: 'readwrite', key: utf8(start), rangeEnd: utf8(end) } as const;
  await admin.api.roleGrantPermission({ name, permission });
  await admin.api.userGrantRole({ user: name, role: name });
}

test('under a host name that the member refuses, the error names the flag', async (t) => {
  const { lookup } = dns;
  t.mock.method(dns, 'lookup', (_: string, ...rest: [never, never]) => lookup('127.0.0.1', ...rest));
  await using client = connect({ endpoints: endpoints.join().replace('127.0.0.1', 'other.example') });
  const refusal = /other.example.* --host-whitelist$/;
  await assert.rejects(client.services.register({ name: 'orders', url: 'http://a' }), refusal);
  await assert.rejects(client.kv.get('a'), refusal);
});

test('a user who may not watch all services calls more names at once than a socket can follow', async (t) => {
  const server = createServer((request, response) => response.end(request.url)).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const names = Array.from({ length: 300 }, (_, i) => `n${i}`);
  const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await Promise.all(
    names.map((name) => root.kv.put(`${SERVICES}${name}/a`, JSON.stringify({ url: `${at}/${name}` }))),
  );
  await addUser('narrow', `${SERVICES}n`, `${SERVICES}o`);
  await using client = connect({ endpoints, auth: { name: 'narrow', password: 'old' } });
  const call = async (name: string) =>
    assert.equal(await (await client.fetch(`http://${name}.muster/x`)).text(), `/${name}/x`);
  await Promise.all(names.map(call));
  await Promise.all(names.map(call));
});
