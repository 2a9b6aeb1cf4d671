/** Secrets at three servers whose key files differ and change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toSpan, utf8 } from '@muster/base';
import { Keyring, type QueryPeers } from '@muster/registry';
import { parseCheck, type StoredCheck } from '@muster/services';
import { SimCluster } from '../../member/test/sim-cluster.ts';
import { hashSource, hashValue } from '../src/worker/hashes.ts';
import { OWN, type Server, startServer, toId } from './servers.ts';

const NONE = new Keyring();
const OLD = NONE.withNewKey();
const BOTH = OLD.withNewKey();
const NEW = BOTH.select([BOTH.newest as string]);
const WRONG = NONE.withNewKey();
const VALUE = '{"apiKey":"hunter2"}';
const TEXTS = '/muster-configs/texts/';

/** The first server is the leader. A server's `mode` says which questions of the others it answers. */
async function start(...keyrings: Keyring[]) {
  const cluster = new SimCluster(3, 1);
  const leader = await cluster.elect();
  const members = [leader, ...cluster.members.filter((member) => member !== leader)];
  const modes: ('current' | 'silent' | 'outdated')[] = ['current', 'current', 'current'];
  const ask = async (at: number, question: Uint8Array) => {
    const isNew = Buffer.from(question).includes('secretsKeys');
    const answers = modes[at] === 'current' || (modes[at] === 'outdated' && !isNew);
    return {
      server: `m${at}`,
      answer: answers ? await servers[at]?.registry.answerMember(question) : undefined,
    };
  };
  const open = (at: number): Server => {
    const keyFile = { server: `m${at}`, read: () => ({ keyring: keyrings[at] as Keyring }) };
    const queryPeers: QueryPeers = (question) =>
      Promise.all([0, 1, 2].filter((other) => other !== at).map((other) => ask(other, question)));
    return startServer(cluster, members[at] ?? assert.fail(), undefined, undefined, {
      keyFile,
      queryPeers,
      publicKey: `m${at}`,
    });
  };
  const servers = [open(0), open(1), open(2)] as [Server, Server, Server];

  /** Starts all servers anew, without what they had decrypted. */
  const restart = async (...given: Keyring[]) => {
    for (const [at, server] of servers.entries()) {
      server.stop();
      keyrings[at] = given[at] as Keyring;
      servers[at] = open(at);
    }
    await cluster.run(8000);
  };
  const listStored = async () => {
    const { stored } = await servers[0].wait(servers[0].configs.encryption.describe(OWN));
    return stored.map(({ key, names }) => [key, names]);
  };
  return { cluster, servers, keyrings, modes, restart, listStored };
}

function register({ registry, wait }: Server, id: string) {
  const check = parseCheck({ http: '/', headers: { authorization: 'hunter2' } }) as StoredCheck;
  return wait(
    registry.register({ ns: 'default', service: 'db', id }, { address: id, port: 1, ttl: 3600, check }, OWN),
  );
}

/** Resolves with every value that the store has ever had. */
async function readAllRevisions({ api, wait }: Server): Promise<string> {
  const { revision: latest } = await wait(api.range({ key: utf8('-') }, OWN));
  const values: Uint8Array[] = [];
  for (let revision = 1; revision <= latest; revision++)
    values.push(...(await wait(api.range({ ...toSpan('/'), revision }, OWN))).kvs.map(({ value }) => value));
  return Buffer.concat(values).toString('latin1');
}

test('no revision has the text, a hash or the headers of a secret, and equal texts still make no version', async () => {
  const { servers } = await start(OLD, OLD, OLD);
  const [first, second, third] = servers;
  await first.set('db', VALUE, { secret: true });
  await register(second, 'a');
  const files = [{ name: 'folder', format: 'json', text: VALUE, secret: true } as const];
  for (const { configs, wait } of servers) await wait(configs.apply({ files, owner: 'git' }, {}, OWN));

  const written = await second.wait(
    second.configs.set({ ...toId('db'), format: 'json', text: VALUE }, {}, OWN),
  );
  assert.equal(written.state, 'unchanged');
  assert.equal((await third.versions('folder')).length, 1);
  assert.equal(await third.get('db'), VALUE);

  // The same value by hand is no drift.
  await first.set('folder', ` ${VALUE}`);
  assert.equal((await third.wait(third.configs.apply({ files, owner: 'git' }, {}, OWN))).drift, undefined);

  const proposal = {
    id: 'dry',
    startedAt: '',
    layers: [{ ...toId('db'), version: 2, secret: true as const, textId: 'dry/0' }],
  };
  const texts = new Map([['dry/0', { source: VALUE, json: VALUE }]]);
  await first.wait(first.configs.writer.beginDryRun({ proposal, texts, replaced: [] }));

  const history = await readAllRevisions(first);
  assert.match(history, /muster:aes-256-gcm/);
  for (const clear of ['hunter2', hashValue(VALUE), hashSource('json', VALUE)])
    assert.ok(!history.includes(clear), clear);
});

test('a text opens only as the version that it was written for', async () => {
  const { servers } = await start(OLD, OLD, OLD);
  const [first, second] = servers;
  await first.set('a', VALUE, { secret: true });
  await first.set('b', '{}', { secret: true });
  const [a, b] = (await first.wait(first.api.range(toSpan(TEXTS), OWN))).kvs;
  assert.ok(a && b);
  await first.wait(first.api.put({ key: a.key, value: b.value }, OWN));
  await first.wait(first.api.put({ key: b.key, value: a.value }, OWN));
  await assert.rejects(second.get('a'), { code: 'NOT_CAPABLE', detail: /it was altered in the store/ });
});

test('nothing is encrypted until every server has the key', async () => {
  const { servers, keyrings, modes, listStored } = await start(OLD, OLD, WRONG);
  const write = (at: number) => servers[at]?.set('db', VALUE, { secret: true }) ?? assert.fail();
  for (const at of [0, 2])
    await assert.rejects(write(at), { code: 'NOT_CAPABLE', detail: /same --secrets-key-file/ });
  await assert.rejects(register(servers[0], 'a'), { code: 'NOT_CAPABLE' });

  keyrings[2] = OLD;
  modes[2] = 'silent';
  await assert.rejects(write(0), { code: 'UNAVAILABLE', detail: /m2: it does not answer/ });
  modes[2] = 'outdated';
  await assert.rejects(write(0), { code: 'NOT_CAPABLE', detail: /m2: it runs an earlier release/ });
  assert.deepEqual(await listStored(), []);

  await register(servers[1], 'a');
  assert.deepEqual(await listStored(), [[undefined, ['the check of default/db/a']]]);
  modes[2] = 'current';
  await servers[0].cluster.run(8000);
  assert.deepEqual(await listStored(), [[OLD.newest, ['the check of default/db/a']]]);
});

test('a server with a wrong key or none names the cause, serves the rest, and encrypts nothing', async () => {
  const { servers, restart } = await start(OLD, OLD, OLD);
  await servers[0].set('db', VALUE, { secret: true });
  await restart(WRONG, NONE, OLD);

  for (const server of servers.slice(0, 2)) {
    const refusal = { code: 'NOT_CAPABLE', detail: new RegExp(`m. lacks the secrets key ${OLD.newest}`) };
    await assert.rejects(server.get('db'), refusal);
    await assert.rejects(server.set('db', '{}'), refusal);
    await assert.rejects(register(server, 'a'), refusal);
    await server.set('shop', '{"a":1}');
    assert.equal(await server.get('shop'), '{"a":1}');
  }
  await servers[0].cluster.run(5000);
  for (const { lines } of servers.slice(0, 2)) assert.match(JSON.stringify(lines), /lacks the secrets key/);
  await servers[2].set('db', '{"apiKey":"next"}');
  assert.equal(await servers[2].get('db'), '{"apiKey":"next"}');
});

test('a new key is used once every server has it, and then opens everything alone', async () => {
  const { cluster, servers, keyrings, modes, restart, listStored } = await start(OLD, OLD, OLD);
  const large = JSON.stringify({ key: 'x'.repeat(600_000) });
  await servers[0].set('db', large, { secret: true });
  await servers[0].set('db', VALUE);
  await register(servers[0], 'a');
  const names = ['db', 'the check of default/db/a'];

  keyrings.fill(BOTH, 0, 2);
  modes[2] = 'silent';
  await cluster.run(8000);
  await servers[1].set('db@prod', '{"more":1}');
  assert.deepEqual(
    (await listStored()).map(([key]) => key),
    [OLD.newest],
  );

  keyrings[2] = BOTH;
  modes[2] = 'current';
  await cluster.run(8000);
  const [[key, stored] = [], ...others] = await listStored();
  assert.deepEqual([key, others], [NEW.newest, []]);
  for (const name of names) assert.ok(stored?.includes(name), name);

  await restart(NEW, NEW, NEW);
  const { configs, api, wait, get } = servers[2];
  assert.equal(await get('db@prod'), '{"apiKey":"hunter2","more":1}');
  assert.equal((await wait(configs.readVersion(toId('db'), 1, OWN))).json, large);
  const [headers] = (await wait(api.range(toSpan('/muster-secrets/checks/'), OWN))).kvs;
  assert.notEqual(headers?.lease ?? 0n, 0n);
});

test('servers that have all lost the key use another only when its secrets are deleted', async () => {
  const { cluster, servers, restart, listStored } = await start(OLD, OLD, OLD);
  await servers[0].set('db', VALUE, { secret: true });
  await restart(WRONG, WRONG, WRONG);
  await assert.rejects(servers[0].set('other', VALUE, { secret: true }), { detail: /lacks the secrets key/ });

  await servers[0].wait(servers[0].configs.delete(toId('db'), { purge: true }, OWN));
  await cluster.run(8000);
  await servers[1].set('db', VALUE, { secret: true });
  assert.deepEqual(await listStored(), [[WRONG.newest, ['db']]]);
});
