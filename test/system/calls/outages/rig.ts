/** A real member, a relay to it that can be cut, and real servers that answer with their ids. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { Prng } from '@muster/base';
import { type Client, type ConnectOptions, connect, type RegisterOptions } from '@muster/sdk';
import { CutProxy } from '../../../support/cut-proxy.ts';
import { type MusterMember, startMuster } from '../../../support/muster.ts';

export const portOf = (server: { address(): unknown }) => (server.address() as AddressInfo).port;

export function kill(server: Server): void {
  server.close().closeAllConnections();
}

/** Frees a server's port as the end of its process would, without the drain that `close` begins. */
export async function vanish(server: Server): Promise<void> {
  const closed = once(server, 'close');
  Server.prototype.close.call(server).closeAllConnections();
  await closed;
}

/** Makes calls, and counts their bodies, statuses from 400 on, and errors. */
export async function count(calls: number, call: () => Promise<Response>, atOnce = 1) {
  const counts: Record<string, number> = {};
  let left = calls;
  const work = async () => {
    while (left-- > 0) {
      const outcome = await call().then(
        async (response) => (await response.text()).slice(0, 100) || `${response.status}`,
        (error) => (typeof error.code === 'string' ? error.code : (error.cause?.code ?? error.name)),
      );
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return counts;
}

export const keysOf = (counts: object) => Object.keys(counts).sort();

export async function rig(t: TestContext) {
  const cluster = await startMuster(1);
  const member = cluster.members[0] as MusterMember;
  const relay = await CutProxy.start(member.clientUrl, new Prng(1), 1);
  const clients: Client[] = [];
  const servers: Server[] = [];
  const warnings: string[] = [];
  t.after(async () => {
    for (const server of servers) kill(server);
    await Promise.all(clients.map((client) => client.close()));
    await relay.close();
    await cluster.close();
  });
  const client = (options: ConnectOptions = {}) => {
    const logger = { info() {}, warn: (line: string) => warnings.push(line) };
    clients.push(connect({ endpoints: member.clientUrl, logger, ...options }));
    return clients.at(-1) as Client;
  };
  const listen = async (listener: RequestListener, port = 0) => {
    const server = createServer(listener).listen(port, '127.0.0.1');
    servers.push(server);
    await once(server, 'listening');
    return server;
  };
  const [direct, relayed] = [client(), client({ endpoints: relay.url })];
  type More = Partial<RegisterOptions> & { by?: Client; answer?: RequestListener; at?: number };
  return {
    member,
    warnings,
    client,
    listen,
    relayed,
    relayUrl: relay.url,
    async instance(id: string, { by = direct, answer, at, ...more }: More = {}) {
      const server = await listen(answer ?? ((_, response) => response.end(id)), at);
      const options = { name: 'orders', id, server, shutdown: false, ...more } as const;
      return { server, port: portOf(server), registration: await by.services.register(options) };
    },
    /** Registers over REST, for an instance that does not use the SDK. */
    async rest(method: string, id: string, document?: object): Promise<void> {
      const response = await fetch(`${member.clientUrl}/v1/services/orders/instances/${id}`, {
        method,
        headers: { 'content-type': 'application/json' },
        ...(document && { body: JSON.stringify({ ttl: 300, ...document }) }),
      });
      assert.ok(response.ok, await response.text());
    },
    cut(): void {
      relay.target = 'http://127.0.0.1:1';
      relay.cutAll();
    },
    heal(): void {
      relay.target = member.clientUrl;
    },
    /** Starts the stopped member again without its data. */
    async startEmpty(): Promise<void> {
      rmSync(member.dataDir, { recursive: true });
      await member.start();
    },
  };
}
