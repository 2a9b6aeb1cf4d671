/**
 * Two equal registered servers, of which only the second counts its answers: `servers.child.ts FRAMEWORK`. They share a process, because
 * two processes differ by more than counting costs. It sends their ports, and answers each message with its CPU time in microseconds.
 */
import type { AddressInfo } from 'node:net';
import { connect } from '@muster/sdk';
import { type Framework, serveOrders } from '../../../support/framework-server.ts';

const findOrder = (id: string) => ({ id, state: 'paid', items: [{ sku: 'tea', count: 2 }] });

const ports: number[] = [];
for (const reportTraffic of [false, true]) {
  const server = await serveOrders(process.argv[2] as Framework, findOrder);
  await connect({ reportTraffic }).services.register({ name: 'orders', server, shutdown: false });
  ports.push((server.address() as AddressInfo).port);
}

process.on('disconnect', () => process.exit());
process.on('message', () => {
  const { user, system } = process.cpuUsage();
  process.send?.(user + system);
});
process.send?.(ports);
