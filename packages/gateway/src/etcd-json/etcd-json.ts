import { type ByteBudget, type Clock, type Holder, Shares, type Slices, slicesOf } from '@muster/base';
import { GrpcCode, type KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { BodyOptions } from '../middleware/request-body.ts';
import type { GrpcMethod } from '../ops/grpc-methods.ts';
import { BlockedCalls } from './blocked-calls.ts';
import { parseFirst } from './json-value.ts';
import type { TextParts } from './long-answers.ts';
import { type CountedRoute, etcdRoutes, type RouteDeps, type StreamRoute } from './routes.ts';
import {
  errorBody,
  invalidArgument,
  StatusError,
  tooManyRequests,
  transportClosing,
} from './status-error.ts';
import { StreamCall, type StreamOutput } from './stream.ts';
import type { UnaryRoute } from './unary.ts';

/** An answer: its HTTP status and its JSON, a long one in parts that are still to be made. */
export type Reply = { readonly status: number; readonly body: string | TextParts };

type EtcdJsonDeps = RouteDeps & {
  /** What is held for clients. */
  readonly budget: ByteBudget;
  readonly clock: Clock;
  readonly observer: CallObserver;
  /** Told of failures that are the server's own fault. */
  readonly onFault: (error: KvError) => void;
};

/** Told of every call, which stands for the one over gRPC. */
type CallObserver = {
  grpcStarted(method: GrpcMethod): void;
  grpcHandled(method: GrpcMethod, code: number, seconds: number): void;
  grpcReceived(method: GrpcMethod, bytes: number): void;
  grpcSent(method: GrpcMethod, bytes: number): void;
};

export type CountedUnary = UnaryRoute & { readonly method: GrpcMethod };
export type CountedStream = StreamRoute & { readonly method: GrpcMethod };

/** What every request may say about itself besides its body. */
type RequestHeaders = (name: string) => string | undefined;

/** etcd's JSON calls, independent of what carries them: node's HTTP, fetch's Request, a WebSocket. */
export class EtcdJson {
  readonly #deps: EtcdJsonDeps;
  readonly #routes: ReadonlyMap<string, CountedRoute>;
  readonly #streams = new Set<StreamCall>();
  readonly #shares: Shares;
  readonly #blocked: BlockedCalls;
  #draining = false;

  constructor(deps: EtcdJsonDeps) {
    this.#deps = deps;
    this.#routes = etcdRoutes(deps);
    this.#shares = new Shares(deps.limits.streams);
    this.#blocked = new BlockedCalls(deps.clock, deps.limits.streams);
  }

  /** By the exact path, without its query. */
  route(path: string): CountedRoute | undefined {
    return this.#routes.get(path);
  }

  /** For long answers, and whatever else can wait. */
  get slices(): Slices {
    return slicesOf(this.#deps.clock);
  }

  /** How bodies are read. */
  get bodies(): BodyOptions {
    return { maxBytes: this.#deps.limits.bodyBytes, budget: this.#deps.budget, clock: this.#deps.clock };
  }

  /**
   * Answers one unary call. Never rejects. `body` is the first JSON value and whatever follows it. A route that `blocks`
   * wants a signal in its options that fires when the client is gone.
   */
  async unary(route: CountedUnary, body: Buffer, options: CallOptions): Promise<Reply> {
    const { clock, observer } = this.#deps;
    const startedMs = clock.nowMs();
    observer.grpcStarted(route.method);
    let code: number = GrpcCode.OK;
    try {
      const value = parseFirst(body);
      observer.grpcReceived(route.method, 0);
      const call = route.blocks
        ? this.#blocked.run(options, (bounded) => route.call(value, bounded))
        : route.call(value, options);
      const answer = await call;
      observer.grpcSent(route.method, 0);
      return { status: 200, body: answer };
    } catch (thrown) {
      const error = StatusError.from(thrown);
      code = error.grpc;
      return this.failure(thrown);
    } finally {
      observer.grpcHandled(route.method, code, (clock.nowMs() - startedMs) / 1000);
    }
  }

  failure(thrown: unknown): Reply & { readonly body: string } {
    const error = StatusError.from(thrown);
    if (error.fault !== undefined) this.#deps.onFault(error.fault);
    return { status: error.http, body: errorBody(error) };
  }

  /** Starts a streaming call; its answers go to `output`. `undefined` when it was refused there. */
  stream(
    route: CountedStream,
    output: StreamOutput,
    options: CallOptions,
    holder: Holder,
  ): StreamCall | undefined {
    if (this.#draining) {
      output.refuse(transportClosing());
      return undefined;
    }
    const { address } = holder;
    if (!this.#shares.hasRoom(address)) {
      output.refuse(tooManyRequests());
      return undefined;
    }
    const { clock, observer } = this.#deps;
    const startedMs = clock.nowMs();
    observer.grpcStarted(route.method);
    const call = new StreamCall(route.open({ ...options, source: address }), output, {
      ...this.bodies,
      holder,
      onRequest: () => observer.grpcReceived(route.method, 0),
      onAnswer: () => observer.grpcSent(route.method, 0),
      onFault: this.#deps.onFault,
      onClose: (closed, code) => {
        if (this.#streams.delete(closed)) this.#shares.leave(address);
        observer.grpcHandled(route.method, code, (clock.nowMs() - startedMs) / 1000);
      },
    });
    this.#streams.add(call);
    this.#shares.take(address);
    return call;
  }

  /** Ends every stream and every waiting call in the way etcd's clients know; later ones are refused, unary calls go on. */
  drain(): void {
    this.#draining = true;
    this.#blocked.drain();
    for (const call of [...this.#streams]) call.abort(transportClosing());
  }
}

const NO_OPTIONS: CallOptions = {};

/** Credential, deadline and what else of gRPC's metadata counts. Throws code 3 for a timeout that cannot be read. */
export function callOptions(header: RequestHeaders): CallOptions {
  const timeout = header('grpc-timeout');
  const token =
    header('grpc-metadata-token') ?? header('grpc-metadata-authorization') ?? header('authorization');
  const hasLeader = header('grpc-metadata-hasleader');
  if (timeout === undefined && token === undefined && hasLeader === undefined) return NO_OPTIONS;
  return {
    ...(timeout === undefined ? {} : { timeoutMs: timeoutMs(timeout) }),
    ...(token === undefined ? {} : { token: withoutScheme(token) }),
    ...(hasLeader === 'true' ? { requireLeader: true } : {}),
  };
}

/** With the client's address, where the route wants it or waits for others, and there is one. */
export function withSource(
  route: CountedUnary,
  options: CallOptions,
  source: string | undefined,
): CallOptions {
  const isWanted = route.wantsSource === true || route.blocks === true;
  return isWanted && source !== undefined ? { ...options, source } : options;
}

/** Newer servers take `Bearer <token>` as well as the bare token. */
export function withoutScheme(token: string): string {
  return token.startsWith('Bearer ') ? token.slice('Bearer '.length) : token;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1 / 1000,
  n: 1 / 1_000_000,
};

function timeoutMs(text: string): number {
  const match = /^(\d{1,18})([HMSmun])$/.exec(text);
  if (match === null) throw invalidArgument(`invalid grpc-timeout: ${text}`);
  return Math.ceil(Number(match[1]) * (UNIT_MS[match[2] as string] as number));
}
