/** Sends responses to the proxy's clients: an instance's response, or an error of the proxy itself. */
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { getErrorCode, type LegacyHandler } from '@muster/calls';
import { GrpcCode } from '@muster/contract';
import { type Exchange, Refusal, splitHeaders } from './exchange.ts';
import { countChunk } from './garbage.ts';

export const isGrpc = ({ isHttp2, parsedHeaders }: Exchange): boolean =>
  isHttp2 && /^application\/grpc($|[+;])/.test(parsedHeaders['content-type'] ?? '');

export function sendText(exchange: Exchange, status: number, type: string, text: string): void {
  const body = Buffer.from(text);
  exchange.respond(status, splitHeaders(['content-type', type, 'content-length', String(body.length)]));
  exchange.write(body);
  exchange.end([]);
}

export function sendRefusal(exchange: Exchange, { status, code, message }: Refusal): void {
  if (!isGrpc(exchange)) {
    const type = `urn:muster:problem:${code.toLowerCase().replaceAll('_', '-')}`;
    const problem = { type, title: STATUS_CODES[status], status, code, detail: message };
    return sendText(exchange, status, 'application/problem+json', `${JSON.stringify(problem)}\n`);
  }
  const grpcCode =
    status === 403
      ? GrpcCode.PERMISSION_DENIED
      : status > 501 && status < 505
        ? GrpcCode.UNAVAILABLE
        : GrpcCode.INTERNAL;
  const text = message.toWellFormed().replace(/[^ -$&-~]+/g, encodeURIComponent);
  const fields = ['content-type', 'application/grpc', 'grpc-status', String(grpcCode), 'grpc-message', text];
  exchange.respond(200, splitHeaders(fields));
  exchange.end([]);
}

const BAD_REQUESTS = /^(?:BAD_REQUEST|UND_ERR_(?:INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH))$/;

/** Turns a failed call into a response. The status is 503 if the request has reached nobody, and 502 if it may have had an effect. */
export function explainFailure(error: Error, destination: string, wasSent: boolean): Refusal {
  const code = String(getErrorCode(error));
  const reason = error.message || code;
  if (error instanceof Refusal) return error;
  if (code === 'NO_INSTANCE') return new Refusal(503, code, reason);
  if (BAD_REQUESTS.test(code)) return new Refusal(400, 'BAD_REQUEST', `${destination}: ${reason}`);
  if (wasSent) return new Refusal(502, 'CONNECTION_LOST', `${destination} has not responded: ${reason}`);
  return new Refusal(503, 'CONNECT_FAILED', `${destination} cannot be reached: ${reason}`);
}

/** Copies bytes between two sockets, both ways. Either direction may end while the other direction goes on. */
export function join(client: Socket, server: Socket): void {
  for (const [from, to] of [
    [client, server],
    [server, client],
  ] as const) {
    const close = () => (from.readableEnded ? to.destroySoon() : to.destroy());
    if (from.destroyed) close();
    from
      .on('error', () => {})
      .on('close', close)
      .pipe(to);
    from.on('data', countChunk);
  }
}

const toTexts = (list: readonly unknown[] | null): string[] =>
  list?.map((item) => (item as Buffer).toString('latin1')) ?? [];

/** Passes the response of an instance or of another host on to the client. If the client leaves, the request is aborted. */
export class Forwarder implements LegacyHandler {
  readonly waitsForBody = true;
  readonly #exchange: Exchange;
  readonly #destination: string;
  #wasSent = false;

  constructor(exchange: Exchange, destination: string) {
    this.#exchange = exchange;
    this.#destination = destination;
  }

  onConnect(abort: (reason?: Error) => void): void {
    this.#wasSent = true;
    if (this.#exchange.isOver) abort();
    else this.#exchange.onCancel = abort;
  }

  onHeaders(status: number, headers: Buffer[], resume: () => void, text: string): boolean {
    this.#exchange.onDrain = resume;
    this.#exchange.respond(status, splitHeaders(toTexts(headers)), text);
    return true;
  }

  onUpgrade(status: number, headers: Buffer[] | string[] | null, socket: Duplex): void {
    const exchange = this.#exchange;
    if (exchange.isOver || !exchange.hijack) return void socket.on('error', () => {}).destroy();
    // An open tunnel is confirmed with a bare 200. A 101, or an earlier proxy's refusal of the tunnel, keeps its status and headers.
    const head = exchange.method === 'CONNECT' && status < 300 ? undefined : toTexts(headers);
    join(exchange.hijack(head ? status : 200, head ?? []), socket as Socket);
  }

  onData(chunk: Buffer): boolean {
    countChunk(chunk);
    return this.#exchange.write(chunk);
  }

  onComplete(trailers: string[] | null): void {
    this.#exchange.end(toTexts(trailers));
  }

  onError(error: Error & { rstCode?: number }): void {
    const exchange = this.#exchange;
    const refusal = explainFailure(error, this.#destination, this.#wasSent);
    exchange.onCancel = undefined;
    if (exchange.isOver) return;
    if (error.rstCode && exchange.isHttp2) exchange.destroy(error.rstCode);
    else if (!exchange.hasResponded) sendRefusal(exchange, refusal);
    // A gRPC client would report a reset of the stream as INTERNAL, and would not retry the call.
    else if (isGrpc(exchange))
      exchange.end(['grpc-status', String(GrpcCode.UNAVAILABLE), 'grpc-message', 'the instance broke off']);
    else exchange.destroy();
  }
}
