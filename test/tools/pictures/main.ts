/** `node test/tools/pictures/main.ts` takes the pictures in `docs/images`, of a shop whose programs really use the SDK. */
import { fileURLToPath } from 'node:url';
import { connect } from '@muster/sdk';
import type { Page } from 'playwright-core';
import { startConsole } from '../../interop/browser/console/harness.ts';
import { slowCaller } from '../../support/slow-caller.ts';

/** Each service with its number of instances and the services that it calls. */
const SHOP: Readonly<Record<string, readonly [number, ...string[]]>> = {
  storefront: [6, 'catalog', 'checkout', 'search', 'accounts'],
  checkout: [2, 'orders', 'payments', 'accounts'],
  orders: [4, 'inventory', 'mail'],
  catalog: [4, 'inventory'],
  search: [3, 'catalog'],
  payments: [2],
  accounts: [3],
  inventory: [3],
  mail: [2],
};

const world = await startConsole(3);
const { admin, cluster } = world;
const clients = [];
for (const [net, [name, [size, ...callees]]] of Object.entries(SHOP).entries()) {
  for (let i = 1; i <= size; i++) {
    const muster = connect({ endpoints: cluster.endpoints, clientName: `${name} on node-${i}` });
    clients.push(muster);
    const place = { address: `10.0.${net}.${10 + i}`, port: 8080, zone: `eu-${'abc'[i % 3]}` };
    const health = () => (`${name}-${i}` === 'orders-3' ? 'critical' : 'passing');
    await muster.services.register({
      name,
      id: `${name}-${i}`,
      version: i > 2 ? '2.2.0' : '2.1.4',
      health,
      ...place,
    });
    for (const callee of callees) await muster.services.discover(callee);
  }
}
const at = (service: string, id: string) => `/v1/services/${service}/instances/${id}`;
const extra = (service: string, id: string) =>
  admin.call<{ leaseId: string }>('PUT', at(service, id), { url: 'http://10.0.9.9:8080', ttl: 60 });
await extra('search', 'search-4');
await admin.call('DELETE', at('search', 'search-4'));
await admin.call('DELETE', `/v1/leases/${(await extra('orders', 'orders-5')).leaseId}`);
await admin.call('PATCH', at('mail', 'mail-2'), { status: 'maintenance' });
const slow = await slowCaller(admin.endpoint, 'orders', 'nightly-report');

async function take(name: string, hash: string, height: number, prepare: (page: Page) => Promise<unknown>) {
  const page = await world.open(hash, { viewport: { width: 1180, height } });
  await prepare(page);
  await page.getByText('Live', { exact: true }).waitFor();
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  await page.screenshot({
    path: fileURLToPath(new URL(`../../../docs/images/console-${name}.png`, import.meta.url)),
  });
  await page.close();
}

await take('overview', '', 640, (page) => page.getByText('deregistered').waitFor());
await take('map', '#/map', 612, (page) =>
  page.locator('svg').getByText('inventory', { exact: true }).last().waitFor(),
);
await admin.call('PATCH', at('orders', 'orders-3'), { status: 'draining' });
await take('drain', '#/services/orders', 760, (page) => page.getByText('2 of 3 callers').waitFor());

slow.close();
await Promise.all(clients.map((muster) => muster.close()));
await world.close();
