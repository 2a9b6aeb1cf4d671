/** Finds the server of a registration that gives only its address. */
import { Server } from 'node:net';
import { hostname } from 'node:os';
import { hostAndPort, isLoopback, isWildcard } from '@muster/contract';
import { listHandles } from '../process/private-names.ts';
import type { BoundAddress } from './app-server.ts';
import { findInterface } from './local-address.ts';

const readAddress = (server: Server) => server.address() as Partial<BoundAddress> | null;

/** Lists the servers of this process that listen on a port. It finds none if Node stops listing its handles. */
export function listServersAt(port: number | undefined): Server[] {
  const servers = listHandles().filter((handle) => handle instanceof Server);
  return servers.filter((server) => port !== undefined && readAddress(server)?.port === port);
}

/** A process may register the instances of other hosts, which may have the same port as its own server. */
export function findOwnServer(instance: Parameters<typeof hostAndPort>[0]): Server | undefined {
  const { host = '', port } = hostAndPort(instance) ?? {};
  const servers = listServersAt(port);
  if (servers.length === 0) return undefined;

  const isOwnName = host === 'localhost' || host === hostname();
  if (!isOwnName && !isLoopback(host) && !findInterface(host)) return undefined;
  return servers.find((server) => {
    const bound = readAddress(server)?.address ?? '';
    return isOwnName || bound === host || isWildcard(bound);
  });
}
