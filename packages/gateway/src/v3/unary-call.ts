import { chargedRoute, evicted, type UnaryRoute } from '@muster/etcd';
import type { RawHeaders } from '../http/cors.ts';
import type { IncomingHead, Responder } from '../http/exchange.ts';
import { HttpCaller } from '../http/http-caller.ts';
import { getClientId } from '../http/request-body.ts';
import { sendParts } from './chunked-response.ts';
import { callOptions, type EtcdJson, type JsonReply, withSource } from './etcd-json.ts';
import { ResponseBatch } from './response-batch.ts';

export const JSON_TYPE: RawHeaders = ['Content-Type', 'application/json'];
export const GRPC_TYPE: RawHeaders = [...JSON_TYPE, 'Grpc-Metadata-Content-Type', 'application/grpc'];

/** One unary call of etcd's JSON API over HTTP, from its complete body to its response. */
export class HttpUnaryCall {
  readonly #json: EtcdJson;
  readonly #req: IncomingHead;
  readonly #res: Responder;
  readonly #cors: RawHeaders;

  /** The `cors` headers go into the response. */
  constructor(json: EtcdJson, req: IncomingHead, res: Responder, cors: RawHeaders) {
    this.#json = json;
    this.#req = req;
    this.#res = res;
    this.#cors = cors;
  }

  /** A blocking method needs a `signal` that fires when the client is gone. */
  run(route: UnaryRoute, body: Buffer, signal?: AbortSignal): void {
    const json = this.#json;
    const { budget } = json.bodies;
    try {
      const clientId = getClientId(this.#req);
      const known = withSource(route, callOptions(this.#req.headers), this.#req.socket.remoteAddress);
      let isRepeatable = true;
      const cut = () => this.reply(json.failure(evicted(isRepeatable)));
      const caller = new HttpCaller(clientId, this.#res, budget, cut);
      const charged = chargedRoute(route, body.length, budget, caller);
      const call: UnaryRoute['call'] = (request, given) => {
        isRepeatable = route.method.repeatable(request);
        return charged.call(request, given);
      };
      const batch = ResponseBatch.current;
      const options = signal === undefined ? { caller, ...known } : { caller, signal, ...known };
      json.unary({ type: 'unary', method: route.method, call }, body, options).then((answer) =>
        batch.run(() => {
          caller.hold(0);
          this.reply(answer);
        }),
      );
    } catch (thrown) {
      this.reply(json.failure(thrown));
    }
  }

  /** Sends the response, unless one has been sent. */
  reply({ status, body }: JsonReply): void {
    const res = this.#res;
    const type = status === 200 ? GRPC_TYPE : JSON_TYPE;
    const headers = this.#cors.length === 0 ? type : [...this.#cors, ...type];
    if (typeof body === 'string') return send(res, status, headers, body);
    if (res.destroyed || res.headersSent) return;
    res.writeHead(status, [...headers]);
    sendParts(this.#req, res, body, this.#json).catch((thrown) => {
      this.#json.failure(thrown);
      res.destroy();
    });
  }
}

export function send(res: Responder, status: number, headers: RawHeaders, body: string): void {
  if (res.destroyed || res.headersSent) return;
  const length = Buffer.byteLength(body);
  res.writeHead(status, [...headers, 'Content-Length', String(length)]);
  // Nearly every body is ASCII, and latin1 writes that without transcoding.
  res.end(body, length === body.length ? 'latin1' : 'utf8');
}
