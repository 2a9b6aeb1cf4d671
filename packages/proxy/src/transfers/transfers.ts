/** The work that a proxy has accepted and not finished. A stop waits for it, whether the proxy stops or an instance does. */
import type { Socket } from 'node:net';
import type { InFlightSet } from '@muster/base';
import type { DrainListener } from '@muster/calls';
import { resetSocket } from '@muster/calls/finish';

export type DrainNotice = Parameters<DrainListener>[0];

/** A request, a connection of HTTP, or two joined sockets. */
export type Transfer = {
  /** Whether a peer would lose something if it ended now. */
  readonly isOwed: boolean;
  /** Whether it is ending in order. A stop waits for that too, but may cut it without a loss. */
  readonly isShuttingDown?: boolean | undefined;
  /** Its instance, once that drains. */
  readonly drainingInstance?: DrainNotice | undefined;
  /** Ends it at a moment at which nothing is lost, if it would not end by itself. */
  drain?(): void;
  /** Ends it at once, with an error for its peers. */
  cut?(): void;
};

export type Transfers = InFlightSet<Transfer>;

/** A client's connection of HTTP. Only HTTP/2 can announce its end apart from a response. */
export type ServedConnection = Pick<Transfer, 'isShuttingDown' | 'drain'> & {
  /** Whether a response is under way. */
  readonly isResponding: boolean;
};

/** Follows a client's connection of HTTP, which is owed something until its last response has left the proxy. */
export function followConnection(transfers: Transfers, socket: Socket, connection: ServedConnection): void {
  if (socket.destroyed) return;

  const transfer = {
    get isOwed() {
      return connection.isResponding || socket.writableLength > 0;
    },
    get isShuttingDown() {
      return connection.isShuttingDown;
    },
    drain: () => connection.drain?.(),
    cut: () => resetSocket(socket),
  };
  const leaveTransfers = transfers.add(transfer);
  socket.once('close', leaveTransfers);
}
