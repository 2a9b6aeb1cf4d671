/** A program in Go finds services with etcd's own resolver, as it would those that Go programs have registered. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { connect } from '@muster/sdk';
import { Child } from '../support/child.ts';
import { goProgram } from '../support/go.ts';
import { startMuster } from '../support/muster.ts';
import { startServers } from './servers.ts';

const METHOD = '/shop.Orders/Who';
const text = { serialize: (value: string) => Buffer.from(value), deserialize: String };
const who = {
  path: METHOD,
  requestStream: false,
  responseStream: false,
  requestSerialize: text.serialize,
  requestDeserialize: text.deserialize,
  responseSerialize: text.serialize,
  responseDeserialize: text.deserialize,
};

async function serve(id: string): Promise<{ readonly server: Server; readonly port: number }> {
  const server = new Server();
  server.addService({ who }, { who: (_: unknown, done: (e: null, by: string) => void) => done(null, id) });
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  return { server, port };
}

describe("Go's etcd resolver 3.7.5", { timeout: 120_000 }, () => {
  const program = goProgram('etcd-resolver-3.7.5');
  const skip = program === undefined;
  for (const [namespace, target] of [
    ['default', 'orders'],
    ['shop', 'shop~orders'],
  ] as const)
    test(`calls instances of ${target} that register, and none that drains`, { skip }, async () => {
      const servers = await startServers('muster');
      const muster = connect({ endpoints: servers.endpoints, namespace });
      const instances = [await serve('a'), await serve('b')] as const;
      const register = (id: string, { port }: { readonly port: number }) =>
        muster.services.register({
          name: 'orders',
          id,
          url: `http://127.0.0.1:${port}`,
          etcdNaming: true,
          shutdown: false,
        });
      const client = new Child(program as string, [
        servers.endpoints[0] as string,
        `etcd:///${target}`,
        METHOD,
      ]);
      try {
        const a = await register('a', instances[0]);
        await client.ready(async () => assert.match(client.output, /a\na\n$/));
        await register('b', instances[1]);
        await client.ready(async () => assert.match(client.output, /a\nb\na\nb\n$/));
        await a.update({ metadata: { team: 'red' } });
        await a.drain();
        await client.ready(async () => assert.match(client.output, /(b\n){5}$/));
        // What has failed would have ended it.
        assert.equal(client.process.exitCode, null, client.output);
      } finally {
        await client.stop('SIGKILL');
        await muster.close();
        for (const { server } of instances) server.forceShutdown();
        await servers.stop();
      }
    });

  test('outlasts a compaction and a restart only if its client asks for progress', { skip }, async (t) => {
    const { members, endpoints, close } = await startMuster(1);
    const muster = connect({ endpoints });
    t.after(() => muster.close().then(close));
    const register = async (id: string) => {
      const { server, port } = await serve(id);
      t.after(() => server.forceShutdown());
      const url = `http://127.0.0.1:${port}`;
      await muster.services.register({
        name: 'orders',
        id,
        url,
        ttl: '5m',
        etcdNaming: true,
        shutdown: false,
      });
    };
    const says = (client: Child, text: RegExp) =>
      client.ready(async () => assert.match(client.output, text), 60_000);
    const start = async (...more: string[]) => {
      const client = new Child(program as string, [endpoints.join(), 'etcd:///orders', METHOD, ...more]);
      t.after(() => client.stop('SIGKILL'));
      await says(client, /^a$/m);
      return client;
    };
    await register('a');
    const [plain, asking] = await Promise.all([start(), start('progress')]);
    await muster.kv.put('other', '');
    const { revision } = await muster.kv.txn({ then: [{ put: { key: 'other', value: '' } }] });
    await says(asking, new RegExp(`0 events at ${revision}`));
    assert.ok(
      (await fetch(`${endpoints}/v3/kv/compaction`, { method: 'POST', body: JSON.stringify({ revision }) }))
        .ok,
    );
    await members[0]?.stop();
    await members[0]?.start();
    await register('b');
    await says(asking, /^b$/m);
    await says(plain, /watch failed.*compacted/);
  });
});
