import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

/** `fetch` and browsers refuse a list of ports, of which 10080 is the highest. */
const FIRST = 10_100;
/** Stay below the ephemeral range, where an outgoing connection could take a port before its server starts. */
const LAST = 32_000;
/** Parallel test processes start at different ports, and each moves on after every allocation. */
let next = FIRST + (process.pid % 1_000) * 20;

/** Ports of 127.0.0.1 that are free, and that no other test gets while this process lives. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await portsInARow(1));
  return ports;
}

/** The first of `count` free ports in a row. */
export async function portsInARow(count: number): Promise<number> {
  for (let tried = 0; tried < LAST - FIRST; tried += count) {
    const base = next + count > LAST ? FIRST : next;
    // Reserve the ports before probing them, because other calls run meanwhile.
    next = base + count;
    const free = await Promise.all(Array.from({ length: count }, (_, i) => isFree(base + i)));
    if (free.every(Boolean)) return base;
  }
  throw new Error(`no ${count} free ports in a row`);
}

/**
 * A TCP port looks free while a test has its member stopped. Another test that took it would get the first one's
 * clients. So a UDP port serves as a lock, which the system releases when the process ends. It lies above `LAST`, because
 * DNS needs the UDP port of the same number.
 */
function claim(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(false)));
    socket.bind(port + LAST, '127.0.0.1', () => resolve(true));
  });
}

async function isFree(port: number): Promise<boolean> {
  if (!(await claim(port))) return false;
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
