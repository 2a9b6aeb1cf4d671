import type { Socket } from 'node:net';
import {
  identifyClient,
  isWithinQuota,
  LARGE_PART,
  RESERVED_PART,
  type Refusals,
  UNDIVIDED_RESERVE,
} from '@muster/admission';
import { noteAccepted } from '@muster/process';

/** A small limit reserves a larger share, enough for one client's concurrent requests. */
const RESERVED_PART_MAX = 0.25;
/** Idle connections are closed in batches, because finding them scans all addresses. */
const CLOSED_SHARE = 0.01;

const REMEDY = 'see --max-connections, and ulimit -n (LimitNOFILE), which bounds it';

/** All connections from one address. */
type ClientSlots = { size: number; readonly idle: Set<ConnectionSlot> };

/** One open connection. It is idle whenever it has no request in progress. */
export class ConnectionSlot {
  readonly #client: ClientSlots;
  readonly #leave: () => void;
  #asked = 0;
  #left = false;
  /** Ends the connection while it is idle. */
  close: () => void;

  constructor(client: ClientSlots, close: () => void, leave: () => void) {
    this.#client = client;
    this.#leave = leave;
    this.close = close;
    client.size++;
    client.idle.add(this);
  }

  /** A request, a stream or an upgrade begins. */
  begin(): void {
    if (this.#asked++ === 0) this.#client.idle.delete(this);
  }

  end(): void {
    if (--this.#asked === 0 && !this.#left) this.#client.idle.add(this);
  }

  leave(): void {
    if (this.#left) return;
    this.#left = true;
    this.#client.idle.delete(this);
    this.#client.size--;
    this.#leave();
  }
}

/**
 * Limits the open connections: each takes one slot. When none is free, the address with the most idle connections
 * loses its oldest ones. Busy connections are never closed. The last tenth of the slots, or 32, is withheld from
 * addresses that hold many, so that a health check still gets in beside a proxy or a few attackers.
 */
export class ConnectionLimiter {
  readonly max: number;
  readonly #refusals: Refusals | undefined;
  readonly #clients = new Map<string, ClientSlots>();
  /** The key is the TCP four-tuple, the only link from a TLS socket to its connection. */
  readonly #slots = new Map<unknown, ConnectionSlot>();
  readonly #known = new WeakMap<Socket, ConnectionSlot>();

  constructor(max: number, refusals?: Refusals) {
    this.max = max;
    this.#refusals = refusals;
  }

  /** Open connections. */
  get taken(): number {
    return this.#slots.size;
  }

  /** Takes a slot until the socket closes. If it returns false, the caller must close the socket. */
  admit(socket: Socket): boolean {
    noteAccepted();
    const from = identifyClient(socket).address || 'unix';
    if (!this.#hasRoom(this.#clients.get(from), from)) return false;
    // Look the address up again, because making room may have removed it.
    const client = this.#clients.getOrInsertComputed(from, () => ({ size: 0, idle: new Set() }));
    const key = getKey(socket);
    const slot: ConnectionSlot = new ConnectionSlot(
      client,
      () => socket.destroy(),
      () => {
        // A newer connection may have reused the client's port.
        if (this.#slots.get(key) === slot) this.#slots.delete(key);
        if (client.size === 0) this.#clients.delete(from);
      },
    );
    // Requests on Unix sockets cannot be traced to their connection, so these always count as busy.
    if (socket.remotePort === undefined) slot.begin();
    this.#slots.set(key, slot);
    socket.once('close', () => slot.leave());
    return true;
  }

  /** Finds a connection's slot by its TCP socket, or by a TLS socket on top of it. */
  of(socket: Socket): ConnectionSlot | undefined {
    const known = this.#known.get(socket);
    if (known !== undefined) return known;
    const slot = this.#slots.get(getKey(socket));
    if (slot !== undefined) this.#known.set(socket, slot);
    return slot;
  }

  #hasRoom(client: ClientSlots | undefined, from: string): boolean {
    const free = this.max - this.#slots.size;
    const isLarge = client !== undefined && client.size > this.max * LARGE_PART;
    if (isWithinQuota(client?.size ?? 0, this.#slots.size, this.max, this.#reserve)) return true;
    const fields = { from, limit: this.max };
    if (this.#closeIdle(isLarge && free > 0 ? client : this.#mostIdle())) {
      this.#refusals?.add('connections', `idle connections were closed to make room: ${REMEDY}`, fields);
      return true;
    }
    const why =
      free > 0 ? 'its address holds its share of the connections' : 'the connection limit is reached';
    const text = `a connection was refused, ${why}: ${REMEDY}`;
    this.#refusals?.add(free > 0 ? 'address' : 'connections', text, fields);
    return false;
  }

  get #reserve(): number {
    const least = Math.min(UNDIVIDED_RESERVE, this.max * RESERVED_PART_MAX);
    return Math.floor(Math.max(this.max * RESERVED_PART, least));
  }

  #mostIdle(): ClientSlots | undefined {
    let most: ClientSlots | undefined;
    for (const client of this.#clients.values()) {
      if (client.idle.size > (most?.idle.size ?? 0)) most = client;
    }
    return most;
  }

  #closeIdle(client: ClientSlots | undefined): boolean {
    const count = Math.max(1, Math.floor(this.max * CLOSED_SHARE));
    let closed = 0;
    for (const slot of client?.idle ?? []) {
      if (closed === count) break;
      slot.leave();
      slot.close();
      closed++;
    }
    return closed > 0;
  }
}

function getKey(socket: Socket): unknown {
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  return remotePort === undefined ? socket : `${remoteAddress}:${remotePort}>${localAddress}:${localPort}`;
}
