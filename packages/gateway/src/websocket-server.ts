import { type IncomingMessage, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { headerCharge, LIMITS, Limiter, type MemoryBudget } from '@muster/admission';
import type { Clock, Log } from '@muster/base';
import { WATCH_PROTOCOL } from '@muster/contract';
import { type WebSocket, WebSocketServer } from 'ws';
import { BEARER_PROTOCOL } from './http/credentials.ts';
import { probeIfUnanswered } from './http/liveness-probe.ts';
import { getClientId } from './http/request-body.ts';
import { type RequestChecks, RULES } from './http/request-checks.ts';
import { parsePath } from './http/request-target.ts';
import { UnfinishedMessage } from './http/websocket-memory.ts';
import type { GatewayLimits } from './limits/gateway-limits.ts';
import type { V1 } from './v1/index.ts';
import type { EtcdJson } from './v3/etcd-json.ts';
import { etcdSocketPath } from './v3/paths.ts';
import { serveEtcdSocket } from './v3/websocket.ts';

type UpgradeHandlerDeps = {
  readonly clock: Clock;
  /** Absent if etcd's paths are not served. */
  readonly json: EtcdJson | undefined;
  readonly budget: MemoryBudget;
  readonly limits: GatewayLimits;
  readonly checks: RequestChecks;
  readonly v1: Pick<V1, 'acceptSocket'>;
  readonly log: Log<'debug'>;
};

/** Handles WebSocket upgrades: runs the request checks, then passes the socket to its path's handler. */
export class UpgradeHandler {
  readonly #deps: UpgradeHandlerDeps;
  readonly #etcd: WebSocketServer;
  readonly #own: WebSocketServer;
  readonly #limiter: Limiter;
  #draining = false;

  constructor(deps: UpgradeHandlerDeps) {
    this.#deps = deps;
    this.#limiter = new Limiter({ ...LIMITS.webSockets, capacity: deps.limits.sockets }, deps.clock);
    // A message on etcd's paths is a request body.
    this.#etcd = createServer(deps.limits.bodyBytes, BEARER_PROTOCOL);
    this.#own = createServer(deps.limits.frameBytes, WATCH_PROTOCOL);
  }

  upgrade(req: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { clock, json, checks, v1, log } = this.#deps;
    // A client may disconnect before the handshake completes.
    socket.on('error', () => socket.destroy());
    const etcdPath = json && etcdSocketPath(req.url ?? '');
    const path = parsePath(req.url ?? '');
    const rules = etcdPath === undefined ? RULES.v1Socket : RULES.v3Socket;
    // An upgrade counts as a request, because on etcd's paths each socket is one call.
    const verdict = checks.check(rules, req, path);
    const refusal = verdict.refusal ?? this.#findRefusal(req, etcdPath !== undefined || path === '/v1/watch');
    if (refusal !== undefined) {
      log.debug({ url: req.url, origin: req.headers.origin, ...refusal }, 'socket refused');
      return refuse(socket, refusal, clock);
    }
    (etcdPath === undefined ? this.#own : this.#etcd).handleUpgrade(req, socket, head, (ws) => {
      this.#track(ws, req);
      if (json === undefined || etcdPath === undefined) return v1.acceptSocket(ws, req, verdict.certificate);
      const onInput = probeIfUnanswered(req.socket, clock, () => ws.ping());
      socket.on('data', onInput);
      serveEtcdSocket(json, ws, req, etcdPath);
    });
  }

  /** Refuses new sockets. Open ones are closed by their handlers. */
  drain(): void {
    this.#draining = true;
  }

  close(): void {
    for (const ws of [...this.#etcd.clients, ...this.#own.clients]) ws.terminate();
  }

  #findRefusal(req: IncomingMessage, isServed: boolean): Refusal | undefined {
    if (!isServed) return { status: 404, text: '404 page not found\n' };
    if (this.#draining) return { status: 503, text: 'the server is stopping\n' };
    if (this.#limiter.admits(getClientId(req).address)) return undefined;
    const text = `too many sockets are open for this address or server (limit ${this.#deps.limits.sockets})\n`;
    return { status: 503, text };
  }

  #track(ws: WebSocket, req: IncomingMessage): void {
    const { address } = getClientId(req);
    // `ws` closes a socket after a bad frame, and reports it even if its handler has turned the socket away.
    ws.on('error', () => {});
    this.#limiter.take(address);
    ws.on('close', () => this.#limiter.release(address));
    const { budget } = this.#deps;
    chargeMessages(ws, req, budget);
    const charge = headerCharge(req.rawHeaders, req.url);
    if (charge === 0) return;
    const share = budget.share(getClientId(req), () => ws.terminate());
    ws.once('close', () => share.hold(0));
    share.hold(charge);
  }
}

function chargeMessages(ws: WebSocket, req: IncomingMessage, budget: MemoryBudget): void {
  const share = budget.share(getClientId(req), () => ws.terminate());
  const message = new UnfinishedMessage();
  req.socket.on('data', (chunk: Buffer) => {
    const bytes = message.push(chunk);
    share.hold(bytes > SHORT_BYTES && ws.readyState !== ws.CLOSED ? bytes : 0);
  });
  ws.on('close', () => share.hold(0));
}

/** Incomplete messages up to this size are not charged. */
const SHORT_BYTES = 4096;

/** These paths are never upgraded. */
const PLAIN = /^\/(?:health|livez|readyz|version|metrics)\b/;

/**
 * Implements Node's `shouldUpgradeCallback`. Other upgrade offers are ignored, as HTTP allows: Java's client offers
 * HTTP/2 with its first request, and a proxy may be configured to offer a WebSocket with every request.
 */
export function isWebSocketUpgrade(req: IncomingMessage): boolean {
  return /\bwebsocket\b/i.test(req.headers.upgrade ?? '') && !PLAIN.test(req.url ?? '');
}

function createServer(maxPayload: number, protocol: string): WebSocketServer {
  return new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload,
    handleProtocols: (offered) => offered.has(protocol) && protocol,
  });
}

type Refusal = { readonly status: number; readonly text: string };

/** A refused client has this long to read the response and close. */
const REFUSED_MS = 1000;

function refuse(socket: Duplex, { status, text: reason }: Refusal, clock: Clock): void {
  const text = status === 429 ? 'too many requests\n' : reason;
  const retry = status === 429 || status === 503 ? 'Retry-After: 1\r\n' : '';
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n${retry}` +
      `Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
  );
  // After an upgrade request, Node neither reads the socket nor times it out.
  socket.resume();
  const timer = clock.schedule(REFUSED_MS, () => socket.destroy());
  socket.once('close', () => clock.cancel(timer));
}
