/**
 * From its first request that logs in a connection, as NTLM does, a client's connection has its own connection to that destination,
 * and the two end together.
 */
import { DedicatedConnection, logsInConnection } from '@muster/calls';
import type { DownstreamConnection, Exchange } from './exchange.ts';

/** A client's connection is ended once it has logged in at this many destinations. */
const DESTINATIONS_MAX = 16;

const logins = new WeakMap<DownstreamConnection, Map<string, DedicatedConnection>>();

/** Returns the connection over which a request must go to a service or an origin, or undefined if it may use the shared pool. */
export function chooseConnection(exchange: Exchange, destination: string): DedicatedConnection | undefined {
  const { client, method, parsedHeaders } = exchange;
  if (method === 'CONNECT') return undefined;

  const logsIn = logsInConnection(parsedHeaders.authorization);
  // HTTP/2 has no such logins, but the server may still take its connection for logged in.
  if (!client) return logsIn ? new DedicatedConnection() : undefined;

  const known = logins.get(client)?.get(destination);
  if (!known) return logsIn ? dedicateConnection(client, destination) : undefined;

  // A login that is under way needs its connection for another request.
  if (known.isDraining && !logsIn) client.endWhenIdle();
  return known;
}

function dedicateConnection(client: DownstreamConnection, destination: string): DedicatedConnection {
  const connections = logins.get(client) ?? trackClient(client);
  const connection = new DedicatedConnection(() => client.endWhenIdle());
  connections.set(destination, connection);

  if (connections.size >= DESTINATIONS_MAX) client.endWhenIdle();
  return connection;
}

function trackClient(client: DownstreamConnection): Map<string, DedicatedConnection> {
  const connections = new Map<string, DedicatedConnection>();
  logins.set(client, connections);

  client.onEnd(() => {
    for (const connection of connections.values()) connection.close();
  });
  return connections;
}
