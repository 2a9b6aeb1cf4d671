/** Faults of a fleet's recovery that its simulator must find: `npm run sim:fleet -- --planted ID`. */
import type { Invariant } from '../sim/fleet/run.ts';

const bug = (id: string, invariant: Invariant, file: string, find: string, replace: string) => ({
  id,
  invariant,
  edits: [{ file: `packages/${file}`, find, replace }],
});

export const FLEET_BUGS = [
  bug(
    'leader-does-not-wait-for-the-fleet',
    'lost',
    'member/src/leases/grace-period.ts',
    'this.#overdue.size - 1',
    '0',
  ),
  bug(
    'leader-waits-for-the-dead',
    'kept',
    'member/src/leases/grace-period.ts',
    'nowMs + graceMs + STRAGGLERS_MS',
    'Infinity',
  ),
  bug(
    'queued-client-renews-over-http',
    'slow',
    'sdk/src/transport/socket-session.ts',
    'return !this.#socket;',
    'return false;',
  ),
  bug(
    'unconfirmed-lease-is-given-up',
    'writes',
    'sdk/src/leases/keep-alive.ts',
    'if (!lease.onDoubt)',
    'if (true)',
  ),
  bug(
    'renewal-does-not-wait-for-the-socket',
    'attempts',
    'sdk/src/leases/socket-renewal.ts',
    'const { state } = status;',
    "const state = 'idle';",
  ),
  bug(
    'busy-member-is-probed',
    'attempts',
    'sdk/src/transport/sse-fallback.ts',
    'socket.isConnecting || this.#patience-- > 0',
    'false',
  ),
  bug(
    'subscription-forgets-its-cursor',
    'snapshots',
    'sdk/src/watch/watch-session.ts',
    '...(this.received ? { from',
    '...(false ? { from',
  ),
];
