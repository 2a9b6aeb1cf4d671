/** A program in Go finds services with etcd's own resolver, as it would those that Go programs have registered. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { connect } from '@muster/sdk';
import { Child } from '../support/child.ts';
import { goProgram } from '../support/go.ts';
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
  const program = goProgram('etcd-naming-3.7.5');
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
});
