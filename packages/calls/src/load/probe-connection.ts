/**
 * Sends load probes over a bare socket. An HTTP client would take several times the work, and would show each probe to
 * the application's tracer.
 */
import type { Socket } from 'node:net';
import { withoutBrackets } from '@muster/base';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import type { Connections } from '../attempt/connections.ts';
import { buildConnector } from '../undici/dispatchers.ts';
import { formatProbe, type LoadReport, parseAnswer } from './exchange.ts';

export type ProbeConnection = {
  /** Sends a probe, over a new connection if need be. Call it again only after the answer, or after `close`. */
  ask(): void;
  /** Hangs up. An answer that is still due does not come. */
  close(): void;
};

/** `onAnswer` is called later, once for each probe. It gets `undefined` if there was no usable answer. */
export type OpenProbeConnection = (
  to: Pick<Connections, 'origin' | 'tls'>,
  onAnswer: (report: LoadReport | undefined) => void,
) => ProbeConnection;

const IDLE_MS = 10_000;
const HEAD_CHARS_MAX = 8192;
/** All sockets read into this, which spares a stream and a buffer for each answer. */
const READ_BUFFER = Buffer.alloc(1024);

export const openProbeConnection: OpenProbeConnection = (to, onAnswer) => {
  const { protocol, host, hostname, port } = new URL(to.origin);
  const address = { protocol, host, hostname: withoutBrackets(hostname), port };
  const probe = Buffer.from(formatProbe(host));
  let socket: Socket | undefined;
  /** What has come of the answer. It is absent while none is due. */
  let head: string | undefined;
  const close = () => {
    socket?.destroy();
    socket = undefined;
    head = undefined;
  };
  const fail = () => {
    const wasDue = head !== undefined;
    close();
    if (wasDue) onAnswer(undefined);
  };
  const take = (length: number) => {
    if (head === undefined) return close();
    head += READ_BUFFER.toString('latin1', 0, length);
    const end = head.indexOf('\r\n\r\n');
    if (end < 0 && head.length < HEAD_CHARS_MAX) return;
    const report = end === head.length - 4 ? parseAnswer(head) : undefined;
    if (!report) return fail();
    head = undefined;
    onAnswer(report);
  };
  const onread = { buffer: READ_BUFFER, callback: take };
  const open = () => {
    const connect = buildConnector({
      ...to.tls,
      allowH2: false,
      timeout: INSTANCE_CONNECT_TIMEOUT_MS,
      onread,
    } as object);
    // undici's types omit that a connector returns its socket.
    const opened = connect(address, () => {}) as unknown as Socket;
    const end = () => socket === opened && fail();
    return opened.unref().setTimeout(IDLE_MS, end).on('end', end).on('close', end);
  };
  return {
    ask() {
      head = '';
      socket ??= open();
      socket.write(probe);
    },
    close,
  };
};
