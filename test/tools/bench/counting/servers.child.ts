/**
 * Two equal registered servers, of which only the second counts its answers: `servers.child.ts FRAMEWORK`. They share a process, because
 * two processes differ by more than counting costs. It sends their ports, and answers each message with its CPU time in microseconds.
 */
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from '@muster/sdk';
import { type Framework, serveOrders } from '../../../support/framework-server.ts';

const findOrder = (id: string) => ({ id, state: 'paid', items: [{ sku: 'tea', count: 2 }] });

// They also share the application, because of two Express applications in one process, the one that is called later is a tenth slower.
const application = await serveOrders(process.argv[2] as Framework, findOrder);
const [listener] = application.listeners('request') as RequestListener[];

const ports: number[] = [];
for (const reportTraffic of [false, true]) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await connect({ reportTraffic }).services.register({ name: 'orders', server, shutdown: false });
  ports.push((server.address() as AddressInfo).port);
}

process.on('disconnect', () => process.exit());
process.on('message', () => {
  const { user, system } = process.cpuUsage();
  process.send?.(user + system);
});
process.send?.(ports);
