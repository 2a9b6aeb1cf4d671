import type { Socket } from 'node:net';
import {
  identifyClient,
  isWithinQuota,
  LARGE_PART,
  RESERVED_PART,
  type Refusals,
  UNDIVIDED_RESERVE,
} from '@muster/admission';
import { noteAccepted } from '../process/deferred-work.ts';

/** A small limit reserves a larger share, enough for one client's concurrent requests. */
const RESERVED_PART_MAX = 0.25;
/** Idle connections are closed in batches, because finding them scans all addresses. */
const CLOSED_SHARE = 0.01;

const REMEDY = 'see --max-connections, and ulimit -n (LimitNOFILE), which bounds it';

/** All connections from one address. */
type Holder = { size: number; readonly idle: Set<Place> };

/** One open connection. It is idle whenever it has no request in progress. */
export class Place {
  readonly #holder: Holder;
  readonly #leave: () => void;
  #asked = 0;
  #left = false;
  /** Ends the connection while it is idle. */
  close: () => void;

  constructor(holder: Holder, close: () => void, leave: () => void) {
    this.#holder = holder;
    this.#leave = leave;
    this.close = close;
    holder.size++;
    holder.idle.add(this);
  }

  /** A request, a stream or an upgrade begins. */
  begin(): void {
    if (this.#asked++ === 0) this.#holder.idle.delete(this);
  }

  end(): void {
    if (--this.#asked === 0 && !this.#left) this.#holder.idle.add(this);
  }

  leave(): void {
    if (this.#left) return;
    this.#left = true;
    this.#holder.idle.delete(this);
    this.#holder.size--;
    this.#leave();
  }
}

/**
 * Limits the open connections: each takes one place. When none is free, the address with the most idle connections
 * loses its oldest ones. Busy connections are never closed. The last tenth of the places, or 32, is withheld from
 * addresses that hold many, so that a health check still gets in beside a proxy or a few attackers.
 */
export class Places {
  readonly max: number;
  readonly #refusals: Refusals | undefined;
  readonly #holders = new Map<string, Holder>();
  /** The key is the TCP four-tuple, the only link from a TLS socket to its connection. */
  readonly #places = new Map<unknown, Place>();
  readonly #known = new WeakMap<Socket, Place>();

  constructor(max: number, refusals?: Refusals) {
    this.max = max;
    this.#refusals = refusals;
  }

  /** Open connections. */
  get taken(): number {
    return this.#places.size;
  }

  /** Takes a place until the socket closes. If it returns false, the caller must close the socket. */
  admit(socket: Socket): boolean {
    noteAccepted();
    const from = identifyClient(socket).address || 'unix';
    if (!this.#hasRoom(this.#holders.get(from), from)) return false;
    // Look the holder up again, because making room may have removed it.
    const holder = this.#holders.get(from) ?? { size: 0, idle: new Set() };
    this.#holders.set(from, holder);
    const key = keyOf(socket);
    const place: Place = new Place(
      holder,
      () => socket.destroy(),
      () => {
        // A newer connection may have reused the client's port.
        if (this.#places.get(key) === place) this.#places.delete(key);
        if (holder.size === 0) this.#holders.delete(from);
      },
    );
    // Requests on Unix sockets cannot be traced to their connection, so these always count as busy.
    if (socket.remotePort === undefined) place.begin();
    this.#places.set(key, place);
    socket.once('close', () => place.leave());
    return true;
  }

  /** Finds a connection's place by its TCP socket, or by a TLS socket on top of it. */
  of(socket: Socket): Place | undefined {
    const known = this.#known.get(socket);
    if (known !== undefined) return known;
    const place = this.#places.get(keyOf(socket));
    if (place !== undefined) this.#known.set(socket, place);
    return place;
  }

  #hasRoom(holder: Holder | undefined, from: string): boolean {
    const free = this.max - this.#places.size;
    const isLarge = holder !== undefined && holder.size > this.max * LARGE_PART;
    if (isWithinQuota(holder?.size ?? 0, this.#places.size, this.max, this.#reserve)) return true;
    const fields = { from, limit: this.max };
    if (this.#closeIdle(isLarge && free > 0 ? holder : this.#mostIdle())) {
      this.#refusals?.add('connections', `idle connections were closed to make room: ${REMEDY}`, fields);
      return true;
    }
    if (free > 0) {
      this.#refusals?.add(
        'address',
        `a connection was refused, its address holds its share of the connections: ${REMEDY}`,
        fields,
      );
    } else {
      this.#refusals?.add(
        'connections',
        `a connection was refused, the connection limit is reached: ${REMEDY}`,
        fields,
      );
    }
    return false;
  }

  get #reserve(): number {
    const least = Math.min(UNDIVIDED_RESERVE, this.max * RESERVED_PART_MAX);
    return Math.floor(Math.max(this.max * RESERVED_PART, least));
  }

  #mostIdle(): Holder | undefined {
    let most: Holder | undefined;
    for (const holder of this.#holders.values()) {
      if (holder.idle.size > (most?.idle.size ?? 0)) most = holder;
    }
    return most;
  }

  #closeIdle(holder: Holder | undefined): boolean {
    const count = Math.max(1, Math.floor(this.max * CLOSED_SHARE));
    let closed = 0;
    for (const place of holder?.idle ?? []) {
      if (closed === count) break;
      place.leave();
      place.close();
      closed++;
    }
    return closed > 0;
  }
}

function keyOf(socket: Socket): unknown {
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  return remotePort === undefined ? socket : `${remoteAddress}:${remotePort}>${localAddress}:${localPort}`;
}
