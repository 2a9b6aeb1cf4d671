/** Serves etcd's JSON API directly on Node's HTTP objects. A framework in between would cost throughput. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { GrpcCode, httpStatusOfGrpc } from '@muster/contract';
import {
  GrpcStatus,
  type JsonLine,
  messageTooLarge,
  toGrpcStatus,
  tooManyRequests,
  type UnaryRoute,
} from '@muster/etcd';
import type { BodyDeadline } from '../http/body-deadline.ts';
import { getEtcdCors, type RawHeaders } from '../http/cors.ts';
import type { IncomingHead, Responder } from '../http/exchange.ts';
import { probeIfUnanswered } from '../http/liveness-probe.ts';
import type { OpenRequests } from '../http/open-requests.ts';
import { TEXT_TYPE } from '../http/reply.ts';
import { type BodyFailure, getClientId, readRequestBody } from '../http/request-body.ts';
import { type RequestChecks, RULES } from '../http/request-checks.ts';
import { parsePath } from '../http/request-target.ts';
import { Outbox } from '../outbox/outbox.ts';
import { errorBody, streamErrorBody } from './error-bodies.ts';
import { callOptions, type EtcdJson, type JsonReply } from './etcd-json.ts';
import { decodePath, NO_SUCH_CALL } from './paths.ts';
import type { JsonStream, JsonStreamRoute, LineOutput } from './streams.ts';
import { GRPC_TYPE, HttpUnaryCall, JSON_TYPE, send } from './unary-call.ts';

/** JSON allows this between messages. */
const SPACE = Buffer.from(' ');

const POST_ONLY = new GrpcStatus(GrpcCode.UNIMPLEMENTED, 'Method Not Allowed');

export class EtcdHttpHandler {
  readonly #json: EtcdJson;
  readonly #checks: RequestChecks;
  readonly #requests: OpenRequests;

  constructor(json: EtcdJson, checks: RequestChecks, requests: OpenRequests) {
    this.#json = json;
    this.#checks = checks;
    this.#requests = requests;
  }

  /** Serves a unary call whose body is at hand. It returns false, without any effect, if `handle` must serve it. */
  fastPath(req: IncomingHead, body: Buffer, res: Responder): boolean {
    const json = this.#json;
    const route = req.method === 'POST' ? json.routes.get(req.url as string) : undefined;
    if (route?.type !== 'unary' || route.method.duration === 'blocking') return false;
    if (body.length > json.bodies.maxBytes) return false;
    const cors = this.#admit(req, res);
    if (cors !== undefined) new HttpUnaryCall(json, req, res, cors).run(route, body);
    return true;
  }

  /** Serves one request whose path satisfies `isEtcdPath`. */
  handle(req: IncomingMessage, res: ServerResponse): void {
    const cors = this.#admit(req, res);
    if (cors === undefined) return this.#requests.bodyDeadline.add(req.resume());
    const { routes } = this.#json;
    const target = req.url as string;
    const route = routes.get(target) ?? routes.get(decodePath(target) ?? '');
    if (route !== undefined && req.method === 'POST') {
      return route.type === 'unary'
        ? this.#unary(req, res, cors, route)
        : this.#stream(req, res, cors, route);
    }
    this.#requests.bodyDeadline.add(req);
    const path = decodePath(target);
    if (path === '/v3' || path === '/v3beta')
      return send(res, 307, [...cors, ...TEXT_TYPE, 'Location', `${path}/`], '');
    const error = route === undefined ? NO_SUCH_CALL : POST_ONLY;
    send(res, httpStatusOfGrpc(error.code), [...cors, ...JSON_TYPE], errorBody(error));
  }

  /** Returns the CORS headers of the response, or `undefined` if it has sent a refusal. */
  #admit(req: IncomingHead, res: Responder): RawHeaders | undefined {
    const { refusal } = this.#checks.check(RULES.v3, req, parsePath(req.url as string));
    if (refusal && refusal.reason !== 'rate') return void send(res, refusal.status, TEXT_TYPE, refusal.text);
    const cors = getEtcdCors(req.headers.origin, this.#checks.originPolicy.everyone);
    if (refusal === undefined) return cors;
    const headers = [...cors, ...JSON_TYPE, 'Retry-After', refusal.retryAfter as string];
    return void send(res, refusal.status, headers, errorBody(tooManyRequests()));
  }

  #unary(req: IncomingMessage, res: ServerResponse, cors: RawHeaders, route: UnaryRoute): void {
    const exchange = new HttpUnaryCall(this.#json, req, res, cors);
    this.#requests.add(req, res);
    const { bodies } = this.#json;
    readRequestBody(req, bodies, (body) => {
      if ('why' in body) return exchange.reply(refuseBody(body, bodies.maxBytes));
      const signal = route.method.duration === 'blocking' ? abortWhenGone(req, res) : undefined;
      exchange.run(route, Buffer.from(body.buffer, body.byteOffset, body.length), signal);
    });
  }

  #stream(req: IncomingMessage, res: ServerResponse, cors: RawHeaders, route: JsonStreamRoute): void {
    const output = new HttpOutput(req, res, cors, this.#json, this.#requests.bodyDeadline);
    let call: JsonStream | undefined;
    try {
      const options = callOptions(req.headers);
      call = this.#json.streams.open({ route, output, options, clientId: getClientId(req) });
    } catch (thrown) {
      output.refuse(toGrpcStatus(thrown));
    }
    if (call === undefined) return;
    this.#requests.add(req, res, 'stream');
    output.onRoom = () => call.room();
    req.on('data', (chunk: Buffer) => {
      if (!call.push(chunk, () => req.resume())) req.pause();
    });
    // Flow control keeps the unread input of HTTP/2 short.
    if (req.httpVersionMajor === 1) {
      const onInput = probeIfUnanswered(req.socket, this.#json.deps.clock, () => output.probe());
      req.on('data', onInput);
    }
    req.on('end', () => call.endInput());
    req.on('error', () => call.close());
    res.on('close', () => call.close());
  }
}

function abortWhenGone({ socket }: IncomingMessage, res: ServerResponse): AbortSignal {
  const gone = new AbortController();
  const leave = (): void => gone.abort();
  // Node cannot respond to a client that has half-closed, but emits `close` only later.
  socket.once('end', leave);
  res.once('close', () => {
    socket.removeListener('end', leave);
    leave();
  });
  if (res.destroyed) gone.abort();
  return gone.signal;
}

/** Builds the response to a body that was refused. */
function refuseBody(failure: BodyFailure, maxBytes: number): JsonReply {
  if (failure.why === 'crowded') return { status: 429, body: errorBody(tooManyRequests()) };
  return { status: 413, body: errorBody(messageTooLarge(failure.length, maxBytes)) };
}

/** One stream's response. Nothing is sent before the first line, as in etcd. */
class HttpOutput implements LineOutput {
  readonly #req: IncomingMessage;
  readonly #res: ServerResponse;
  readonly #cors: RawHeaders;
  readonly #json: EtcdJson;
  readonly #bodyDeadline: BodyDeadline;
  /** Set once the response headers are sent. */
  #outbox: Outbox | undefined;
  onRoom: () => void = () => {};

  constructor(
    req: IncomingMessage,
    res: ServerResponse,
    cors: RawHeaders,
    json: EtcdJson,
    bodyDeadline: BodyDeadline,
  ) {
    this.#req = req;
    this.#res = res;
    this.#cors = cors;
    this.#json = json;
    this.#bodyDeadline = bodyDeadline;
  }

  send(line: JsonLine): boolean {
    if (this.#outbox === undefined) {
      this.#outbox = this.#start();
      this.#outbox.pushFirst(line);
    } else this.#outbox.push(line);
    return this.#outbox.hasRoom;
  }

  /** Writes something that is no message. */
  probe(): void {
    if (!this.#res.writableEnded && !this.#res.destroyed) this.send(SPACE);
  }

  end(error?: GrpcStatus): void {
    const res = this.#res;
    if (this.#outbox === undefined && error !== undefined) {
      send(res, httpStatusOfGrpc(error.code), [...this.#cors, ...JSON_TYPE], streamErrorBody(error));
      return this.#release();
    }
    this.#outbox?.flush();
    if (res.destroyed) return;
    if (this.#outbox === undefined) res.writeHead(200, [...this.#cors, ...JSON_TYPE]);
    res.end(error === undefined ? undefined : streamErrorBody(error));
    this.#release();
  }

  refuse(error: GrpcStatus): void {
    if (this.#outbox !== undefined) return this.end(error);
    send(this.#res, httpStatusOfGrpc(error.code), [...this.#cors, ...JSON_TYPE], errorBody(error));
    this.#release();
  }

  #start(): Outbox {
    const res = this.#res;
    res.writeHead(200, [...this.#cors, ...GRPC_TYPE]);
    res.flushHeaders();
    const { deps, outboxes } = this.#json;
    const client = { budget: deps.budget, clientId: getClientId(this.#req) };
    const options = { limitBytes: deps.limits.bufferedBytes, onRoom: () => this.onRoom(), client };
    // HTTP/1.0 and HTTP/2 have no chunks, and a departed client has no socket. Those cases go through Node.
    const socket = res.chunkedEncoding ? res.socket : null;
    return socket === null
      ? new Outbox(outboxes.lines, res, options)
      : new Outbox(outboxes.chunks, socket, options);
  }

  /** Discards the rest of the request body after the response has ended, until the body deadline. */
  #release(): void {
    if (!this.#req.complete) this.#bodyDeadline.add(this.#req.resume());
  }
}
