/** Opens a port of the proxy. This file imports none of the proxy's code, so that `musterd` can load that code at the first connection. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

export const PROXY_PORT = 7878;
const CONNECTIONS_MAX = 20_000;

/** Resolves with the listening server. Rejects with an error for the user, which names the address and the port's `service`. */
export async function openPort(host: string, port: number, service?: string): Promise<Server> {
  const server = createServer({
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: 60_000,
  });
  server.maxConnections = CONNECTIONS_MAX;

  server.listen({ host, port, backlog: 4096 });
  await once(server, 'listening').catch(({ code, message }) => {
    const purpose = service ? ` for ${service}` : '';
    const why = code === 'EADDRINUSE' ? 'another program has that port: end it, or choose another' : message;
    throw new Error(`the proxy cannot listen on ${host}:${port}${purpose}: ${why}`);
  });

  return server;
}
