/** Sends responses to the proxy's clients: an instance's response, or an error of the proxy itself. */
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type CallHandler, closeAfterGrace, type DrainListener, type ServiceCall } from '@muster/calls';
import { type Dispatcher, errors } from '@muster/calls/undici';
import { GrpcCode } from '@muster/contract';
import { getErrorCode } from '@muster/contract/client';
import { EventStreamScanner, isEndlessEventStream } from './event-stream.ts';
import { type Exchange, isGrpc, ProxyRefusal, splitHeaders } from './exchange.ts';
import { JoinedSockets } from './transfers/joined-sockets.ts';
import type { DrainNotice, Transfer, Transfers } from './transfers/transfers.ts';

/** The status of gRPC for a refusal's status of HTTP. Any other refusal is INTERNAL. */
const GRPC_CODES: Readonly<Record<number, number>> = {
  403: GrpcCode.PERMISSION_DENIED,
  502: GrpcCode.UNAVAILABLE,
  503: GrpcCode.UNAVAILABLE,
};
/** `grpc-message` must have `%`, and all that is not printable ASCII, percent-encoded. */
const UNSAFE_IN_GRPC_MESSAGE = /[^ -$&-~]+/g;
export const PROBLEM_TYPE = 'application/problem+json';

export function sendText(exchange: Exchange, status: number, type: string, text: string): void {
  const body = Buffer.from(text);
  exchange.respond(status, splitHeaders(['content-type', type, 'content-length', String(body.length)]));
  exchange.write(body);
  exchange.end([]);
}

export function sendRefusal(exchange: Exchange, refusal: ProxyRefusal): void {
  if (isGrpc(exchange)) sendGrpcStatus(exchange, refusal);
  else if (isPassing(refusal) && isEventSource(exchange)) sendEndedStream(exchange, refusal);
  else sendText(exchange, refusal.status, PROBLEM_TYPE, formatProblem(refusal));
}

const isPassing = ({ status }: ProxyRefusal): boolean => status === 502 || status === 503;

const isEventSource = ({ method, parsedHeaders }: Exchange): boolean =>
  method === 'GET' && parsedHeaders.accept === 'text/event-stream';

/** An `EventSource` reconnects after the end of a stream, but gives up for good at any status other than 200. The problem is a comment. */
function sendEndedStream(exchange: Exchange, refusal: ProxyRefusal): void {
  exchange.respond(200, splitHeaders(['content-type', 'text/event-stream', 'cache-control', 'no-store']));
  exchange.write(Buffer.from(`: ${formatProblem(refusal)}`));
  exchange.end([]);
}

export function formatProblem({ status, code, message }: ProxyRefusal): string {
  const type = `urn:muster:problem:${code.toLowerCase().replaceAll('_', '-')}`;
  const problem = { type, title: STATUS_CODES[status], status, code, detail: message };

  return `${JSON.stringify(problem)}\n`;
}

function sendGrpcStatus(exchange: Exchange, { status, message }: ProxyRefusal): void {
  const grpcCode = GRPC_CODES[status] ?? GrpcCode.INTERNAL;
  const text = message.toWellFormed().replace(UNSAFE_IN_GRPC_MESSAGE, encodeURIComponent);
  const fields = ['content-type', 'application/grpc', 'grpc-status', String(grpcCode), 'grpc-message', text];

  exchange.respond(200, splitHeaders(fields));
  exchange.end([]);
}

const BAD_REQUESTS = /^(?:BAD_REQUEST|UND_ERR_(?:INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH))$/;

/** Turns a failed call into a response. The status is 503 if the request has reached nobody, and 502 if it may have had an effect. */
export function explainFailure(error: Error, destination: string, wasSent = false): ProxyRefusal {
  if (error instanceof ProxyRefusal) return error;

  const code = String(getErrorCode(error));
  const reason = error.message || code;

  if (code === 'NO_INSTANCE') return new ProxyRefusal(503, code, reason);
  if (BAD_REQUESTS.test(code)) return new ProxyRefusal(400, 'BAD_REQUEST', `${destination}: ${reason}`);
  if (wasSent) return new ProxyRefusal(502, 'CONNECTION_LOST', `${destination} has not responded: ${reason}`);
  return new ProxyRefusal(503, 'CONNECT_FAILED', `${destination} cannot be reached: ${reason}`);
}

type Controller = Dispatcher.DispatchController;

/** Over HTTP/1.1 undici has the headers as a list, which keeps their spelling and order. */
const decodeHeaders = (list: Controller['rawHeaders']): string[] =>
  Array.isArray(list) ? list.map((item) => (typeof item === 'string' ? item : item.toString('latin1'))) : [];

/** Passes the response of an instance or of another host on to the client. If the client leaves, the request is aborted. */
export class Forwarder implements CallHandler, Transfer {
  readonly waitsForBody = true;
  /** The call to a service, which tells when its instance drains. A request for another host has none. */
  call: ServiceCall | undefined;
  drainingInstance: DrainNotice | undefined;
  readonly #exchange: Exchange;
  readonly #destination: string;
  readonly #transfers: Transfers;
  #wasSent = false;
  /** Whether only the end of its connection ends the response's body, as in HTTP/1.0. */
  #endsByClose = false;
  #events: EventStreamScanner | undefined;
  #offDrain: (() => void) | undefined;
  #leaveTransfers: (() => void) | undefined;

  constructor(exchange: Exchange, destination: string, transfers: Transfers) {
    this.#exchange = exchange;
    this.#destination = destination;
    this.#transfers = transfers;
  }

  get isOwed(): boolean {
    return !this.#exchange.isOver;
  }

  drain(): void {
    if (!this.#events) return;
    this.#events.isClosing = true;
    this.#endBetweenEvents();
  }

  isAbandoned(): boolean {
    return this.#exchange.isOver;
  }

  onRequestStart(controller: Controller): void {
    const abort = () => controller.abort(new errors.RequestAbortedError());
    this.#wasSent = true;
    if (this.#exchange.isOver) return abort();

    this.#exchange.onCancel = abort;
    this.#leaveTransfers ??= this.#transfers.add(this);
    this.#followDrain(() => () => {});
  }

  onResponseStart(controller: Controller, status: number, _headers: unknown, text = ''): void {
    const head = splitHeaders(decodeHeaders(controller.rawHeaders));
    const { 'content-length': length, 'transfer-encoding': coding } = head.parsedHeaders;
    // HTTP/2 has no reason phrase, and marks the end of every body.
    this.#endsByClose = Boolean(text) && length === undefined && coding === undefined;

    if (this.call && isEndlessEventStream(this.#exchange.method, status, head)) {
      this.#events = new EventStreamScanner();
      this.#followDrain(closeAfterGrace(() => this.drain()));
    }

    // V8 allocates a literal that is assigned to a property in the old generation, where it would keep the whole request alive.
    const resume = () => controller.resume();
    this.#exchange.onDrain = resume;
    this.#exchange.respond(status, head, text);
  }

  /** Follows the drains of the latest attempt's instance. */
  #followDrain(onDrain: DrainListener): void {
    this.#offDrain?.();
    this.drainingInstance = undefined;
    this.#offDrain = this.call?.onDrain((instance) => {
      this.drainingInstance = instance;
      return onDrain(instance);
    });
  }

  #stopFollowing(): void {
    this.#offDrain?.();
    this.#leaveTransfers?.();
  }

  /** The client gets a complete response, and the instance sees a client that has left. */
  #endBetweenEvents(): void {
    const exchange = this.#exchange;
    if (!this.#events?.isAtEnd || exchange.isOver) return;

    exchange.end([]);
    // This may run inside undici's parser, which an abort would free.
    queueMicrotask(() => exchange.onCancel?.());
  }

  onRequestUpgrade(controller: Controller, status: number, _headers: unknown, socket: Duplex): void {
    const exchange = this.#exchange;
    this.#stopFollowing();
    if (exchange.isOver || !exchange.hijack) {
      socket.on('error', () => {});
      socket.destroy();
      return;
    }

    // An open tunnel is confirmed with a bare 200. A 101, or an earlier proxy's refusal of the tunnel, keeps its status and headers.
    const isOpenTunnel = exchange.method === 'CONNECT' && status < 300;
    const client = isOpenTunnel
      ? exchange.hijack(200, [])
      : exchange.hijack(status, decodeHeaders(controller.rawHeaders));
    new JoinedSockets(client, socket as Socket, this.#transfers);
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    const hasRoom = this.#exchange.write(this.#events?.scan(chunk) ?? chunk);
    if (!hasRoom) controller.pause();
    this.#endBetweenEvents();
  }

  onResponseEnd(controller: Controller): void {
    this.#stopFollowing();
    this.#exchange.onCancel = undefined;
    if (this.drainingInstance?.isCut && this.#endsByClose) this.#exchange.destroy();
    else this.#exchange.end(decodeHeaders(controller.rawTrailers));
  }

  onResponseError(_controller: unknown, error: Error & { rstCode?: number }): void {
    const exchange = this.#exchange;
    this.#stopFollowing();
    exchange.onCancel = undefined;
    if (exchange.isOver) return;

    if (error.rstCode && exchange.isHttp2) {
      exchange.destroy(error.rstCode);
    } else if (!exchange.hasResponded) {
      sendRefusal(exchange, explainFailure(error, this.#destination, this.#wasSent));
    } else if (isGrpc(exchange)) {
      // A gRPC client would report a reset of the stream as INTERNAL, and would not retry the call.
      exchange.end(['grpc-status', String(GrpcCode.UNAVAILABLE), 'grpc-message', 'the instance broke off']);
    } else {
      exchange.destroy();
    }
  }
}
