/** The console of a stand-alone gateway in front of etcd. */
import { test } from 'node:test';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { Admin, logIn, NEEDS_CHROMIUM, startConsole } from './harness.ts';

const ETCD = goProgram('etcd-3.7.5');

test('the console drains an instance in etcd, and waits for its gateway', {
  skip: NEEDS_CHROMIUM.skip || !ETCD,
}, async (t) => {
  const [world, etcd, [port = 0]] = await Promise.all([
    startConsole(0),
    startEtcd(ETCD as string),
    freePorts(1),
  ]);
  const gateway = makeGateway(port, [etcd.url]);
  t.after(() => Promise.all([world.close(), gateway.stop('SIGKILL'), etcd.stop()]));
  await gateway.start();
  const admin = new Admin(gateway.url);
  for (const id of ['a', 'b', 'c'])
    await admin.call('PUT', `/v1/services/orders/instances/${id}`, { url: 'http://10.0.0.1', ttl: '5m' });
  await admin.call('DELETE', '/v1/services/orders/instances/c');
  const page = await world.open('', { server: gateway.url });
  await page.getByText('deregistered').waitFor();
  await admin.addUser('ann', { '/muster/': 'READWRITE' });
  await logIn(page, 'ann');
  await page.getByRole('link', { name: 'orders', exact: true }).click();
  await page.getByRole('button', { name: 'Drain a' }).click();
  await page.keyboard.press('Enter');
  // Without a user of its own, a gateway cannot find the others.
  await page.getByText('a may still get calls').waitFor();

  await gateway.stop('SIGKILL');
  await page.getByText('Connection lost').waitFor();
  await gateway.start();
  await page.getByText('Live', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'Resume a' }).click();
  await page.keyboard.press('Enter');
  await page.getByText('2 of 2 can be called').waitFor();
});
