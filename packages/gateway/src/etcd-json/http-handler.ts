/** etcd's JSON straight on node's HTTP: the fast way, with no framework between the socket and the call. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ByteBudget, Clock } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { errorBody, StatusError, streamErrorBody, tooManyRequests } from '@muster/etcd';
import type { CallOptions } from '@muster/kv';
import type { BodyDeadline } from '../middleware/body-deadline.ts';
import type { RawHeaders } from '../middleware/cors.ts';
import { HttpCaller } from '../middleware/http-caller.ts';
import type { OpenRequests } from '../middleware/open-requests.ts';
import { type BodyFailure, holderOf, readRequestBody } from '../middleware/request-body.ts';
import { apart, httpChunks, type Piece } from '../outbox/framing.ts';
import { Outbox, Outboxes } from '../outbox/outbox.ts';
import {
  type CountedStream,
  type CountedUnary,
  callOptions,
  type EtcdJson,
  type Reply,
  withSource,
} from './etcd-json.ts';
import { resolveEtcd } from './resolve.ts';
import { sendParts } from './send-parts.ts';
import type { StreamCall, StreamOutput } from './stream.ts';

const JSON_TYPE: RawHeaders = ['Content-Type', 'application/json'];
const GRPC_TYPE: RawHeaders = [...JSON_TYPE, 'Grpc-Metadata-Content-Type', 'application/grpc'];
const TEXT_TYPE: RawHeaders = [
  'Content-Type',
  'text/plain; charset=utf-8',
  'X-Content-Type-Options',
  'nosniff',
];

type NodeDoorOptions = {
  readonly clock: Clock;
  readonly bodyDeadline: BodyDeadline;
  readonly requests: OpenRequests;
  /** Bytes that may wait in one stream's socket. */
  readonly bufferedBytes: number;
};

export class NodeDoor {
  readonly #json: EtcdJson;
  readonly #options: NodeDoorOptions;
  readonly #outboxes: StreamOutboxes;

  constructor(json: EtcdJson, options: NodeDoorOptions) {
    this.#json = json;
    this.#options = options;
    const { clock } = options;
    this.#outboxes = { chunks: new Outboxes(clock, httpChunks), lines: new Outboxes(clock, apart) };
  }

  /** Answers one request whose path `isEtcdPath`. `cors` are headers for every answer. */
  handle(req: IncomingMessage, res: ServerResponse, cors: RawHeaders): void {
    const resolved = resolveEtcd(this.#json, req.method as string, req.url as string);
    if (resolved.type === 'route') {
      if (resolved.route.type === 'unary') this.#unary(req, res, cors, resolved.route);
      else this.#stream(req, res, cors, resolved.route);
      return;
    }
    this.#watch(req);
    if (resolved.type === 'refused') {
      const { error } = resolved;
      return send(res, error.http, [...cors, ...JSON_TYPE], errorBody(error));
    }
    send(res, 307, [...cors, ...TEXT_TYPE, 'Location', resolved.location], '');
  }

  /** Ends the connection when the body takes too long. */
  #watch(req: IncomingMessage): void {
    const { bodyDeadline } = this.#options;
    bodyDeadline.add(req);
    req.once('end', () => bodyDeadline.settle(req));
    req.once('close', () => bodyDeadline.settle(req));
  }

  #unary(req: IncomingMessage, res: ServerResponse, cors: RawHeaders, route: CountedUnary): void {
    const reply = ({ status, body }: Reply): void => {
      const headers = status === 200 ? [...cors, ...GRPC_TYPE] : [...cors, ...JSON_TYPE];
      if (typeof body === 'string') return send(res, status, headers, body);
      if (res.destroyed || res.headersSent) return;
      res.writeHead(status, headers);
      const { slices, bodies } = this.#json;
      sendParts(req, res, body, { slices, budget: bodies.budget }).catch((thrown) => {
        this.#json.failure(thrown);
        res.destroy();
      });
    };
    this.#watch(req);
    this.#options.requests.add(req, res);
    const { bodies } = this.#json;
    readRequestBody(req, bodies, (body) => {
      if ('why' in body) return reply(bodyError(body, bodies.maxBytes));
      try {
        const said = callOptions((name) => headerOf(req, name));
        const known = withSource(route, said, req.socket.remoteAddress);
        const share = bodies.budget.share(holderOf(req), () => {
          caller.cut = true;
          reply(bodyError({ why: 'crowded' }, bodies.maxBytes));
        });
        const caller = new HttpCaller(holderOf(req), res, share);
        const options = { ...known, caller };
        this.#json
          .unary(route, bufferOf(body), route.blocks ? untilGone(req, res, options) : options)
          .then((answer) => {
            share.hold(0);
            reply(answer);
          });
      } catch (thrown) {
        reply(this.#json.failure(thrown));
      }
    });
  }

  #stream(req: IncomingMessage, res: ServerResponse, cors: RawHeaders, route: CountedStream): void {
    const { budget } = this.#json.bodies;
    const output = new NodeOutput(req, res, cors, this.#outboxes, { ...this.#options, budget });
    let call: StreamCall | undefined;
    try {
      call = this.#json.stream(
        route,
        output,
        callOptions((name) => headerOf(req, name)),
        holderOf(req),
      );
    } catch (thrown) {
      output.refuse(StatusError.from(thrown));
    }
    if (call === undefined) return;
    const open = call;
    this.#options.requests.addStream(req, res);
    output.onRoom = () => open.room();
    req.on('data', (chunk: Buffer) => {
      if (!open.push(chunk, () => req.resume())) req.pause();
    });
    req.on('end', () => open.endInput());
    req.on('error', () => open.close());
    res.on('close', () => open.close());
  }
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function untilGone({ socket }: IncomingMessage, res: ServerResponse, options: CallOptions): CallOptions {
  const gone = new AbortController();
  const leave = (): void => gone.abort();
  // Node answers nobody who has closed his side, but says so some turns later.
  socket.once('end', leave);
  res.once('close', () => {
    socket.removeListener('end', leave);
    leave();
  });
  if (res.destroyed) gone.abort();
  return { ...options, signal: gone.signal };
}

function headerOf(req: IncomingMessage, name: string): string | undefined {
  const value = req.headers[name];
  return Array.isArray(value) ? value[0] : value;
}

function send(res: ServerResponse, status: number, headers: RawHeaders, body: string): void {
  if (res.destroyed || res.headersSent) return;
  const length = Buffer.byteLength(body);
  res.writeHead(status, [...headers, 'Content-Length', String(length)]);
  // Nearly every body is ASCII, which goes out as it stands.
  res.end(body, length === body.length ? 'latin1' : 'utf8');
}

/** Says why a body was not taken. */
export function bodyError(failure: BodyFailure, maxBytes: number): { status: number; body: string } {
  if (failure.why === 'crowded') return { status: 429, body: errorBody(tooManyRequests()) };
  const text = `grpc: received message larger than max (${failure.length} vs. ${maxBytes})`;
  return { status: 413, body: errorBody(new StatusError(GrpcCode.RESOURCE_EXHAUSTED, text)) };
}

type StreamOutboxes = {
  /** For sockets to which chunks may be written as they are. */
  readonly chunks: Outboxes;
  /** For responses that only node can write. */
  readonly lines: Outboxes;
};

type NodeOutputOptions = NodeDoorOptions & { readonly budget: ByteBudget };

/** One stream's response. Nothing is sent before the first line, as in etcd. */
class NodeOutput implements StreamOutput {
  readonly #req: IncomingMessage;
  readonly #res: ServerResponse;
  readonly #cors: RawHeaders;
  readonly #outboxes: StreamOutboxes;
  readonly #options: NodeOutputOptions;
  /** There is one as soon as the head is sent. */
  #outbox: Outbox | undefined;
  onRoom: () => void = () => {};

  constructor(
    req: IncomingMessage,
    res: ServerResponse,
    cors: RawHeaders,
    outboxes: StreamOutboxes,
    options: NodeOutputOptions,
  ) {
    this.#req = req;
    this.#res = res;
    this.#cors = cors;
    this.#outboxes = outboxes;
    this.#options = options;
  }

  line(line: Piece): boolean {
    if (this.#outbox === undefined) {
      this.#outbox = this.#start();
      this.#outbox.pushFirst(line);
    } else this.#outbox.push(line);
    return this.#outbox.hasRoom;
  }

  end(error?: StatusError): void {
    const res = this.#res;
    if (this.#outbox === undefined && error !== undefined) {
      send(res, error.http, [...this.#cors, ...JSON_TYPE], streamErrorBody(error));
      return this.#release();
    }
    this.#outbox?.flush();
    if (res.destroyed) return;
    if (this.#outbox === undefined) res.writeHead(200, [...this.#cors, ...JSON_TYPE]);
    res.end(error === undefined ? undefined : streamErrorBody(error));
    this.#release();
  }

  refuse(error: StatusError): void {
    send(this.#res, error.http, [...this.#cors, ...JSON_TYPE], errorBody(error));
    this.#release();
  }

  #start(): Outbox {
    const res = this.#res;
    res.writeHead(200, [...this.#cors, ...GRPC_TYPE]);
    res.flushHeaders();
    const { budget, bufferedBytes } = this.#options;
    const client = { budget, holder: holderOf(this.#req) };
    const options = { limitBytes: bufferedBytes, onRoom: () => this.onRoom(), client };
    // HTTP/1.0 has no chunks: its answers go through node, as those whose client has gone.
    const socket = res.chunkedEncoding ? res.socket : null;
    return socket === null
      ? new Outbox(this.#outboxes.lines, res, options)
      : new Outbox(this.#outboxes.chunks, socket, options);
  }

  /** The answer is complete; what the client still sends is read and dropped, for a while. */
  #release(): void {
    if (this.#req.complete) return;
    this.#options.bodyDeadline.add(this.#req);
    this.#req.once('close', () => this.#options.bodyDeadline.settle(this.#req));
    this.#req.resume();
  }
}
