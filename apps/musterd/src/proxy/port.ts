/** Opens a port of the proxy without loading the proxy. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

export const PROXY_PORT = 7878;
const CONNECTIONS_MAX = 20_000;

/** Rejects with an error for the user, which names the `service`. */
export async function openPort(host: string, port: number, service?: string): Promise<Server> {
  const server = createServer({
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: 60_000,
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen({ host, port, backlog: 4096 }), 'listening').catch(({ code, message }) => {
    const why = code === 'EADDRINUSE' ? 'another program has that port: end it, or choose another' : message;
    throw new Error(`the proxy cannot listen on ${host}:${port}${service ? ` for ${service}` : ''}: ${why}`);
  });
  return server;
}
