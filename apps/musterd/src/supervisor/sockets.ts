/** The supervisor's `Ports` on a real machine. */
import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { promisify } from 'node:util';
import type { PortConnection, Ports, PortUsage, SocketUse } from '@muster/supervisor';
import { answers, freePort } from '../process/ports.ts';

const SS_TIMEOUT_MS = 1_000;
/** The states of a socket in `/proc/net/tcp`. */
const ESTABLISHED = '01';
const TIME_WAIT = '06';
const CLOSE_WAIT = '08';
const LISTENING = '0A';

/** A closed connection stays in that table this long. Its row tells the time that is left, in ticks. */
const TIME_WAIT_MS = 60_000;
const TICK_MS = 10;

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
    const described = connected.length > 0 ? (await listConnections(port))?.map(parseConnection) : [];
    const bare = connected.map(({ state }) => ({ isAnswered: true, isHalfClosed: state === CLOSE_WAIT }));
    return { isKnown: true, isListening, connections: described ?? bare };
  }
}

export async function listListeners(port: number): Promise<SocketRow[]> {
  const sockets = await listSockets(port, true);
  return sockets?.filter(({ state }) => state === LISTENING) ?? [];
}

/**
 * Lists the open connections at a port, and those that have ended in the last minute. The side that closes first keeps the trace of
 * a connection, so one that a client on another host has closed leaves none.
 */
export async function listSocketUses(port: number): Promise<SocketUse[]> {
  const tables = await readAllSockets();
  const hex = formatPort(port);
  const rest = String.raw` (\w\w) \S+ \w\w:(\w+)`;
  const accepted = [...tables.matchAll(new RegExp(String.raw`:${hex} \w+:(\w+)${rest}`, 'g'))];
  // A client on this host has the same address at both ends.
  const sameAddress = new RegExp(String.raw` (\w+):(\w+) \1:${hex}${rest}`, 'g');
  const opened = [...tables.matchAll(sameAddress)].map((match) => match.slice(1));

  const uses = new Map<number, SocketUse>();
  for (const [, client = '', state, ticks = ''] of [...opened, ...accepted]) {
    const clientPort = Number.parseInt(client, 16);
    const quietMs = TIME_WAIT_MS - TICK_MS * Number.parseInt(ticks, 16);
    if (state === TIME_WAIT) uses.set(clientPort, { clientPort, requests: 1, quietMs, isAnswered: true });
  }

  const open = accepted.filter(([, , state]) => state === ESTABLISHED);
  const described = open.length > 0 ? (await listConnections(port))?.map(parseUse) : [];
  const bare = open.map(([, client = '']) => ({ clientPort: Number.parseInt(client, 16), requests: 1 }));
  for (const use of described ?? bare) uses.set(use.clientPort, use);
  return [...uses.values()];
}

/** A request has at least one segment in each direction. One that has no answer yet counts too. */
function parseUse(row: string): SocketUse {
  const [, , , , peer = ''] = row.split(/\s+/);
  const requests = Math.min(readField(row, 'data_segs_in'), Math.max(1, readField(row, 'data_segs_out')));
  const clientPort = Number(peer.split(':').at(-1));
  const { isAnswered } = parseConnection(row);
  return { clientPort, requests, quietMs: readField(row, 'lastrcv'), isAnswered };
}

/** `ss` leaves out what is 0. */
function readField(row: string, name: string): number {
  return Number(new RegExp(` ${name}:(\\d+)`).exec(row)?.[1] ?? 0);
}

const formatPort = (port: number): string => port.toString(16).toUpperCase().padStart(4, '0');

/** Only iproute2's `ss` tells who has spoken last, and when. This resolves with its rows, or with `undefined` without it. */
async function listConnections(port: number): Promise<string[] | undefined> {
  const args = ['-HOtin', 'state', 'established', 'state', 'close-wait', `sport = :${port}`];
  const listing = await promisify(execFile)('ss', args, { timeout: SS_TIMEOUT_MS }).catch(() => undefined);
  return listing?.stdout.match(/.+/g) ?? undefined;
}

function parseConnection(row: string): PortConnection {
  const [state, , unsentBytes] = row.split(/\s+/);
  const read = (name: string) => readField(row, name);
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
  const row = String.raw`:${formatPort(port)} \w+:\w+ (\w\w)(?: +\S+){3} +(\d+) +\S+ +(\d+)`;
  return [...tables.matchAll(new RegExp(row, 'g'))].map(([, state = '', uid = '', inode = '']) => ({
    state,
    uid,
    inode,
  }));
}
