/** The supervisor's `Ports` on a real machine. */
import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { promisify } from 'node:util';
import type { Connection, Ports, PortUsage } from '@muster/supervisor';
import { answers, freePort } from '../process/ports.ts';

const SS_TIMEOUT_MS = 1_000;
/** The states of a socket in `/proc/net/tcp`. */
const ESTABLISHED = '01';
const CLOSE_WAIT = '08';
const LISTENING = '0A';

/** A row of that table. */
type SocketRow = { readonly state: string; readonly uid: string; readonly inode: string };

export class MachinePorts implements Ports {
  /** A program may take long to open the port that it was given, which looks free until then. */
  readonly #reserved = new Set<number>();

  async reserve(): Promise<number> {
    const port = await freePort(0);
    if (port === undefined) return 0;
    if (this.#reserved.has(port)) return this.reserve();

    this.#reserved.add(port);
    return port;
  }

  release(port: number): void {
    this.#reserved.delete(port);
  }

  isTaken(port: number): Promise<boolean> {
    return answers(`http://localhost:${port}`);
  }

  async inspect(port: number): Promise<PortUsage> {
    const isConnected = ({ state }: SocketRow) => state === ESTABLISHED || state === CLOSE_WAIT;
    let sockets = await listSockets(port);
    // One look is not enough, because the kernel can skip a row while its table changes.
    if (!sockets?.some(isConnected)) sockets = await listSockets(port);
    if (!sockets) return { isKnown: false, isListening: false, connections: [] };

    const isListening = sockets.some(({ state }) => state === LISTENING);
    const connected = sockets.filter(isConnected);
    const described = connected.length > 0 ? await describeConnections(port) : [];
    const bare = connected.map(({ state }) => ({ isAnswered: true, isHalfClosed: state === CLOSE_WAIT }));
    return { isKnown: true, isListening, connections: described ?? bare };
  }
}

export async function listListeners(port: number): Promise<SocketRow[]> {
  const sockets = await listSockets(port, true);
  return sockets?.filter(({ state }) => state === LISTENING) ?? [];
}

/** Only iproute2's `ss` tells who has spoken last. This resolves with `undefined` without it. */
async function describeConnections(port: number): Promise<Connection[] | undefined> {
  const args = ['-HOtin', 'state', 'established', 'state', 'close-wait', `sport = :${port}`];
  const listing = await promisify(execFile)('ss', args, { timeout: SS_TIMEOUT_MS }).catch(() => undefined);
  return listing?.stdout.match(/.+/g)?.map(parseConnection);
}

function parseConnection(row: string): Connection {
  const [state, , unsentBytes] = row.split(/\s+/);
  // `ss` leaves out what is 0.
  const read = (name: string) => Number(new RegExp(` ${name}:(\\d+)`).exec(row)?.[1] ?? 0);
  const sinceSentMs = read('lastsnd');
  const sinceReceivedMs = read('lastrcv');

  // The times are coarse, so the numbers of segments break a tie.
  const isTie = sinceSentMs === sinceReceivedMs;
  const hasSpokenLast = isTie
    ? read('data_segs_in') === read('data_segs_out')
    : sinceSentMs < sinceReceivedMs;
  const isAnswered = hasSpokenLast && unsentBytes === '0';
  return { isAnswered, quietMs: sinceSentMs, isHalfClosed: state === 'CLOSE-WAIT' };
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

/** Returns a reader of both tables for all instances. Those who ask during a read share the next one, so nobody sees a state from before their call. */
function shareReads(isListening: boolean): () => Promise<string> {
  let latest = Promise.resolve('');
  let isQueued = false;
  const readBoth = async (): Promise<string> => {
    isQueued = false;
    const read = (name: string) => readSocketTable(name, isListening).catch(() => '');
    return (await Promise.all(['tcp', 'tcp6'].map(read))).join('');
  };
  return () => {
    if (!isQueued) latest = latest.then(readBoth);
    isQueued = true;
    return latest;
  };
}

const readAllSockets = shareReads(false);
const readListeners = shareReads(true);

/** Lists the TCP sockets with a local port, or at least those that listen. It returns `undefined` unless this is Linux. */
async function listSockets(port: number, isListening = false): Promise<SocketRow[] | undefined> {
  const tables = await (isListening ? readListeners() : readAllSockets());
  if (tables === '') return undefined;
  // The local port is followed by the remote address and the state. The user and the inode come four and six columns later.
  const row = String.raw`:${port.toString(16).toUpperCase().padStart(4, '0')} \w+:\w+ (\w\w)(?: +\S+){3} +(\d+) +\S+ +(\d+)`;
  return [...tables.matchAll(new RegExp(row, 'g'))].map(([, state = '', uid = '', inode = '']) => ({
    state,
    uid,
    inode,
  }));
}
