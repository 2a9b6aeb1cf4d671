/** Decides when the connections that would not end by themselves must leave their instance. Each protocol then chooses a good moment. */

import { InFlightSet } from '@muster/base';
import type { Off } from '@muster/contract/client';
import { instanceIdentity, isServing, type KnownInstance } from '@muster/services';
import type { CallClock } from './connect-timer.ts';
import { CUT_REASON } from './finish.ts';

/** At a stop, streams such as WebSockets get this long to end by themselves. */
export const STREAMS_MS = 2_000;
/**
 * Clients reconnect to a draining instance if there is no other. Their connections are drained once more this long after the drain
 * began, when a program that is stopping has had its signal. An instance that still accepts connections after that keeps them.
 */
const SECOND_ROUND_MS = 8_000;

/** What a connection knows of its draining instance. */
type DrainingInstance = {
  /** The identity of the instance. */
  readonly identity: string;
  /** Whether the instance is stopped under its clients, so that a close from its side no longer shows that an answer is whole. */
  isCut: boolean;
};

/** Begins to end a connection. The result is called if the instance serves again, or when the connection has ended. */
export type DrainListener = (instance: DrainingInstance) => Off;

type Connection = DrainingInstance & {
  readonly listener: DrainListener;
  /** The listener's result, while the connection is being drained. */
  cancel?: Off | undefined;
  /** Takes the connection out of the second round. */
  cancelTimer?: Off;
};

type Drain = {
  /** When this caller learned of the drain. */
  readonly sinceMs: number;
  /** Whether the instance is still a last resort, so that clients may come back to it. */
  readonly takesCalls: boolean;
};

/** The WebSockets, event streams and TCP connections to one service, and the drains of its instances. Both are kept by instance identity. */
export class ConnectionDrains {
  readonly #clock: CallClock;
  readonly #connections = new Map<string, InFlightSet<Connection>>();
  readonly #drains = new Map<string, Drain>();
  #isDrainingAll = false;

  constructor(clock: CallClock) {
    this.#clock = clock;
  }

  /** Follows a connection to an instance. Call the result when the connection has ended. */
  follow(identity: string, listener: DrainListener): Off {
    const connection: Connection = { identity, isCut: false, listener };
    const siblings = this.#connections.get(identity) ?? new InFlightSet();
    this.#connections.set(identity, siblings);
    const leaveSiblings = siblings.add(connection);

    const drain = this.#drains.get(identity);
    if (this.#isDrainingAll || drain?.takesCalls === false) beginDrain(connection);
    else if (drain) this.#awaitSecondRound(connection, drain);

    return () => {
      cancelDrain(connection);
      leaveSiblings();
      if (this.#connections.get(identity)?.size === 0) this.#connections.delete(identity);
    };
  }

  /** Takes an instance's latest registration, and the one before it. */
  set(instance: KnownInstance, before: KnownInstance | undefined): void {
    const identity = instanceIdentity(instance);
    if (instance.healthReason === CUT_REASON) this.#connections.get(identity)?.forEach(noteCut);
    if (instance.status === 'draining') return this.#noteDrain(identity, instance.weight > 0);

    const wasDraining = this.#drains.delete(identity);
    if (wasDraining && instance.status === 'up') this.#connections.get(identity)?.forEach(cancelDrain);

    // The connections that have stayed with a last resort now have a better instance to go to.
    const isReplacement = !instance.lane && isServing(instance) && !(before && isServing(before));
    if (isReplacement && this.#connections.size > 0)
      for (const draining of this.#drains.keys()) this.#connections.get(draining)?.forEach(beginDrain);
  }

  /** Forgets an instance. The drains of its connections go on. */
  delete(identity: string): void {
    this.#drains.delete(identity);
  }

  /** Drains the present connections to an instance, whatever the registry says of it. */
  drain(instance: KnownInstance): void {
    this.#connections.get(instanceIdentity(instance))?.forEach(beginDrain);
  }

  /** Drains the present connections to all instances. */
  drainPresent(): void {
    for (const connections of this.#connections.values()) connections.forEach(beginDrain);
  }

  /** Drains all present and future connections, whatever the registry says of their instances. */
  drainAll(): void {
    this.#isDrainingAll = true;
    this.drainPresent();
  }

  #noteDrain(identity: string, takesCalls: boolean): void {
    if (this.#drains.get(identity)?.takesCalls === takesCalls) return;

    this.#drains.set(identity, { sinceMs: this.#clock.nowMs(), takesCalls });
    this.#connections.get(identity)?.forEach(beginDrain);
  }

  #awaitSecondRound(connection: Connection, { sinceMs }: Drain): void {
    const leftMs = sinceMs + SECOND_ROUND_MS - this.#clock.nowMs();
    if (leftMs <= 0) return;

    const timer = this.#clock.schedule(leftMs, () => beginDrain(connection));
    connection.cancelTimer = () => this.#clock.cancel(timer);
  }
}

function beginDrain(connection: Connection): void {
  connection.cancel ??= connection.listener(connection);
}

function noteCut(connection: Connection): void {
  connection.isCut = true;
  beginDrain(connection);
}

function cancelDrain(connection: Connection): void {
  connection.cancelTimer?.();
  connection.cancel?.();
  connection.cancel = undefined;
}

/** Returns a listener that calls `close` once a stream has had its time to end by itself. */
export function closeAfterGrace(close: () => void): () => Off {
  return () => {
    const timer = setTimeout(close, STREAMS_MS).unref();
    return () => clearTimeout(timer);
  };
}
