/** Checks which user a call runs as, on a member with client certificates and signed tokens. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { after, before, test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import type { EtcdCallOptions, WatchResponse } from '@muster/kv';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/ports.ts';
import { SERVER } from '../../support/programs.ts';

const ca = new CertificateAuthority();
const server = ca.issue({ name: 'server', hosts: ['localhost'] });
const client = ca.issue({ name: 'root', usage: 'clientAuth' });
const tls = { ca: readFileSync(ca.cert), cert: readFileSync(client.cert), key: readFileSync(client.key) };
const [port, peerPort] = await freePorts(2);
const endpoints = [`https://localhost:${port}`];
const ann = { name: 'ann', password: 'pw' };
const secret = { key: utf8('secret') };
let member: Child;
let root: RemoteEtcd;

before(async () => {
  member = new Child(process.execPath, [
    SERVER,
    `--data-dir=${join(temporaryDirectory('identity'), 'data')}`,
    `--listen-client-urls=https://127.0.0.1:${port}`,
    `--advertise-client-urls=${endpoints}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    '--client-cert-auth',
    `--trusted-ca-file=${ca.cert}`,
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    `--auth-token=jwt,priv-key=${server.key},sign-method=HS256`,
    '--bcrypt-cost=4',
  ]);
  root = connectEtcd({ endpoints, tls });
  await member.ready(() => root.api.range(secret), 120_000);
  for (const name of ['root', 'ann']) {
    await root.api.userAdd({ name, password: 'pw' });
    await root.api.roleAdd({ name });
    await root.api.userGrantRole({ user: name, role: name });
  }
  await root.api.authEnable();
});
after(async () => {
  root.close();
  await member.stop('SIGKILL');
});

test('a malformed token is refused, and does not fall back to the certificate', async () => {
  for (const token of [' ', ' x', 'x ', 'x\n', 'é']) {
    await assert.rejects(root.api.range(secret, { token }), { code: 'INVALID_AUTH_TOKEN' }, `"${token}"`);
  }
});

test('a user who connected before authentication was enabled does not fall back to the certificate', async (t) => {
  await root.api.authDisable();
  const early = connectEtcd({ endpoints, tls, credentials: ann });
  t.after(() => early.close());
  const created = Promise.withResolvers<void>();
  const next = Promise.withResolvers<string>();
  early.api.watch(secret, ({ type }) => {
    if (type === 'created') created.resolve();
    else next.resolve(type);
    return true;
  });
  await created.promise;
  await root.api.authEnable();
  await assert.rejects(early.api.range(secret), { code: 'PERMISSION_DENIED' });
  await root.api.put({ ...secret, value: utf8('1') });
  assert.equal(await next.promise, 'canceled');
});

/** Opens a watch of the key `secret`. `next` resolves with its next response: the type, the values or the reason. */
function watching({ api }: RemoteEtcd, options?: EtcdCallOptions) {
  const responses = new PassThrough({ objectMode: true });
  const sink = (response: WatchResponse) => {
    if (response.type === 'events')
      responses.write(response.batch.events.map(({ kv }) => utf8Text(kv.value)).join());
    else responses.write(response.type === 'canceled' ? response.reason : response.type);
    return true;
  };
  api.watch(secret, sink, options);
  const iterator = responses[Symbol.asyncIterator]();
  return { next: async () => (await iterator.next()).value as string };
}

test('any number of watches at once get over a token that is no longer valid', async (t) => {
  const remote = connectEtcd({ endpoints, tls, credentials: { name: 'root', password: 'pw' } });
  t.after(() => remote.close());
  await remote.api.roleAdd({ name: 'ends the token' });
  const watches = Array.from({ length: 100 }, () => watching(remote));
  for (const watch of watches) assert.equal(await watch.next(), 'created');
});

test('when authentication is enabled, open watches go on as the configured user, unless they came with a token', async (t) => {
  await root.api.authDisable();
  const remote = connectEtcd({ endpoints, tls, credentials: { name: 'root', password: 'pw' } });
  t.after(() => remote.close());
  const own = Array.from({ length: 10 }, () => watching(remote));
  const foreign = watching(remote, { token: 'made up' });
  for (const watch of [...own, foreign]) assert.equal(await watch.next(), 'created');
  await root.api.authEnable();
  await root.api.put({ ...secret, value: utf8('2') });
  for (const watch of own) assert.equal(await watch.next(), '2');
  assert.match(await foreign.next(), /user name is empty/);
});

test('the SDK logs in again when a change of roles invalidates its signed token', async () => {
  await using muster = connect({ endpoints, tls, auth: { name: 'root', password: 'pw' } });
  await muster.watch('a').ready;
  await root.api.roleAdd({ name: 'first' });
  await muster.kv.put('a', '1');
  await root.api.roleAdd({ name: 'second' });
  await muster.watch('b', { signal: AbortSignal.timeout(20_000) }).ready;
});
