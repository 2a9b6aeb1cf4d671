import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';

const HOST = '127.0.0.1';

export type HeldPort = { readonly port: number; readonly release: () => void };

/** The connections that reserve ports all lead to this server. */
let anchor: Server | undefined;

/**
 * Reserves a port without listening on it, by using it as a connection's local port. Without `wanted`, it picks a free
 * port.
 */
export async function holdPort(wanted?: number): Promise<HeldPort> {
  anchor ??= await listening();
  const port = wanted ?? (await freePort());
  const socket = connect({ host: HOST, port: getPort(anchor), localAddress: HOST, localPort: port });
  await once(socket, 'connect');
  return { port, release: () => void socket.resetAndDestroy() };
}

async function freePort(): Promise<number> {
  const server = await listening();
  const port = getPort(server);
  server.close();
  return port;
}

async function listening(): Promise<Server> {
  const server = createServer((socket) => socket.on('error', () => {})).listen(0, HOST);
  await once(server, 'listening');
  return server;
}

const getPort = (server: Server): number => (server.address() as AddressInfo).port;
