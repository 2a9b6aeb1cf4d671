/** Services that listen on real ports and call each other through the SDK, so that the console has traffic to show. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import type { Console } from './harness.ts';

/** Each service with its number of instances and the services that it calls. */
export type Shop = Readonly<Record<string, readonly [number, ...string[]]>>;

export const SHOP: Shop = {
  storefront: [2, 'catalog', 'checkout', 'search', 'accounts'],
  checkout: [2, 'orders', 'payments'],
  orders: [4, 'inventory', 'mail'],
  catalog: [3, 'inventory'],
  search: [2, 'catalog'],
  payments: [2],
  accounts: [3],
  inventory: [3],
  mail: [2],
};

/** The first two instances of a service have the old version. */
const getVersion = (index: number) => (index > 2 ? '2.2.0' : '2.1.4');

/** Callers pause `pauseMs(callee)` between their calls. */
export async function openShop({ admin, cluster }: Console, shop: Shop, pauseMs: (callee: string) => number) {
  const logins = new Map<string, { auth: { token: string } }>();
  for (const [name, [, callee]] of Object.entries(shop))
    if (admin.token && callee) logins.set(name, { auth: await admin.addService(name) });
  const broken = new Set<string>();
  const delays = new Map<string, number>();
  const stopped = new Set<string>();
  const running: { name: string; server: Server; leaseId?: string }[] = [];
  const clients: ReturnType<typeof connect>[] = [];
  const callers: (() => Promise<void>)[] = [];
  let isOpen = true;
  const start = async (name: string, index: number, callees: readonly string[]) => {
    const [id, version] = [`${name}-${index}`, getVersion(index)];
    let served = 0;
    const server = createServer(async ({ url }, response) => {
      if (broken.has(`${name} ${url}`)) return void response.writeHead(501).end();
      if (delays.get(id)) await setTimeout(delays.get(id));
      const fails = broken.has(`${name} ${version}`) && [0, 3, 6].includes(served++ % 10);
      await setTimeout(name.length * (fails ? 6 : 1 + Math.random()));
      response.writeHead(fails ? 500 : 200).end();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const fields = { url, version, zone: `eu-${'abc'[index % 3]}` };
    if (callees.length === 0) {
      // The SDK would register again after `kill`.
      const path = `/v1/services/${name}/instances/${id}`;
      const { leaseId } = await admin.call<{ leaseId: string }>('PUT', path, { ...fields, ttl: '30m' });
      return void running.push({ name, server, leaseId });
    }
    const muster = connect({
      endpoints: cluster.endpoints,
      clientName: `${name} on node-${index}`,
      ...logins.get(name),
    });
    clients.push(muster);
    await muster.services.register({ name, id, ttl: '5m', ...fields });
    const keepCalling = async (callee: string) => {
      for (let calls = 0; isOpen && !stopped.has(callee); await setTimeout(pauseMs(callee)))
        await muster
          .fetch(`http://${callee}.muster${++calls % 30 ? '/items' : '/refunds'}`, { method: 'POST' })
          .then(
            (response) => response.text(),
            () => {},
          );
    };
    running.push({ name, server });
    callers.push(...callees.map((callee) => () => keepCalling(callee)));
  };
  for (const [name, [size, ...callees]] of Object.entries(shop))
    for (let index = 1; index <= size; index++) await start(name, index, callees);
  const loops = callers.map((keepCalling) => keepCalling());
  return {
    /** From now on this version answers three calls of ten with 500. */
    breakVersion: (name: string, version: string) => void broken.add(`${name} ${version}`),
    /** From now on the service answers `POST /refunds`, which is one call in thirty, with 501. */
    breakOperation: (name: string) => void broken.add(`${name} /refunds`),
    delay: (id: string, ms: number) => void delays.set(id, ms),
    /** The callers go on following the service. */
    stopCalling: (name: string) => void stopped.add(name),
    /** Ends all instances of a service that calls nobody, as a crash and the end of their leases would. */
    async kill(service: string) {
      for (const { server, leaseId } of running.filter(({ name }) => name === service)) {
        server.close().closeAllConnections();
        await admin.call('DELETE', `/v1/leases/${leaseId}`);
      }
    },
    async close() {
      isOpen = false;
      await Promise.all([...loops, ...clients.map((muster) => muster.close())]);
      for (const { server } of running) server.close().closeAllConnections();
    },
  };
}
