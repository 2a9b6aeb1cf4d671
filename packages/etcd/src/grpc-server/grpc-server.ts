import type { Socket } from 'node:net';
import { getScheduler, headerCharge, LIMITS, Limiter, MemoryBudget } from '@muster/admission';
import type { Clock, Log } from '@muster/base';
import { EPOCH_METADATA, GrpcCode } from '@muster/contract';
import type { GrpcHandler } from '@muster/http-server';
import type { Http2RequestHeaders, ServerStream, ServerStreamHost } from '@muster/http2';
import type { ConcurrencyApi, EtcdApi, EtcdCallOptions } from '@muster/kv';
import { GrpcStatus, toGrpcStatus, tooManyRequests } from '../messages/status.ts';
import { createRoutes, type StreamRoute, type UnaryRoute } from '../routes.ts';
import { PROTOBUF_FRAMES } from '../rpc/encoding.ts';
import type { StreamMethod } from '../rpc/methods.ts';
import type { GrpcObserver } from '../rpc/observer.ts';
import { GrpcConnection } from './connection.ts';
import { GRPC_LIMITS, type GrpcLimits } from './grpc-limits.ts';
import { Gunzipper } from './gunzipper.ts';
import { type HealthSource, healthRoutes } from './health.ts';
import { readCallOptions, takesGzip } from './metadata.ts';
import { refuse } from './reply.ts';
import type { CallHost } from './server-call.ts';
import { StreamCall } from './stream-call.ts';
import { UnaryServerCall } from './unary-call.ts';

/** One method of a gRPC server. A stream's session gets messages without gRPC's prefix, and sends them with it. */
export type GrpcRoute = UnaryRoute | StreamRoute<Uint8Array, Buffer, StreamMethod>;

/** A server has etcd's services on a store, or else the given routes. gRPC's health service is added to both. */
type Services =
  { readonly api: EtcdApi; readonly concurrency: ConcurrencyApi } | { readonly routes: readonly GrpcRoute[] };

export type GrpcServerOptions = {
  readonly clock: Clock;
  /** Supplies the status for gRPC's health service. Default: serving. */
  readonly health?: HealthSource;
  /** Returns the reason to refuse a call that might come from a web page. Default: none is refused. */
  readonly refuse?: (headers: Http2RequestHeaders, socket: Socket) => string | undefined;
  /**
   * Returns false if the client has exceeded its rate limit, or a test that a unary call's request must pass. Default:
   * there is no limit.
   */
  readonly admit?: (caller: EtcdCallOptions, path: string) => boolean | ((request: unknown) => boolean);
  readonly limits?: Partial<GrpcLimits>;
  /** Accounts for the memory held for clients. Share it with the port. Default: a new budget. */
  readonly budget?: MemoryBudget;
  readonly observer?: GrpcObserver;
  /** Returns the store's epoch, which gateways ask for; see `EPOCH_METADATA`. */
  readonly epoch?: () => string | undefined;
  readonly log?: Log<'warn'>;
};

/** Further watches on one stream are refused. */
const WATCHES_MAX = 100_000;

/** Serves gRPC. It opens no port, but takes its calls from a `ClientPort`. */
export class GrpcServer implements GrpcHandler {
  readonly concurrentStreams: number;
  readonly #host: CallHost;
  readonly #routes: ReadonlyMap<string, GrpcRoute>;
  readonly #services: ReadonlySet<string>;
  readonly #connections = new WeakMap<ServerStreamHost, GrpcConnection>();
  readonly #options: GrpcServerOptions;
  #closing = false;

  constructor(options: GrpcServerOptions & Services) {
    const { clock, health, limits, budget, observer, log } = options;
    this.#options = options;
    const all: GrpcLimits = { ...GRPC_LIMITS, ...limits };
    this.#host = {
      clock,
      limits: all,
      budget: budget ?? new MemoryBudget(),
      gunzipper: new Gunzipper(all.messageBytes, clock),
      observer,
      epoch: options.epoch ?? (() => undefined),
      calls: new Set(),
      limiter: new Limiter({ ...LIMITS.grpcCalls, capacity: all.calls }, clock),
      expiries: getScheduler(clock).queues.request,
      onFault: (error, call) => log?.warn({ call, error: describeError(error) }, 'a gRPC call failed'),
    };
    const watchLimits = { watchesPerStream: WATCHES_MAX, fragmentBytes: all.messageBytes };
    const own =
      'routes' in options ? options.routes : createRoutes({ ...options, ...watchLimits }, PROTOBUF_FRAMES);
    const routes = [...own, ...healthRoutes(health ?? (() => 'serving'))];
    this.#routes = new Map(routes.map((route) => [route.method.path, route]));
    this.#services = new Set(routes.map((route) => route.method.service));
    this.concurrentStreams = all.concurrentStreams;
  }

  /** The number of open calls. */
  get calls(): number {
    return this.#host.calls.size;
  }

  /** Ends streaming calls with UNAVAILABLE, now and from now on. Unary calls are still served and connections stay open. */
  endStreams(): void {
    this.#closing = true;
    for (const call of [...this.#host.calls]) call.stop();
  }

  /** Starts a call, or refuses it with a status. */
  serve(stream: ServerStream): void {
    const { headers } = stream;
    if (headers[':method'] !== 'POST') {
      const text = `Received a HEADERS frame with :method ${JSON.stringify(headers[':method'])} which should be POST`;
      return refuse(stream, new GrpcStatus(GrpcCode.INTERNAL, text), 405);
    }
    const type = headers['content-type'] ?? '';
    if (!GRPC_TYPE.test(type)) {
      const text = `invalid gRPC request content-type ${JSON.stringify(type)}`;
      return refuse(stream, new GrpcStatus(GrpcCode.INVALID_ARGUMENT, text), 415);
    }
    const connection = this.#getConnection(stream.connection);
    const charge = headerCharge(stream.rawHeaders);
    if (charge > 0) stream.charge(charge);
    if (stream.closed) return;
    try {
      if (!this.#host.limiter.admits(connection.clientId.address)) {
        throw new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, 'grpc: too many calls are open');
      }
      const refusal = this.#options.refuse?.(headers, stream.connection.socket);
      if (refusal !== undefined) throw new GrpcStatus(GrpcCode.PERMISSION_DENIED, refusal);
      const named = this.#findRoute(headers[':path'] ?? '');
      const options = readCallOptions(headers, connection.certificateName, connection.source);
      if (options.certificateName) options.certificate = connection.certificate;
      const route = this.#admitted(named, options);
      const clientVersion = headers['client-api-version'];
      const wantsEpoch = headers[EPOCH_METADATA] !== undefined;
      const start = { stream, connection, options, clientVersion, wantsEpoch, gzip: takesGzip(headers) };
      const call =
        route.type === 'unary'
          ? new UnaryServerCall(this.#host, route, start)
          : new StreamCall(this.#host, route, start);
      if (this.#closing) call.stop();
    } catch (thrown) {
      refuse(stream, toGrpcStatus(thrown));
    }
  }

  #admitted(route: GrpcRoute, caller: EtcdCallOptions): GrpcRoute {
    const verdict = this.#options.admit?.(caller, route.method.path) ?? true;
    if (verdict === true) return route;
    if (verdict === false || route.type !== 'unary') throw tooManyRequests();
    return {
      ...route,
      call: (request, options) =>
        verdict(request) ? route.call(request, options) : Promise.reject(tooManyRequests()),
    };
  }

  #getConnection(http2: ServerStreamHost): GrpcConnection {
    const known = this.#connections.get(http2);
    if (known !== undefined) return known;
    const connection = new GrpcConnection(http2, this.#host.clock, this.#host.limits);
    this.#connections.set(http2, connection);
    return connection;
  }

  #findRoute(path: string): GrpcRoute {
    const route = this.#routes.get(path);
    if (route !== undefined) return route;
    const slash = path.lastIndexOf('/');
    if (slash <= 0) {
      throw new GrpcStatus(GrpcCode.UNIMPLEMENTED, `malformed method name: ${JSON.stringify(path)}`);
    }
    const service = path.slice(1, slash);
    const text = this.#services.has(service)
      ? `unknown method ${path.slice(slash + 1)} for service ${service}`
      : `unknown service ${service}`;
    throw new GrpcStatus(GrpcCode.UNIMPLEMENTED, text);
  }
}

/** As in etcd, any subtype is read as protobuf. gRPC-Web is another protocol, which expects its status in the body. */
const GRPC_TYPE = /^application\/grpc(?:$|[+;])/;

const describeError = ({ cause, message }: Error): string =>
  cause instanceof Error ? cause.message : message;
