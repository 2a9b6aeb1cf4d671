import {
  constants,
  type Http2Server,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
  type ServerOptions,
} from 'node:http2';
import type { Socket } from 'node:net';
import { ByteBudget, type Clock, deferred, headerCharge, Shares } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import {
  createRoutes,
  type GrpcObserver,
  GrpcStatus,
  PROTOBUF_FRAMES,
  type Route,
  statusOf,
  tooManyRequests,
} from '@muster/etcd';
import type { CallOptions, ConcurrencyApi, EtcdApi } from '@muster/kv';
import { GrpcConnection } from './connection.ts';
import { GRPC_LIMITS, type GrpcLimits } from './grpc-limits.ts';
import { type HealthSource, healthRoutes } from './health.ts';
import { callOptionsOf, EPOCH_METADATA, takesGzip } from './metadata.ts';
import { refuse } from './reply.ts';
import { type CallHost, holderOf } from './server-call.ts';
import { StreamCall } from './stream-call.ts';
import { UnaryCall } from './unary-call.ts';

export type GrpcServerOptions = {
  readonly api: EtcdApi;
  readonly concurrency: ConcurrencyApi;
  readonly clock: Clock;
  /** Supplies the status for gRPC's health service. Default: serving. */
  readonly health?: HealthSource;
  /** Returns the reason to refuse a call that might come from a web page. Default: none is refused. */
  readonly refuse?: (headers: IncomingHttpHeaders, socket: Socket) => string | undefined;
  /** Returns false if the client has exceeded its rate limit. Default: there is no limit. */
  readonly admit?: (caller: CallOptions, path: string) => boolean;
  readonly limits?: Partial<GrpcLimits>;
  /** Accounts for the memory held for clients. Share it between the servers of a process. Default: a new budget. */
  readonly budget?: ByteBudget;
  readonly observer?: GrpcObserver;
  /** Returns the store's epoch, which gateways ask for; see `EPOCH_METADATA`. */
  readonly epoch?: () => string | undefined;
  readonly log?: { warn(fields: Readonly<Record<string, unknown>>, message: string): void };
};

/** Node refuses new calls on a connection that holds this many megabytes of headers and unsent responses. */
const SESSION_MEMORY_MB = 1024;
/** Clients cancel watches in bursts, each with a stream reset. More resets than this count as an attack. */
const RESETS_BURST = 10_000;
const RESETS_PER_SECOND = 1000;
/**
 * Proxies and tracers add metadata, and Node's default allows only 128 headers. HTTP/2 still limits their total size.
 */
const HEADERS_MAX = 1000;
/** Further watches on one stream are refused. */
const WATCHES_MAX = 100_000;
const GRPC_TYPE = 'application/grpc';

/** Serves etcd's gRPC services. It opens no port, but takes calls from the HTTP/2 servers that it is attached to. */
export class GrpcServer {
  readonly http2Options: ServerOptions;
  readonly #host: CallHost;
  readonly #routes: ReadonlyMap<string, Route<Uint8Array, Buffer>>;
  readonly #services: ReadonlySet<string>;
  readonly #sessions = new Map<ServerHttp2Session, GrpcConnection>();
  readonly #refuse: GrpcServerOptions['refuse'];
  readonly #admit: GrpcServerOptions['admit'];
  #closing = false;

  constructor(options: GrpcServerOptions) {
    const { api, concurrency, clock, health, limits, budget, observer, log } = options;
    this.#refuse = options.refuse;
    this.#admit = options.admit;
    const all: GrpcLimits = { ...GRPC_LIMITS, ...limits };
    this.#host = {
      clock,
      limits: all,
      budget: budget ?? new ByteBudget(),
      observer,
      epoch: options.epoch ?? (() => undefined),
      calls: new Set(),
      shares: new Shares(all.calls),
      onFault: (error, call) => log?.warn({ call, error: reasonOf(error) }, 'a gRPC call failed'),
    };
    const backend = {
      api,
      concurrency,
      clock,
      watchesPerStream: WATCHES_MAX,
      fragmentBytes: all.messageBytes,
    };
    const routes = [...createRoutes(backend, PROTOBUF_FRAMES), ...healthRoutes(health ?? (() => 'serving'))];
    this.#routes = new Map(routes.map((route) => [route.method.path, route]));
    this.#services = new Set(routes.map((route) => route.method.service));
    this.http2Options = {
      maxSessionMemory: SESSION_MEMORY_MB,
      maxHeaderListPairs: HEADERS_MAX,
      streamResetBurst: RESETS_BURST,
      streamResetRate: RESETS_PER_SECOND,
      settings: {
        maxConcurrentStreams: all.concurrentStreams,
        initialWindowSize: all.streamWindowBytes,
        enablePush: false,
      },
    };
  }

  /** The number of open calls. */
  get calls(): number {
    return this.#host.calls.size;
  }

  /** Takes the server's streams whose content type is gRPC's, and leaves the others alone. */
  attach(server: Http2Server): void {
    server.on('stream', (stream, headers, _flags, rawHeaders) => {
      if (headers['content-type']?.startsWith(GRPC_TYPE) === true) this.#open(stream, headers, rawHeaders);
    });
  }

  /** Ends streaming calls with UNAVAILABLE, now and from now on. Unary calls are still served and connections stay open. */
  endStreams(): void {
    this.#closing = true;
    for (const call of [...this.#host.calls]) call.stop();
  }

  /**
   * Tells clients to go elsewhere (GOAWAY), ends streams, and lets calls with one answer finish for `graceMs`; then
   * cuts what is left.
   */
  async close(graceMs: number): Promise<void> {
    const closed = [...this.#sessions.keys()].map((session) => whenClosed(session));
    for (const session of this.#sessions.keys()) session.close();
    this.endStreams();
    const cut = this.#host.clock.schedule(graceMs, () => {
      for (const session of this.#sessions.keys()) session.destroy();
    });
    await Promise.all(closed);
    this.#host.clock.cancel(cut);
  }

  #open(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, rawHeaders: readonly string[]): void {
    // A stream emits an error when its connection fails or the server resets it. Without a listener that ends the
    // process.
    stream.on('error', () => {});
    const { session } = stream;
    if (session === undefined || stream.destroyed) return;
    if (headers[':method'] !== 'POST') {
      stream.close(constants.NGHTTP2_PROTOCOL_ERROR);
      return;
    }
    const connection = this.#connectionOf(session as ServerHttp2Session);
    const charge = headerCharge(rawHeaders);
    if (charge > 0 && !this.#holdHeaders(stream, connection, charge)) return;
    try {
      if (!this.#host.shares.hasRoom(connection.source)) {
        throw new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, 'grpc: too many calls are open');
      }
      const refusal = this.#refuse?.(headers, session.socket as Socket);
      if (refusal !== undefined) throw new GrpcStatus(GrpcCode.PERMISSION_DENIED, refusal);
      const route = this.#routeOf(headers[':path'] ?? '');
      const options = callOptionsOf(headers, connection.certificateName, connection.source);
      if (this.#admit?.(options, route.method.path) === false) throw tooManyRequests();
      const clientVersion = headers['client-api-version']?.toString();
      const wantsEpoch = headers[EPOCH_METADATA] !== undefined;
      const start = { stream, connection, options, clientVersion, wantsEpoch, gzip: takesGzip(headers) };
      const call =
        route.type === 'unary'
          ? new UnaryCall(this.#host, route, start)
          : new StreamCall(this.#host, route, start);
      if (this.#closing) call.stop();
    } catch (thrown) {
      stream.resume();
      connection.sent();
      refuse(stream, statusOf(thrown));
    }
  }

  /** Node keeps memory for headers until the stream closes, even after its call has ended, so eviction resets it. */
  #holdHeaders(stream: ServerHttp2Stream, connection: GrpcConnection, bytes: number): boolean {
    const reset = (): void => stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    return this.#host.budget.holdUntilClose(stream, holderOf(connection), bytes, reset);
  }

  #connectionOf(session: ServerHttp2Session): GrpcConnection {
    const known = this.#sessions.get(session);
    if (known !== undefined) return known;
    const connection = new GrpcConnection(session, this.#host.clock, this.#host.limits);
    this.#sessions.set(session, connection);
    session.once('close', () => this.#sessions.delete(session));
    return connection;
  }

  #routeOf(path: string): Route<Uint8Array, Buffer> {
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

function whenClosed(session: Http2Session): Promise<void> {
  const closed = deferred<void>();
  if (session.destroyed) closed.resolve();
  else session.once('close', () => closed.resolve());
  return closed.promise;
}

const reasonOf = (error: unknown): string => {
  const cause = error instanceof Error ? error.cause : undefined;
  if (cause instanceof Error) return cause.message;
  return error instanceof Error ? error.message : String(error);
};
