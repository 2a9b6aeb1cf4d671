import type { Socket } from 'node:net';
import { networkOf, type Refusals } from '@muster/base';
import { connectionCame } from './arrivals.ts';

/** The last places, as a share of all, are kept from whoever holds more than half of them. */
const KEPT_SHARE = 0.1;
/** Of few places more are kept: one client's requests that come at once take that many. */
const KEPT_MIN = 32;
const KEPT_SHARE_MAX = 0.25;
const LARGE_SHARE = 0.5;
/** So many idle connections are closed at a time: to find them costs a look at every address. */
const CLOSED_SHARE = 0.01;

const REMEDY = 'see --max-connections, and ulimit -n (LimitNOFILE), which bounds it';

/** All connections from one address. */
type Holder = { size: number; readonly idle: Set<Place> };

/** One open connection: idle until something is asked on it, and again once all of that is answered. */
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
 * The connections that clients may hold open, over all ports. When every place is taken, connections that have been idle
 * for long make room, those of the address that has most of them; what is in use is never cut. The last tenth, or 32, is not
 * for an address that holds most of the others, so that a health check gets in beside it: a proxy, from whose address
 * everybody comes, has the other nine.
 */
export class Places {
  readonly max: number;
  readonly #refusals: Refusals | undefined;
  readonly #holders = new Map<string, Holder>();
  /** By what the kernel tells connections apart; a TLS socket or an HTTP/2 session has no other link to what it lies on. */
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

  /** Takes a place for a new connection, until it closes. False when there is none: it is to be closed at once. */
  admit(socket: Socket): boolean {
    connectionCame();
    const from = networkOf(socket.remoteAddress ?? 'unix');
    if (!this.#hasRoom(this.#holders.get(from), from)) return false;
    // Only now: making room may have closed the last connection from there.
    const holder = this.#holders.get(from) ?? { size: 0, idle: new Set() };
    this.#holders.set(from, holder);
    const key = keyOf(socket);
    const place: Place = new Place(
      holder,
      () => socket.destroy(),
      () => {
        // The client's port may be another connection's by now.
        if (this.#places.get(key) === place) this.#places.delete(key);
        if (holder.size === 0) this.#holders.delete(from);
      },
    );
    // On a Unix socket nothing tells what is asked on it from others, and who uses one is at home here.
    if (socket.remotePort === undefined) place.begin();
    this.#places.set(key, place);
    socket.once('close', () => place.leave());
    return true;
  }

  /** The place of a connection, by its socket or by one that lies on it. */
  of(socket: Socket): Place | undefined {
    const known = this.#known.get(socket);
    if (known !== undefined) return known;
    const place = this.#places.get(keyOf(socket));
    if (place !== undefined) this.#known.set(socket, place);
    return place;
  }

  #hasRoom(holder: Holder | undefined, from: string): boolean {
    const free = this.max - this.#places.size;
    const isLarge = holder !== undefined && holder.size > this.max * LARGE_SHARE;
    if (free > (isLarge ? this.#kept : 0)) return true;
    const fields = { from, limit: this.max };
    if (this.#closeIdle(isLarge && free > 0 ? holder : this.#mostIdle())) {
      this.#refusals?.add('connections', `idle connections were closed to make room: ${REMEDY}`, fields);
      return true;
    }
    if (isLarge && free > 0) {
      this.#refusals?.add(
        'address',
        `the last places are not for the address that has most: ${REMEDY}`,
        fields,
      );
    } else {
      this.#refusals?.add(
        'connections',
        `a connection was refused, all places are in use: ${REMEDY}`,
        fields,
      );
    }
    return false;
  }

  get #kept(): number {
    const least = Math.min(KEPT_MIN, this.max * KEPT_SHARE_MAX);
    return Math.floor(Math.max(this.max * KEPT_SHARE, least));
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
