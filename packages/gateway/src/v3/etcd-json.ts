import type { IncomingHttpHeaders } from 'node:http';
import { getScheduler, type Scheduler } from '@muster/admission';
import type { Steps } from '@muster/base';
import { GrpcCode, httpStatusOfGrpc } from '@muster/contract';
import {
  callWhenDecoded,
  createRoutes,
  invalidArgument,
  JSON_LINES,
  type JsonLine,
  type JsonValue,
  LONG_REQUEST_BYTES,
  METHODS,
  type Method,
  parseFirst,
  parseFirstInSteps,
  type RpcRoute,
  type TextParts,
  TIMEOUT_UNIT_MS,
  toGrpcStatus,
  type UnaryRoute,
} from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import { etcdToken } from '../http/credentials.ts';
import { firstValue } from '../http/node-bindings.ts';
import type { BodyOptions } from '../http/request-body.ts';
import { apart, httpChunks, lineFrames } from '../outbox/framing.ts';
import { Outboxes } from '../outbox/outbox.ts';
import { BlockedCalls } from './blocked-calls.ts';
import { errorBody } from './error-bodies.ts';
import type { EtcdJsonDeps } from './etcd-json-deps.ts';
import { snapshotChunks } from './snapshot-chunks.ts';
import { JsonStreams } from './streams.ts';

/** A response's HTTP status and JSON. A long body comes in parts that are encoded as they are sent. */
export type JsonReply = { readonly status: number; readonly body: string | TextParts };

type JsonRoute = RpcRoute<JsonValue, JsonLine>;

export const ROUTE_PREFIXES = ['/v3/', '/v3beta/'] as const;

/** A watch that allows fragments is split at etcd's default `--max-request-bytes` plus 512 KiB. */
const FRAGMENT_BYTES = 2 * 1024 * 1024;

function routesByPath(deps: EtcdJsonDeps): Map<string, JsonRoute> {
  const { api, concurrency, clock, limits, storageVersion } = deps;
  const watchLimits = { watchesPerStream: limits.subscriptionsPerSocket, fragmentBytes: FRAGMENT_BYTES };
  const routes = createRoutes({ api, concurrency, clock, ...watchLimits }, JSON_LINES, {
    status: async (_, options) => ({ storageVersion, ...(await api.status(options)) }),
    snapshot: (_, options) => snapshotChunks(api.snapshot(options)),
  });
  const byPath = new Map<string, JsonRoute>();
  for (const route of routes) {
    for (const path of route.method.jsonPaths) {
      for (const prefix of ROUTE_PREFIXES) byPath.set(prefix + path, route);
    }
  }
  return byPath;
}

/** What the HTTP handler and the WebSocket handler of etcd's JSON API share: routes, limits, outboxes and metrics. */
export class EtcdJson {
  /** The routes by exact path, without a query. */
  readonly routes: ReadonlyMap<string, JsonRoute>;
  readonly streams: JsonStreams;
  /** Schedules the encoding of long responses. */
  readonly scheduler: Scheduler;
  readonly bodies: BodyOptions;
  /** `chunks` write ready-made HTTP chunks directly to a socket, `lines` through Node's response, `frames` to a WebSocket. */
  readonly outboxes: Readonly<Record<'chunks' | 'lines' | 'frames', Outboxes>>;
  readonly deps: EtcdJsonDeps;
  readonly #blocked: BlockedCalls;

  constructor(deps: EtcdJsonDeps) {
    const { clock, limits, budget } = deps;
    this.routes = routesByPath(deps);
    this.streams = new JsonStreams(deps);
    this.scheduler = getScheduler(clock);
    this.bodies = { maxBytes: limits.bodyBytes, clock, budget };
    this.outboxes = {
      chunks: new Outboxes(clock, httpChunks),
      lines: new Outboxes(clock, apart),
      frames: new Outboxes(clock, lineFrames),
    };
    this.deps = deps;
    this.#blocked = new BlockedCalls(clock, limits.streams);
  }

  /**
   * Runs one unary call and never rejects. Only the first JSON value of `body` is read. A blocking method needs a
   * signal in `options` that fires when the client is gone.
   */
  async unary({ method, call }: UnaryRoute, body: Buffer, options: EtcdCallOptions): Promise<JsonReply> {
    const { clock, observer } = this.deps;
    const { response } = method;
    const startedMs = clock.nowMs();
    observer.grpcStarted(method);
    let code: number = GrpcCode.OK;
    try {
      const ask = (request: unknown) =>
        method.duration === 'blocking'
          ? this.#blocked.run(options, (bounded) => call(request, bounded))
          : call(request, options);
      const { length } = body;
      const result = await (length < LONG_REQUEST_BYTES
        ? ask(this.#decode(method, body))
        : callWhenDecoded(
            this.scheduler,
            { steps: this.#decodeInSteps(method, body), length },
            options.caller,
            ask,
          ));
      const text = response.toJsonParts?.(result) ?? response.toJson(result);
      observer.grpcSent(method, 0);
      return { status: 200, body: text };
    } catch (thrown) {
      const error = toGrpcStatus(thrown);
      code = error.code;
      return this.failure(error);
    } finally {
      observer.grpcHandled(method, code, (clock.nowMs() - startedMs) / 1000);
    }
  }

  #decode(method: Method, body: Buffer): unknown {
    const json = parseFirst(body);
    this.deps.observer.grpcReceived(method, 0);
    return method.request.fromJson(json);
  }

  *#decodeInSteps(method: Method, body: Buffer): Steps<unknown> {
    const json = yield* parseFirstInSteps(body);
    this.deps.observer.grpcReceived(method, 0);
    const { request } = method;
    return request.fromJsonInSteps ? yield* request.fromJsonInSteps(json) : request.fromJson(json);
  }

  failure(thrown: unknown): JsonReply {
    const error = toGrpcStatus(thrown);
    if (error.fault !== undefined) this.deps.onFault(error.fault);
    return { status: httpStatusOfGrpc(error.code), body: errorBody(error) };
  }

  /** Ends all streams and blocking calls, and refuses new ones. Other unary calls are still served. */
  drain(): void {
    this.#blocked.drain();
    this.streams.drain();
  }
}

const NO_OPTIONS: EtcdCallOptions = {};

/** Reads the token, the deadline and `hasleader` from HTTP headers. Throws INVALID_ARGUMENT for a malformed timeout. */
export function callOptions(headers: IncomingHttpHeaders): EtcdCallOptions {
  const timeout = firstValue(headers['grpc-timeout']);
  const token = etcdToken(headers);
  const hasLeader = firstValue(headers['grpc-metadata-hasleader']);
  if (timeout === undefined && token === undefined && hasLeader === undefined) return NO_OPTIONS;
  // As in etcd's gateway, zero means no deadline.
  const ms = timeout === undefined ? 0 : timeoutMs(timeout);
  return {
    ...(ms === 0 ? {} : { timeoutMs: ms }),
    ...(token === undefined ? {} : { token }),
    ...(hasLeader === 'true' ? { requireLeader: true } : {}),
  };
}

/**
 * Adds the client's address where it is needed: logins and blocking calls are limited by it, and auth changes log it.
 */
export function withSource(
  { method }: UnaryRoute,
  options: EtcdCallOptions,
  source: string | undefined,
): EtcdCallOptions {
  const isWanted = method.service === METHODS.authenticate.service || method.duration === 'blocking';
  return isWanted && source !== undefined ? { ...options, source } : options;
}

function timeoutMs(text: string): number {
  const match = /^(\d{1,18})([HMSmun])$/.exec(text);
  if (match === null) throw invalidArgument(`invalid grpc-timeout: ${text}`);
  return Math.ceil(Number(match[1]) * (TIMEOUT_UNIT_MS[match[2] as string] as number));
}
