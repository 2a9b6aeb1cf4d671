import { lstatSync, unlinkSync } from 'node:fs';
import type { Server } from 'node:net';
import { deferred } from '@muster/base';
import { StartRefused } from './start-refused.ts';

/** Where to bind: a port, or a Unix socket. */
type BindAddress = { readonly host: string; readonly port: number } | { readonly path: string };

/**
 * Where to bind for a URL. `localhost` is the IPv4 loopback, as etcd binds it; the path of a Unix socket is what comes
 * after the slashes.
 */
export function bindAddress(url: string): BindAddress {
  const socket = /^unixs?:\/\/(.*)$/.exec(url)?.[1];
  return socket === undefined ? tcpAddress(url) : { path: socket };
}

export function tcpAddress(url: string): { readonly host: string; readonly port: number } {
  const match = /^[^:]*:\/\/(.*):(\d+)$/.exec(url);
  const host = (match?.[1] ?? '').replace(/^\[(.*)\]$/, '$1');
  return { host: host === 'localhost' ? '127.0.0.1' : host, port: Number(match?.[2]) };
}

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'address already in use',
  EACCES: 'permission denied',
  EADDRNOTAVAIL: 'cannot assign requested address',
  ENOENT: 'no such file or directory',
};

/** Why an address cannot be bound, in etcd's words where it has some. */
export function bindRefusal(error: unknown, address: BindAddress): unknown {
  const reason = REASONS[(error as NodeJS.ErrnoException).code ?? ''];
  if (reason === undefined) return error;
  if ('path' in address) return new StartRefused(`listen unix ${address.path}: bind: ${reason}`);
  const { host, port } = address;
  return new StartRefused(`listen tcp ${host.includes(':') ? `[${host}]` : host}:${port}: bind: ${reason}`);
}

/** Connections that wait to be taken, or as many as the system allows: beyond, clients try again after a second. */
const BACKLOG = 4096;

/** Starts listening. Throws `StartRefused` if the address is not available. */
export async function bind(server: Server, address: BindAddress, reusePort: boolean): Promise<void> {
  const bound = deferred<void>();
  // Later ones, too, are heard here: of a connection that could not be taken, as when no descriptors are left.
  server.removeAllListeners('error').on('error', (error) => bound.reject(bindRefusal(error, address)));
  if ('path' in address) {
    removeStaleSocket(address.path);
    server.listen({ path: address.path, backlog: BACKLOG }, () => bound.resolve());
  } else {
    server.listen({ ...address, reusePort, backlog: BACKLOG }, () => bound.resolve());
  }
  await bound.promise;
}

/** What a process that was killed left behind would keep its successor from binding; etcd removes it too. */
function removeStaleSocket(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket()) unlinkSync(path);
}
