import { connect, createServer } from 'node:net';
import { withoutBrackets } from '@muster/base';
import { sharedLookup } from '@muster/probes';

const ANSWER_TIMEOUT_MS = 1_000;

/** Returns the port if it is free, and otherwise `undefined`. Port 0 picks any free port. */
export function freePort(port: number): Promise<number | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1', () => {
      const address = server.address();
      server.close(() => resolve(typeof address === 'object' ? address?.port : undefined));
    });
  });
}

/** Whether somebody accepts connections at a URL. */
export async function answers(url: string): Promise<boolean> {
  return (await addressTowards(url)) !== undefined;
}

/** Returns this machine's local address on a connection to `url`, or `undefined` if it cannot connect. */
export function addressTowards(url: string): Promise<string | undefined> {
  const { hostname, port, protocol } = new URL(url);
  return new Promise((resolve) => {
    const socket = connect({
      host: withoutBrackets(hostname),
      port: Number(port) || (protocol === 'https:' ? 443 : 80),
      lookup: sharedLookup,
    });
    const end = (address?: string) => {
      socket.destroy();
      resolve(address);
    };
    socket.setTimeout(ANSWER_TIMEOUT_MS, () => end());
    socket.once('connect', () => end(socket.localAddress));
    socket.once('error', () => end());
  });
}
