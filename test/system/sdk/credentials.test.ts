/** Clients of a member that has users and a list of host names. */
import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { utf8 } from '@muster/base';
import { type Client, connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { connectEtcd } from '../../../packages/etcd-client/src/remote-etcd.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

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

function secretFile(text: string): string {
  const file = join(temporaryDirectory('secret'), 'secret');
  writeFileSync(file, text);
  return file;
}

function connectWith(variables: Record<string, string>, warnings: string[] = []): Client {
  const { env } = process;
  process.env = { ...env, MUSTER_ENDPOINTS: endpoints.join(), ...variables };
  try {
    return connect({ logger: { info() {}, warn: (line) => warnings.push(line) } });
  } finally {
    process.env = env;
  }
}

/** This also ends the user's tokens, even if the password is the same. */
const setPassword = (name: string, password: string) => admin.api.userChangePassword({ name, password });

test('no call fails if the password file is emptied and rewritten before the password changes', async () => {
  await addUser('early');
  const file = secretFile('old');
  await using client = connectWith({ MUSTER_USER: 'early', MUSTER_PASSWORD_FILE: file });
  const registration = await client.services.register({ name: 'early', url: 'http://a' });
  const { leaseId } = registration;
  for (const [inFile, inRegistry] of [
    ['', 'old'],
    ['new', 'old'],
    ['new', 'new'],
  ] as const) {
    writeFileSync(file, inFile);
    await setPassword('early', inRegistry);
    await registration.update({ metadata: { inFile, inRegistry } });
  }
  assert.equal(registration.leaseId, leaseId);
});

test('everything that lasts comes back if the password file is rewritten late', async () => {
  await addUser('late');
  const file = secretFile('old');
  const warnings: string[] = [];
  await using client = connectWith({ MUSTER_USER: 'late', MUSTER_PASSWORD_FILE: file }, warnings);
  const registration = await client.services.register({ name: 'late', url: 'http://a', ttl: '2s' });
  const view = await client.services.discover('late');
  const anything = {
    '~standard': { version: 1, vendor: '', validate: (value: unknown) => ({ value }) },
  } as const;
  const config = await client.config('late', anything);
  const held = await root.lock('waits');
  const leads = new Set<string>();
  const leaders = ['leads', 'waits'].map((name) =>
    client.leader(name, { ttl: '2s', value: 'late' }, async ({ signal }) => {
      leads.add(name);
      await once(signal, 'abort');
      leads.delete(name);
    }),
  );
  let holder: string | undefined;
  const follow = async () => {
    for await (const now of client.getHolder('waits')) holder = now?.value;
  };
  const ended = Promise.all([...leaders, follow()]);
  const reach = (probe: () => boolean | Promise<boolean>) => Promise.race([ended, until(probe)]);
  await reach(async () => leads.size === 1 && !!holder && (await root.kv.list('waits/')).items.length === 2);

  await setPassword('late', 'new');
  await held.release();
  const countWarnings = (pattern: RegExp) => warnings.filter((line) => pattern.test(line)).length;
  await reach(() => registration.state === 'lost' && countWarnings(/leader .*authentication failed/) === 2);
  await reach(() => countWarnings(/has been waiting .*Check name and password/) > 0);
  writeFileSync(file, 'new');
  await send(root, configs.set({ name: 'late' }, { text: '7' }, { now: true, wait: 'offer' }));
  await reach(() => leads.size === 2 && holder === 'late' && config.value === 7);
  await reach(() => view.instances[0]?.leaseId === registration.leaseId);
});

test('a candidate whose password or permission has never worked is told so', async () => {
  await addUser('unfit', 'x', 'y');
  for (const [password, code] of [
    ['wrong', 'AUTH_FAILED'],
    ['old', 'PERMISSION_DENIED'],
  ] as const) {
    await using client = connect({ endpoints, auth: { name: 'unfit', password } });
    await assert.rejects(
      client.leader('jobs', () => {}),
      { code },
    );
  }
});

test('a refused token is replaced by the one that its file has by then', async () => {
  await addUser('bearer');
  const logIn = async (password: string) =>
    (await admin.api.authenticate({ name: 'bearer', password })).token;
  const file = secretFile(await logIn('old'));
  await using client = connectWith({ MUSTER_TOKEN_FILE: file });
  await client.kv.put('a', '1');
  await setPassword('bearer', 'new');
  await assert.rejects(client.kv.put('a', '2'), { code: 'INVALID_AUTH_TOKEN' });
  writeFileSync(file, await logIn('new'));
  await client.kv.put('a', '3');
});

test('musterd run and musterd ctl register again with a rotated password', async (t) => {
  await addUser('tools');
  const file = secretFile('old');
  const env = { MUSTER_ENDPOINTS: endpoints.join(), MUSTER_USER: 'tools', MUSTER_PASSWORD_FILE: file };
  for (const args of [
    [
      'run',
      'tools',
      '--',
      process.execPath,
      '-e',
      'http.createServer((_, out) => out.end()).listen(process.env.PORT)',
    ],
    ['ctl', 'service', 'register', 'tools', '--address=10.0.0.1'],
  ]) {
    const child = new Child(process.execPath, [MUSTERD, ...args], { env });
    t.after(() => child.stop());
  }
  const prefix = `${SERVICES}tools/`;
  const areRegistered = async () => (await root.kv.list(prefix)).items.length === 2;
  await until(areRegistered);
  writeFileSync(file, 'new');
  await setPassword('tools', 'new');
  await root.kv.txn({ then: [{ delete: { prefix } }] });
  await until(areRegistered);
});
