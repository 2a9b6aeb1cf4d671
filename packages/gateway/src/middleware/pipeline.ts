import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { BudgetShare, ByteBudget } from '@muster/base';
import { holderOf } from './request-body.ts';

type Listener = (req: IncomingMessage, res: ServerResponse) => void;

/** The estimated memory of one queued request. */
const WAITING_BYTES = 8 * 1024;

/** The requests of one connection. */
type Line = { latest: ServerResponse; waiting: number; share: BudgetShare | undefined };

/**
 * Runs pipelined HTTP/1.1 requests one at a time, as Go's servers do. Node dispatches them all at once, so a client
 * that reads nothing could make the server buffer hundreds of large responses per connection.
 */
export function oneAtATime(listener: Listener, budget: ByteBudget): Listener {
  const lines = new WeakMap<Socket, Line>();
  return (req, res) => {
    // HTTP/2 has flow control per response, and a limit on open streams.
    if (req.httpVersionMajor !== 1) return listener(req, res);
    const { socket } = req;
    const line = lines.get(socket);
    if (line === undefined) {
      lines.set(socket, { latest: res, waiting: 0, share: undefined });
      return listener(req, res);
    }
    const before = line.latest;
    line.latest = res;
    if (before.closed) return listener(req, res);
    const share = (line.share ??= shareOf(req, budget));
    share.hold(++line.waiting * WAITING_BYTES);
    before.once('close', () => {
      if (socket.destroyed) return;
      share.hold(--line.waiting * WAITING_BYTES);
      listener(req, res);
    });
  };
}

/** Accounts for a connection's queued requests until it closes. */
function shareOf(req: IncomingMessage, budget: ByteBudget): BudgetShare {
  const { socket } = req;
  const share = budget.share(holderOf(req), () => socket.destroy());
  socket.once('close', () => share.hold(0));
  return share;
}
