/**
 * Keeps a call from reaching another service that has inherited an instance's port. The call names its service, and a
 * registered server without that name responds with 421 Misdirected Request (RFC 9110, 15.5.20). Other programs would not, so
 * a server also confirms its names to callers, who notice when it no longer does.
 */

import { type IncomingHttpHeaders, type IncomingMessage, Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { HOST_PARAMETER, MISDIRECTED, SERVICE_HEADER } from '@muster/calls';
import { formatConfirmation, QUESTION_HEADER } from '@muster/probes';
import { runInLane } from '../process/lane-context.ts';
import { interceptRequests } from '../process/private-names.ts';

/** The connection of a caller whose host has vanished is noticed after this time. */
export const KEEP_ALIVE_MS = 60_000;

/** What a server is registered as. */
export type Served = {
  /** The number of current registrations for each qualified name. A name stays after its last drain, for late calls. */
  readonly names: Map<string, number>;
  /** The ports that its registrations give, which may be forwarded to the one that it listens on. */
  readonly ports: Set<number>;
};

type Emitter = { emit(event: string | symbol, ...values: unknown[]): boolean };

/** Copies of the SDK share this, because each may register a name of the same server. */
const shared = globalThis as { [key: symbol]: WeakMap<object, Served> };
const served = (shared[Symbol.for('muster.served')] ??= new WeakMap());

/**
 * Whether a request that came in at `localPort` is for a service that is not served here. A proxy may have passed on a
 * header that was meant for itself, so the header counts only if it names this request's host and this server's port.
 */
export function isMisdirected(
  headers: IncomingHttpHeaders,
  localPort: number | undefined,
  own: Served,
): boolean {
  const value = headers[SERVICE_HEADER];
  if (typeof value !== 'string') return false;
  const at = value.indexOf('@');
  const name = value.slice(0, at);
  if (isServed(name, own)) return false;
  const [address = '', host = address] = value.slice(at + 1).split(HOST_PARAMETER);
  const given = /:(\d+)$/.exec(address)?.[1];
  const ports = given ? [Number(given)] : [80, 443];
  return host === headers.host && ports.some((port) => port === localPort || own.ports.has(port));
}

const isServed = (name: string, own: Served): boolean =>
  own.names.has(name) || Boolean(served.get(process)?.names.get(name));

/** Makes a server confirm the names that it accepts calls for, whatever the status of its registrations. `ServerConfirmation` asks. */
function confirmNames(server: Server, own: Served): void {
  const answer = ({ method, headers, socket }: IncomingMessage): boolean => {
    const name = headers[QUESTION_HEADER];
    if (method !== 'OPTIONS' || typeof name !== 'string' || !isServed(name, own)) return false;

    // A caller asks only once on a connection, which it closes when it has no more calls.
    if (socket.bytesWritten > 0) socket.destroy();
    else socket.unref().setTimeout(0).setKeepAlive(true, KEEP_ALIVE_MS).write(formatConfirmation(name));
    return true;
  };
  server.on('connection', (socket: Socket) => interceptRequests(socket, answer));
}

/**
 * Lets a server accept calls for a qualified name, and makes it refuse those for names that it never had. Without a
 * server, the name counts for all servers of the process. Call the result when the registration has ended: callers
 * that were not told of that may still have the instance, so the server then refuses the name.
 */
export function serveName(
  name: string,
  server: object | undefined,
  port: number | undefined,
): (areCallersTold: boolean) => void {
  let own = served.get(server ?? process);
  if (!own) {
    own = { names: new Map(), ports: new Set() };
    served.set(server ?? process, own);
    if (server) refuseOthers(server as Emitter, own);
    if (server instanceof Server) confirmNames(server, own);
  }
  const { names, ports } = own;
  names.set(name, (names.get(name) ?? 0) + 1);
  if (server && port !== undefined) ports.add(port);
  return (areCallersTold) => {
    const left = (names.get(name) ?? 1) - 1;
    if (left > 0 || (server && areCallersTold)) names.set(name, left);
    else names.delete(name);
  };
}

const REQUEST_EVENTS: ReadonlySet<unknown> = new Set([
  'request',
  'checkContinue',
  'checkExpectation',
  'upgrade',
]);
const TEXT = 'This server is not registered as the service that the request is for.\n';

/** A listener cannot keep a request from the application's listeners, so this replaces the server's `emit`. */
function refuseOthers(server: Emitter, own: Served): void {
  const { emit } = server;
  server.emit = (event, ...values) => {
    const request = values[0] as IncomingMessage;
    const pass = () => emit.call(server, event, ...values);
    if (event === 'stream') return runInLane(values[1] as IncomingHttpHeaders, [request], pass);
    if (!REQUEST_EVENTS.has(event)) return pass();
    if (!isMisdirected(request.headers, request.socket.localPort, own))
      return runInLane(request.headers, values.slice(0, 2), pass);
    if (event === 'upgrade') {
      const head = `HTTP/1.1 ${MISDIRECTED} Misdirected Request\r\n${SERVICE_HEADER}: unknown\r\nconnection: close`;
      const socket = (values[1] as Socket).on('error', () => {});
      socket.end(`${head}\r\ncontent-length: ${TEXT.length}\r\n\r\n${TEXT}`, () => socket.destroy());
    } else (values[1] as ServerResponse).writeHead(MISDIRECTED, { [SERVICE_HEADER]: 'unknown' }).end(TEXT);
    return true;
  };
}
