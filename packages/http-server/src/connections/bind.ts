import { once } from 'node:events';
import { lstatSync, unlinkSync } from 'node:fs';
import { connect, type Server } from 'node:net';
import { withBrackets, withoutBrackets } from '@muster/base';
import { StartRefused } from '@muster/process';

/** A TCP address or the path of a Unix socket. */
type BindAddress = { readonly host: string; readonly port: number } | { readonly path: string };

/** Converts a listen URL. `localhost` means the IPv4 loopback, as in etcd. */
export function bindAddress(url: string): BindAddress {
  const socket = /^unixs?:\/\/(.*)$/.exec(url)?.[1];
  return socket === undefined ? tcpAddress(url) : { path: socket };
}

export function tcpAddress(url: string): { readonly host: string; readonly port: number } {
  const match = /^[^:]*:\/\/(.*):(\d+)$/.exec(url);
  const host = withoutBrackets(match?.[1] ?? '');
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
export function bindRefusal(error: unknown, address: BindAddress, network: 'tcp' | 'udp' = 'tcp'): unknown {
  const reason = REASONS[(error as NodeJS.ErrnoException).code ?? ''];
  if (reason === undefined) return error;
  if ('path' in address) return new StartRefused(`listen unix ${address.path}: bind: ${reason}`);
  const { host, port } = address;
  return new StartRefused(`listen ${network} ${withBrackets(host)}:${port}: bind: ${reason}`);
}

/**
 * The length of the accept queue, which the kernel may cap. When it is full, clients retry after a second, which costs the
 * server nothing. In a longer queue of TLS handshakes, they would give up before the server has got to them.
 */
export const BACKLOG = 1024;

/** Starts listening. Throws `StartRefused` if the address is not available. */
export async function bind(server: Server, address: BindAddress, reusePort: boolean): Promise<void> {
  const bound = Promise.withResolvers<void>();
  // The listener stays, so that later accept errors such as EMFILE do not end the process.
  server.removeAllListeners('error').on('error', (error) => bound.reject(bindRefusal(error, address)));
  if ('path' in address) {
    await removeStaleSocket(address.path);
    server.listen({ path: address.path, backlog: BACKLOG }, () => bound.resolve());
  } else {
    server.listen({ ...address, reusePort, backlog: BACKLOG }, () => bound.resolve());
  }
  await bound.promise;
}

/**
 * Removes the socket file of a killed process, which would make the bind fail. etcd also removes that of a live one,
 * whose clients then reach another store without noticing.
 */
async function removeStaleSocket(path: string): Promise<void> {
  try {
    if (!lstatSync(path, { throwIfNoEntry: false })?.isSocket()) return;
    if (await isListenedOn(path)) {
      const remedy = 'stop the process that listens there, or choose another path';
      throw new StartRefused(`listen unix ${path}: bind: ${REASONS.EADDRINUSE}: ${remedy}`);
    }
    unlinkSync(path);
  } catch (error) {
    // A process that has just stopped removes its own file.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw bindRefusal(error, { path });
  }
}

async function isListenedOn(path: string): Promise<boolean> {
  const probe = connect({ path });
  try {
    await once(probe, 'connect');
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ECONNREFUSED') return false;
    // The listener's accept queue is full, or its socket is of another type.
    if (code === 'EAGAIN' || code === 'EPROTOTYPE') return true;
    throw error;
  } finally {
    probe.destroy();
  }
}
