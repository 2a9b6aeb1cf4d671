/**
 * Serves etcd's JSON API over WebSocket, including the unary calls. Each incoming message, plus a newline, is a piece
 * of the request body. Each line of the response is a text frame.
 */

import type { IncomingMessage } from 'node:http';
import type { ClientId, Scheduler } from '@muster/admission';
import { ByteCollector } from '@muster/base';
import {
  chargedRoute,
  type GrpcStatus,
  type JsonLine,
  JsonScanner,
  messageTooLarge,
  type TextParts,
  tooManyRequests,
  type UnaryRoute,
} from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import type { WebSocket } from 'ws';
import { etcdSocketToken } from '../http/credentials.ts';
import { HttpCaller } from '../http/http-caller.ts';
import { getClientId } from '../http/request-body.ts';
import { Outbox } from '../outbox/outbox.ts';
import { errorBody, streamErrorBody } from './error-bodies.ts';
import { type EtcdJson, withSource } from './etcd-json.ts';
import { NO_SUCH_CALL } from './paths.ts';
import type { JsonStream, LineOutput } from './streams.ts';

const NEWLINE = Buffer.from('\n');

/** Serves one open socket, which came with `request`. `path` has no query. */
export function serveEtcdSocket(json: EtcdJson, ws: WebSocket, request: IncomingMessage, path: string): void {
  const token = etcdSocketToken(request.headers);
  const options = token === undefined ? {} : { token };
  // A protocol error, such as a malformed or oversized frame, closes only this socket.
  ws.on('error', () => ws.terminate());
  const route = json.routes.get(path);
  if (route === undefined) return sendLast(ws, errorBody(NO_SUCH_CALL));
  if (route.type === 'unary') {
    const known = withSource(route, options, request.socket.remoteAddress);
    return serveUnary(json, ws, route, known, getClientId(request));
  }
  const output = new SocketOutput(ws, request, json);
  const call = json.streams.open({ route, output, options, clientId: getClientId(request) });
  if (call === undefined) return;
  output.call = call;
  ws.on('message', (data: Buffer) => {
    const resume = (): void => ws.resume();
    call.push(data, resume);
    if (!call.push(NEWLINE, resume)) ws.pause();
  });
  ws.on('close', () => call.close());
}

/** Responds to the first JSON value that arrives, then closes the socket. */
function serveUnary(
  json: EtcdJson,
  ws: WebSocket,
  route: UnaryRoute,
  options: EtcdCallOptions,
  clientId: ClientId,
): void {
  const { maxBytes, budget } = json.bodies;
  const scanner = new JsonScanner();
  let answered = false;
  const refuse = (error: GrpcStatus): void => {
    answered = true;
    input.clear();
    sendLast(ws, errorBody(error));
  };
  const input = new ByteCollector(
    maxBytes,
    budget.share(clientId, () => refuse(tooManyRequests())),
  );
  ws.on('close', () => input.clear());
  ws.on('message', (data: Buffer) => {
    if (answered) return;
    const from = input.length;
    input.push(data);
    input.push(NEWLINE);
    if (answered) return;
    const { bytes } = input;
    if (scanner.scan(bytes, from).type === 'more') {
      if (bytes.length <= maxBytes) return;
      return refuse(messageTooLarge(bytes.length, maxBytes));
    }
    answered = true;
    input.clear();
    const gone = new AbortController();
    ws.on('close', () => gone.abort());
    const response = {
      get destroyed() {
        return ws.readyState !== ws.OPEN;
      },
    };
    const caller = new HttpCaller(clientId, response, budget, () => ws.terminate());
    const call = { ...options, caller, ...(route.method.duration === 'blocking' && { signal: gone.signal }) };
    json
      .unary(chargedRoute(route, bytes.length, budget, clientId), Buffer.from(bytes), call)
      .then(({ body }) =>
        typeof body === 'string' ? sendLast(ws, body) : sendFragments(ws, body, caller, json.scheduler),
      )
      .catch((thrown) => {
        json.failure(thrown);
        ws.terminate();
      })
      .finally(() => caller.hold(0));
  });
}

/** Sends a long response as one message, at the client's pace. As a whole it could be too long for a string. */
async function sendFragments(
  ws: WebSocket,
  parts: TextParts,
  caller: HttpCaller,
  scheduler: Scheduler,
): Promise<void> {
  caller.hold(parts.heldBytes);
  for (const text of parts.texts) {
    if (caller.aborted) return;
    await new Promise((sent) => ws.send(text, { fin: false }, sent));
    if (scheduler.shouldYield) await scheduler.yield(caller);
  }
  sendLast(ws, '');
}

/** Sends one frame and drops the connection, without a closing handshake, as etcd's proxy does. */
function sendLast(ws: WebSocket, text: string): void {
  ws.send(text, () => ws.terminate());
}

class SocketOutput implements LineOutput {
  readonly #ws: WebSocket;
  readonly #outbox: Outbox;
  call: JsonStream | undefined;

  constructor(ws: WebSocket, request: IncomingMessage, { outboxes, deps }: EtcdJson) {
    this.#ws = ws;
    this.#outbox = new Outbox(outboxes.frames, request.socket, {
      limitBytes: deps.limits.bufferedBytes,
      onRoom: () => this.call?.room(),
      isOpen: () => ws.readyState === ws.OPEN,
      client: { budget: deps.budget, clientId: getClientId(request) },
    });
  }

  send(line: JsonLine): boolean {
    this.#outbox.push(line);
    return this.#outbox.hasRoom;
  }

  end(error?: GrpcStatus): void {
    this.#outbox.flush();
    if (error === undefined) this.#ws.terminate();
    else sendLast(this.#ws, streamErrorBody(error));
  }

  refuse(error: GrpcStatus): void {
    sendLast(this.#ws, errorBody(error));
  }
}
