import { lstatSync, unlinkSync } from 'node:fs';
import type { Server } from 'node:net';
import { deferred } from '@muster/base';
import { StartRefused } from './start-refused.ts';

/** A TCP address or the path of a Unix socket. */
type BindAddress = { readonly host: string; readonly port: number } | { readonly path: string };

/** Converts a listen URL. `localhost` means the IPv4 loopback, as in etcd. */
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
  ENOTDIR: 'not a directory',
  ENAMETOOLONG: 'the path is too long: a socket allows about 100 bytes',
  EINVAL: 'invalid argument',
};

/** Turns a known bind error into a `StartRefused` with etcd's message. Other errors are returned unchanged. */
export function bindRefusal(error: unknown, address: BindAddress): unknown {
  const reason = REASONS[(error as NodeJS.ErrnoException).code ?? ''];
  if (reason === undefined) return error;
  if ('path' in address) return new StartRefused(`listen unix ${address.path}: bind: ${reason}`);
  const { host, port } = address;
  return new StartRefused(`listen tcp ${host.includes(':') ? `[${host}]` : host}:${port}: bind: ${reason}`);
}

/** The length of the accept queue, which the kernel may cap. When it is full, clients retry after a second. */
const BACKLOG = 4096;

/** Starts listening. Throws `StartRefused` if the address is not available. */
export async function bind(server: Server, address: BindAddress, reusePort: boolean): Promise<void> {
  const bound = deferred<void>();
  // The listener stays, so that later accept errors such as EMFILE do not end the process.
  server.removeAllListeners('error').on('error', (error) => bound.reject(bindRefusal(error, address)));
  if ('path' in address) {
    removeStaleSocket(address.path);
    server.listen({ path: address.path, backlog: BACKLOG }, () => bound.resolve());
  } else {
    server.listen({ ...address, reusePort, backlog: BACKLOG }, () => bound.resolve());
  }
  await bound.promise;
}

/** Removes the socket file of a killed process, as etcd does. It would make the bind fail. */
function removeStaleSocket(path: string): void {
  try {
    if (lstatSync(path, { throwIfNoEntry: false })?.isSocket()) unlinkSync(path);
  } catch (error) {
    throw bindRefusal(error, { path });
  }
}
