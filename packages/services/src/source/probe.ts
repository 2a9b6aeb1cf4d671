/** Finds out whether a server still runs at a URL, although a forwarder such as Docker's may accept connections in its place. */
import type { Clock } from '@muster/base';
import type { Off } from '@muster/contract/client';

/** An instance that accepts no connection within this time is unreachable. */
export const INSTANCE_CONNECT_TIMEOUT_MS = 3_000;
/** HTTP requires a server to refuse a request without `Host` (RFC 9112, 3.2), so this request reaches no handler of a compliant server. */
const REQUEST = 'OPTIONS / HTTP/1.1\r\nUser-Agent: muster-probe\r\n\r\n';
/** The wait for the answer. It outlasts the 3 s in which a forwarder finds that a host of its network is gone. */
const ANSWER_MS = 5_000;
/** A forwarder closes a connection within this time if its target's port is closed. */
const HOLD_MS = 250;

/**
 * - `accepted`: a server is there.
 * - `refused`: the port is closed, or nothing is behind the forwarder that has it.
 * - `stalled`: the port accepts connections, but the server does not answer.
 * - `silent`: no connection was made. This covers timeouts and missing routes, which may pass.
 */
export type PortProbeResult = 'accepted' | 'refused' | 'stalled' | 'silent';
/** Probes a URL's port, and calls `done` asynchronously. The returned function cancels the probe. */
export type PortProbe = (url: string, done: (result: PortProbeResult) => void) => Off;

/** The first event on a connection: a byte (`data`), its end (`closed`), or neither (`open`). Without a connection, it is `refused` or `silent`. */
export type DialResult = 'data' | 'closed' | 'open' | 'refused' | 'silent';
/** Connects to a URL's port, sends `text`, waits up to `waitMs` and hangs up. It calls `done` asynchronously, unless it is cancelled. */
export type Dial = (url: string, text: string, waitMs: number, done: (result: DialResult) => void) => Off;

const AFTER_REQUEST = { data: 'accepted', open: 'stalled', refused: 'refused', silent: 'silent' } as const;
const AFTER_HOLD = { ...AFTER_REQUEST, open: 'accepted', closed: 'refused' } as const;

/**
 * Returns a probe. At an HTTP URL, any answer to a request proves a server. Other servers are sent nothing, and must greet or keep the
 * connection open. HTTP servers are not probed like that, because an idle connection blocks a server with one thread.
 */
export function createProbe(dial: Dial, clock: Pick<Clock, 'nowMs'>): PortProbe {
  return (url, done) => {
    const hold = (waitMs: number) => dial(url, '', waitMs, (result) => done(AFTER_HOLD[result]));
    if (!/^https?:/i.test(url)) return hold(HOLD_MS);
    const sinceMs = clock.nowMs();
    let cancel = dial(url, REQUEST, ANSWER_MS, (result) => {
      // A server that expects TLS or another protocol may hang up because of the request, so it is dialled again without a request.
      if (result === 'closed') cancel = hold(HOLD_MS + 2 * (clock.nowMs() - sinceMs));
      else done(AFTER_REQUEST[result]);
    });
    return () => cancel();
  };
}
