import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { connect, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { sharedLookup } from '@muster/sdk/lookup';

const ANSWER_TIMEOUT_MS = 1_000;
const LOOK_EVERY_MS = 100;
/** The states of a socket in `/proc/net/tcp`. */
export const [ESTABLISHED, LISTENING] = ['01', '0A'];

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
      host: hostname.replace(/^\[(.*)\]$/, '$1'),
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

/** Whether the server of a port has stopped listening but still has connections. Only Linux tells. */
export async function isFinishing(port: number): Promise<boolean> {
  const states = (await listSockets(port))?.map(({ state }) => state);
  return states?.includes(ESTABLISHED) === true && !states.includes(LISTENING);
}

/**
 * Waits for up to `timeoutMs` until a port has no connections, and returns whether it has none. On a system that does not tell, it waits
 * for `blindMs`. With `idleMs`, a connection does not count if the server has spoken last, and that long ago.
 */
export async function waitForConnections(port: number, timeoutMs: number, { blindMs = 0, idleMs = -1 } = {}) {
  const endMs = performance.now() + timeoutMs;
  // One look is not enough, because the kernel can skip a row while its table changes.
  for (let emptyLooks = 0; emptyLooks < 2; ) {
    const sockets = await listSockets(port);
    if (sockets === undefined) return pause(blindMs, true);
    emptyLooks = sockets.some(({ state }) => state === ESTABLISHED) ? 0 : emptyLooks + 1;
    if (emptyLooks > 0) continue;
    // A server that has closed its port has closed its idle connections too.
    const mayBeIdle = idleMs >= 0 && sockets.some(({ state }) => state === LISTENING);
    if (mayBeIdle && (await areIdle(port, idleMs))) break;
    if (performance.now() >= endMs) return false;
    await pause(LOOK_EVERY_MS);
  }
  return true;
}

/** Only iproute2's `ss` tells who has spoken last. Without it, connections are idle only if `idleMs` is 0. */
async function areIdle(port: number, idleMs: number): Promise<boolean> {
  const args = ['-HOtin', 'state', 'established', `sport = :${port}`];
  const listing = promisify(execFile)('ss', args, { timeout: ANSWER_TIMEOUT_MS });
  const rows = (await listing.catch(() => undefined))?.stdout.match(/.+/g);
  const isIdle = (row: string) => {
    // `ss` leaves out what is 0. Its times are coarse, so the numbers of segments break a tie.
    const read = (name: string) => Number(new RegExp(` ${name}:(\\d+)`).exec(row)?.[1] ?? 0);
    const order = read('lastrcv') - read('lastsnd');
    return read('lastsnd') >= idleMs && (order ? order > 0 : read('data_segs_in') === read('data_segs_out'));
  };
  return rows?.every(isIdle) ?? idleMs === 0;
}

/** The kernel's table has all sockets of the host, and is costly to read to its end. The sockets that listen come first. */
async function readSocketTable(name: string, isListening: boolean): Promise<string> {
  let table = '';
  for await (const rows of createReadStream(`/proc/net/${name}`, 'latin1')) {
    table += rows;
    if (isListening && /:\w{4} 0[^A] /.test(rows)) break;
  }
  return table;
}

/** Lists the TCP sockets with a local port, or at least those that listen. It returns `undefined` unless this is Linux. */
export async function listSockets(port: number, isListening = false) {
  const read = (name: string) => readSocketTable(name, isListening).catch(() => '');
  const tables = (await Promise.all(['tcp', 'tcp6'].map(read))).join('');
  if (tables === '') return undefined;
  // The local port is followed by the remote address and the state. The user and the inode come four and six columns later.
  const row = String.raw`:${port.toString(16).toUpperCase().padStart(4, '0')} \w+:\w+ (\w\w)(?: +\S+){3} +(\d+) +\S+ +(\d+)`;
  return [...tables.matchAll(new RegExp(row, 'g'))].map(([, state, uid = '', inode = '']) => ({
    state,
    uid,
    inode,
  }));
}
